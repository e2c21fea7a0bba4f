"""On a terminal, a run asks for the password that a real OpenSSH server wants."""

import pytest

from tests.support.on_terminal import finish, start
from tests.support.sshd import PASSWORD, sshd, sudo_skip_reason
from tests.support.sudo_project import remove_keys, write_project

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

PROMPT = "Esc declines): "


@pytest.fixture
def server(request):
    with sshd(*getattr(request, "param", ())) as server:
        yield server


@pytest.fixture
def project(server, tmp_path):
    (folder := tmp_path / "project").mkdir()
    write_project(folder, server, one="asks", two="asks")
    remove_keys(folder, server)
    return folder


def logged(server, text):
    return (server.folder / "sshd.log").read_text().count(text)


def answer(command, question, keys):
    command.until(question)
    command.until(PROMPT)
    command.type(keys)


def test_a_machine_that_refuses_the_shared_password_gets_it_once(project, server):
    write_project(project, server, one="asks", two="free")
    remove_keys(project, server)
    command = start(project, "exec", "-t", "all", "--concurrency=1", "--fail-fast", "--", "id")
    answer(command, "one needs", f"\t{PASSWORD}\r")
    answer(command, "two refused the password", "\x1b")
    finish(command)
    assert logged(server, "Failed password") == 1
