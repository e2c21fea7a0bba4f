"""On a terminal, a run asks for the password that a real OpenSSH server wants."""

import json
import os
import signal
from pathlib import Path

import pytest
import yaml

from tests.support.on_terminal import finish, start
from tests.support.sshd import PASSWORD, new_key, sshd, sudo_skip_reason
from tests.support.sudo_project import files_with_password, remove_keys, write_project
from tests.support.waiting import wait_until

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


def test_a_password_is_for_one_machine_and_escape_leaves_sudo_its_question(project, server):
    write_project(project, server, one="asks", two="asks", three="asks")
    remove_keys(project, server)
    command = start(project, "exec", "-t", "all", "--become", "--", "id")
    answer(command, "needs the login password", f"{PASSWORD}\r")
    answer(command, "needs the login password", "\x1b")
    answer(command, "sudo needs a password", "\t")
    done = finish(command)
    assert done.out.count(PROMPT) == 3, done
    assert "uid=0" in done.out
    assert logged(server, "Accepted password") == 1


@pytest.mark.parametrize("server", [["PasswordAuthentication no"]], indirect=True)
def test_a_server_that_takes_no_password_causes_no_question(project):
    done = finish(start(project, "facts", "-t", "one"))
    assert "refused by" in done.out
    assert "store a password" not in done.out
    assert "authorized_keys" in done.out


def test_the_question_stays_in_view_when_another_machine_prints(project):
    settings = yaml.safe_load((project / "preflight.yml").read_text())
    settings["inventory"]["hosts"][1] = {"name": "here", "transport": "local"}
    (project / "preflight.yml").write_text(json.dumps(settings))
    late = f"until [ -e {project}/asked ]; do sleep 0.1; done; echo hello"
    command = start(project, "exec", "-t", "all", "--", late)
    command.until(PROMPT)
    (project / "asked").touch()
    command.until("Still waiting for the password: ")
    command.type("\x1b")
    assert finish(command).code == 1


def test_a_changed_host_key_causes_no_question(project, server, tmp_path):
    server.host_key = new_key(tmp_path / "other")
    server.known_hosts()
    assert "has changed" in finish(start(project, "facts", "-t", "one")).out


def test_a_machine_that_refuses_the_shared_password_gets_it_once(project, server):
    write_project(project, server, one="asks", two="free")
    remove_keys(project, server)
    command = start(project, "exec", "-t", "all", "--concurrency=1", "--fail-fast", "--", "id")
    answer(command, "one needs", f"\t{PASSWORD}\r")
    answer(command, "two refused the password", "\x1b")
    finish(command)
    assert logged(server, "Failed password") == 1


@pytest.mark.full_for("doctor")
@pytest.mark.parametrize("name", ["facts", "doctor"])
def test_a_query_asks_for_the_login_but_not_for_sudo(project, name):
    command = start(project, name, "-t", "one")
    answer(command, "45 seconds counts as Esc", f"{PASSWORD}\r")
    done = finish(command)
    assert (done.code, done.out.count(PROMPT)) == (0, 1), done
    assert files_with_password(project) == []


@pytest.mark.full_for(args=["exec", "-t", "all", "--", "touch", "done"])
@pytest.mark.parametrize("args", [["facts"], ["exec", "-t", "all", "--", "touch", "done"]])
def test_a_new_host_key_is_announced_after_the_question(project, server, args):
    with sshd() as late:
        settings = yaml.safe_load((project / "preflight.yml").read_text())
        known = project / "known"
        login = {"port": late.port, "private_key": str(late.key_file)}
        settings["inventory"]["hosts"][1] |= {**login, "known_hosts_file": str(known)}
        (project / "preflight.yml").write_text(json.dumps(settings))
        parent = late.process.pid  # unshare, whose only child is sshd
        listener = int(Path(f"/proc/{parent}/task/{parent}/children").read_text())
        os.kill(listener, signal.SIGSTOP)
        try:
            command = start(project, *args)
            command.until(PROMPT)
        finally:
            os.kill(listener, signal.SIGCONT)
        wait_until(known.exists if args == ["facts"] else (late.home("asks") / "done").exists)
        command.type("\t\x1b")
        during, after = finish(command).out.split(PROMPT)[1].split("Password for all machines")
    assert during.strip() == ""
    assert "host key of" in after
