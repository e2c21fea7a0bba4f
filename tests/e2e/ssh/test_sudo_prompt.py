"""On a terminal, a run asks for the password that the real sudo wants."""

import json

import pytest

from tests.support.on_terminal import finish, start
from tests.support.sshd import PASSWORD, sudo_skip_reason
from tests.support.sudo_project import (
    IS_ROOT,
    files_with_password,
    write_project,
)

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

PROMPT = "Esc declines): "


@pytest.fixture
def project(servers, tmp_path):
    folder = tmp_path / "project"
    folder.mkdir()
    write_project(folder, servers.isolated(), one="asks", two="asks", free="free")
    return folder


@pytest.mark.full_for("2")
@pytest.mark.parametrize("processes", ["1", "2"])
def test_one_answer_serves_all_machines_and_is_kept_nowhere(project, tmp_path, processes):
    (tmp_path / "leak").write_text(PASSWORD)
    leak = {"name": "Leak", "shell": {"cmd": "cat", "args": [str(tmp_path / "leak")]}}
    (project / "site.yml").write_text(json.dumps({"become": True, "tasks": [IS_ROOT, leak]}))
    flags = (
        "--processes",
        processes,
        "--debug",
        "--trace-wire",
        "wire.ndjson",
        "-v",
        "-t",
        "one,two",
    )
    command = start(project, "apply", "site.yml", *flags)
    command.until(PROMPT)
    command.type(f"{PASSWORD}é\x7f\x1b[D\r")
    done = finish(command)
    assert (done.code, done.out.count(PROMPT)) == (0, 1), done
    assert "***" in done.out
    assert "pässword" not in command.shown
    assert files_with_password(project) == []
