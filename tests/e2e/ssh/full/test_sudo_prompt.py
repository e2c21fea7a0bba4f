"""On a terminal, a run asks for the password that the real sudo wants."""

import json

import pytest

from tests.support.command import preflight
from tests.support.on_terminal import finish, on_terminal, start
from tests.support.sshd import PASSWORD, sudo_skip_reason
from tests.support.sudo_project import (
    IS_ROOT,
    files_with_password,
    store_old_password,
    write_project,
)
from tests.support.waiting import wait_until

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

PROMPT = "Esc declines): "


@pytest.fixture
def project(servers, tmp_path):
    folder = tmp_path / "project"
    folder.mkdir()
    write_project(folder, servers.isolated(), one="asks", two="asks", free="free")
    return folder


def test_a_wrong_password_asks_again_and_the_wait_is_no_timeout(project):
    """The same task hangs on ``free``, whose timeout shows that the time is up."""
    task = {"shell": {"script": "[ {{ target.name }} = one ] || sleep 60"}, "timeout": "3s"}
    (project / "site.yml").write_text(json.dumps({"become": True, "tasks": [task]}))
    command = start(project, "apply", "site.yml", "-t", "one,free")
    command.until(PROMPT)
    wait_until(lambda: "free" in task_results(project))
    command.type("wrong\r")
    command.until("one refused the password")
    command.until(PROMPT)
    command.type(f"{PASSWORD}\r")
    finish(command)
    assert task_results(project) == {"one": "changed", "free": "timeout"}, command.shown


def task_results(project):
    """Return the reason or else the status of each target's task, as recorded so far."""
    (record,) = project.glob(".preflight/runs/*/events.ndjson")
    events = map(json.loads, record.read_bytes().split(b"\n")[:-1])
    finished = [event for event in events if event["type"] == "task_finished"]
    return {event["target"]: event.get("reason") or event["status"] for event in finished}


def test_a_refused_stored_password_asks_once_but_only_on_a_terminal(project):
    store_old_password(project)
    command = start(project, "exec", "-t", "all", "--become", "--processes=2", "--", "id")
    command.until("refused the stored password")
    command.until(PROMPT)
    command.type(f"{PASSWORD}\r")
    done = finish(command)
    assert (done.code, done.out.count(PROMPT)) == (0, 1), done
    done = preflight(project, "apply", "site.yml", "-t", "one")
    assert done.code == 1
    assert "sudo rejected the password" in done.out


@pytest.mark.parametrize(
    ("key", "code", "shows"), [("\x1b", 1, "sudo requires a password"), ("\x03", 130, "")]
)
def test_escape_declines_and_ctrl_c_cancels(project, key, code, shows):
    command = start(project, "exec", "-t", "one", "--become", "--", "id")
    command.until(PROMPT)
    command.type(f"half{key}")
    done = finish(command)
    assert (done.code, done.out.count(PROMPT)) == (code, 1), done
    assert shows in done.out
    assert "half" not in done.out


def test_fetch_asks_too(project, tmp_path):
    (log := tmp_path / "app.log").write_text("for root alone\n")
    log.chmod(0o600)
    command = start(project, "fetch", "-t", "one,two", "--become", str(log))
    command.until(PROMPT)
    command.type(f"{PASSWORD}\r")
    done = finish(command)
    assert (done.code, done.out.count(PROMPT)) == (0, 1), done
    assert [path.read_text() for path in project.rglob("app.log")] == ["for root alone\n"] * 2


def test_nothing_is_asked_without_a_need_or_a_terminal(project):
    assert on_terminal(project, "apply", "site.yml", "-t", "free").code == 0
    done = preflight(project, "apply", "site.yml")
    assert done.code == 1
    assert "set become_password" in done.out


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
