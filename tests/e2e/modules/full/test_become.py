"""The expensive tests of ``../test_become.py``."""

from __future__ import annotations

import json
import shutil
import signal
import subprocess
from pathlib import Path
from typing import cast

import pytest

from tests.e2e.modules.test_become import pytestmark as pytestmark
from tests.support.become_fixtures import BecomeSandbox, owner_of
from tests.support.processes import sleepers, unique_duration
from tests.support.sshd import ACCOUNTS, PASSWORD
from tests.support.waiting import wait_until
from tests.support.x11 import x_server

PLAYBOOK = """\
vars: {{secret: {secret}}}
{become}
tasks:
  - name: who
    shell: {{cmd: id, args: [-un]}}
  - name: processes
    shell: {{cmd: sh, args: [-c, "cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ >{out}; true"]}}
  - name: folder
    directory: {{path: {folder}, mode: "0700"}}
  - name: file
    file: {{dest: {folder}/f, content: "a\\nb", mode: "0600", owner: root}}
  - name: read
    shell: {{cmd: cat, args: [{folder}/f]}}
  - name: account
    user: {{name: made, system: true}}
"""

Fields = dict[str, object]


def events(out: str) -> list[Fields]:
    return [json.loads(line) for line in out.splitlines() if line.startswith("{")]


def finished_tasks(out: str) -> dict[str, Fields]:
    result = [event for event in events(out) if event["type"] == "task_finished"]
    return {str(event["name"]): event for event in result}


def playbook(sandbox: BecomeSandbox, become: str, *, secret: str = PASSWORD) -> str:
    return PLAYBOOK.format(
        become=become,
        secret=json.dumps(secret, ensure_ascii=False),
        folder=sandbox.folder / "kept",
        out=sandbox.folder / "processes",
    )


@pytest.mark.parametrize(
    ("account", "become"),
    [
        ("asks", "become: {password: '{{ vars.secret }}'}"),
        ("free", "become: {password: '{{ vars.secret }}'}"),
        ("free", "become: true"),
    ],
    ids=["password required", "password unused", "no password"],
)
def test_builtins_run_as_root_without_leaking_the_password(
    tmp_path: Path, account: str, become: str
) -> None:
    """The password contains shell metacharacters."""
    sandbox = BecomeSandbox(tmp_path, account)
    sandbox.write(playbook(sandbox, become))
    first = sandbox.run("apply", "site.yml", "-t", "localhost", "--output", "json")
    assert first.code == 0, first.out
    result = finished_tasks(first.out)
    assert {str(event["status"]) for event in result.values()} == {"changed"}
    assert result["who"]["message"] == "root"
    made = sandbox.folder / "kept" / "f"
    assert (made.read_text(encoding="utf-8"), owner_of(made)) == ("a\nb", "root")
    assert "made" in sandbox.accounts()
    second = finished_tasks(
        sandbox.run("apply", "site.yml", "-t", "localhost", "--output", "json").out
    )
    assert [second[name]["status"] for name in ("folder", "file", "account")] == ["ok"] * 3
    seen = (sandbox.folder / "processes").read_text(encoding="utf-8", errors="replace")
    assert "sudo" in seen
    for text in (seen, first.out, first.err, sandbox.everything_written()):
        assert PASSWORD not in text
        assert json.dumps(PASSWORD) not in text


@pytest.mark.parametrize(
    ("secret", "become", "reason"),
    [
        ("wrong", "become: {password: '{{ vars.secret }}'}", "sudo-auth-failed"),
        (PASSWORD, "become: true", "sudo-password-required"),
    ],
)
def test_sudo_refusal_has_its_own_reason(
    tmp_path: Path, secret: str, become: str, reason: str
) -> None:
    sandbox = BecomeSandbox(tmp_path, "asks")
    sandbox.write(playbook(sandbox, become, secret=secret))
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost", "--output", "json")
    assert outcome.code == 1
    failed = [
        event for event in finished_tasks(outcome.out).values() if event["status"] == "failed"
    ]
    assert [event["reason"] for event in failed] == [reason]
    assert cast("float", failed[0]["elapsed_ms"]) < 30_000  # well below the prompt's timeout
    assert not (sandbox.folder / "kept").exists()


def test_a_wrong_password_in_a_loop_is_tried_once(tmp_path: Path) -> None:
    """More attempts could lock the account."""
    sandbox, log = BecomeSandbox(tmp_path, "asks"), tmp_path / "sudo.log"
    sandbox.rule(f"Defaults passwd_tries=1, logfile={log}")
    sandbox.write(
        "become: {password: wrong}\n"
        "tasks:\n"
        "  - shell: {cmd: echo, args: ['{{ item }}']}\n"
        "    for_each: [a, b, c, d, e]\n"
        "    ignore_errors: true\n"
        "  - file: {dest: /x, content: x}\n"
        "    become: {user: plain}\n"
    )
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost", "--output", "json")
    assert outcome.code == 1
    assert log.read_text(encoding="utf-8").count("incorrect password attempt") == 1


def test_become_a_user_other_than_root(tmp_path: Path) -> None:
    sandbox = BecomeSandbox(tmp_path, "free")
    become = "become: {user: plain}"
    sandbox.write(f"{become}\ntasks:\n  - shell: {{cmd: id, args: [-un]}}\n")
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost", "--output", "json")
    assert [event["message"] for event in finished_tasks(outcome.out).values()] == ["plain"]


def test_tasks_needing_root_are_refused_up_front_without_become(tmp_path: Path) -> None:
    sandbox = BecomeSandbox(tmp_path, "free")
    sandbox.write(
        "tasks:\n"
        f"  - shell: {{cmd: touch, args: [{sandbox.folder}/touched]}}\n"
        "  - name: first\n    user: {name: made}\n"
        "  - name: second\n    service: {name: cron}\n    become: {user: plain}\n"
        "  - name: third\n    reboot: {}\n    become: true\n"
        "  - name: never\n    user: {name: made}\n    when: facts.os.family == 'windows'\n"
    )
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost", "--output", "json")
    assert outcome.code == 3
    (refused,) = [event for event in events(outcome.out) if event["type"] == "plan_refused"]
    listed = cast("list[Fields]", refused["violations"])
    assert [(event["task"], event["reason"]) for event in listed] == [
        ("first", "requires-root-violation"),
        ("second", "requires-root-violation"),
        ("third", "unsupported_on_runtime"),
    ]
    assert not (sandbox.folder / "touched").exists()


@pytest.mark.parametrize("trap", ["", "trap '' TERM INT HUP; "], ids=["obeys", "ignores"])
@pytest.mark.parametrize("account", ["free", "asks"])
def test_cancel_kills_root_processes(tmp_path: Path, account: str, trap: str) -> None:
    sandbox = BecomeSandbox(tmp_path, account)
    seconds = unique_duration()
    script = json.dumps(
        f"{trap}sleep {seconds} & setsid sleep {seconds} & echo up; wait; sleep {seconds}"
    )
    secret = json.dumps(PASSWORD, ensure_ascii=False)
    sandbox.write(
        f"vars: {{secret: {secret}}}\n"
        "become: {password: '{{ vars.secret }}'}\n"
        f"tasks:\n  - shell: {{cmd: sh, args: [-c, {script}]}}\n"
    )
    with sandbox.start("apply", "site.yml", "-t", "localhost", "--output", "json") as running:
        running.until('"up"')
        wait_until(lambda: len(sleepers(seconds)) == 2)  # forked, but perhaps not yet executed
        running.send(signal.SIGINT)
        outcome = running.end()
    assert outcome.code == 130
    assert sleepers(seconds) == []
    (stopped,) = [event for event in events(outcome.out) if event["type"] == "target_op_cancelled"]
    assert stopped.get("survivors", []) == []


@pytest.mark.skipif(not all(map(shutil.which, ("Xvfb", "xwd"))), reason="needs Xvfb and xwd")
def test_exec_reaches_the_display_of_the_account_that_it_becomes(tmp_path: Path) -> None:
    sandbox = BecomeSandbox(tmp_path, "free")
    inventory = "inventory: {hosts: [{name: a, transport: local}]}"
    (sandbox.folder / "preflight.yml").write_text(inventory)
    command = "exec", "-t", "a", "--become-user", "asks", "--", "xwd -root -silent >/dev/null"
    assert "no desktop of asks answers" in sandbox.run(*command).out
    uid = ACCOUNTS["asks"]
    with (
        x_server(":174"),
        subprocess.Popen(
            ["cat"], stdin=subprocess.PIPE, env={"DISPLAY": ":174"}, user=uid, group=uid
        ),
    ):
        outcome = sandbox.run(*command)
    assert outcome.code == 0, outcome.out
