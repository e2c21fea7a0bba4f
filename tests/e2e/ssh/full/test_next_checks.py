"""The expensive tests of ``../test_next_checks.py``."""

import asyncio
import os

import pytest

from preflight.events import TaskFinished
from preflight.targets.ssh import shell
from tests.e2e.ssh.test_next_checks import folder_check as folder_check
from tests.e2e.ssh.test_next_checks import run
from tests.e2e.ssh.test_next_checks import scripts as scripts
from tests.support.builtin_run import run_tasks
from tests.support.processes import sleepers, unique_duration, wait_for_no_sleepers
from tests.support.ssh_fixtures import ssh_target
from tests.support.waiting import wait_until


async def test_each_task_is_one_request_and_finds_what_the_last_one_left(servers, folder, scripts):
    (folder / "picture").write_bytes(os.urandom(200_000))
    room, picture = f"{folder}/room", {"src": f"{folder}/picture", "dest": f"{folder}/room/a.jpg"}
    tasks = [
        {"directory": {"path": room}},
        {"file": picture},
        {"file": {"dest": picture["dest"], "content": "text"}},
        {"file": picture},
        run(f"rm -r {room}"),
        {"directory": {"path": room}},
        {"shell": {"cmd": "false", "creates": room}},
    ]
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert [task.status for task in finished] == [*["changed"] * 6, "ok"]
    assert scripts.call_count == 1 + 6


@pytest.mark.parametrize("param", ["src", "content_template"])
@pytest.mark.parametrize("existing", [["copy"], ["copy", "source"]])
async def test_a_source_that_the_change_writes_is_read_afterwards(
    servers, folder, scripts, param, existing
):
    for name in existing:
        (folder / name).write_text("old")
        (folder / name).chmod(0o666)  # SSH logs in to another account
    copy = {"file": {param: f"{folder}/source", "dest": f"{folder}/copy"}}
    await run_tasks(ssh_target(servers.get()), folder, run(f"echo new >{folder}/source"), copy)
    assert (folder / "copy").read_text() == "new\n"


async def test_nothing_travels_with_a_task_that_has_a_timeout(servers, folder, scripts):
    tasks = run("true", timeout=600), {"directory": {"path": str(folder)}}
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert ([task.status for task in finished], scripts.call_count) == (["changed", "ok"], 2)


async def test_checks_do_not_follow_a_failed_change(servers, folder, scripts, folder_check):
    folder_check(f"echo >>{folder}/checks")
    tasks = run("exit 3", ignore_errors=True), {"directory": {"path": str(folder)}}
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert [task.status for task in finished] == ["ignored", "ok"]
    assert ((folder / "checks").read_text(), scripts.call_count) == ("\n", 2)


async def test_hanging_check_holds_back_neither_the_change_before_it_nor_a_cancel(
    servers, folder, scripts, folder_check
):
    seconds, events = unique_duration(), []
    folder_check(f"sleep {seconds} & wait")
    tasks = run("true"), {"directory": {"path": str(folder)}}
    running = asyncio.create_task(
        run_tasks(ssh_target(servers.get()), folder, *tasks, sink=events.append)
    )

    def statuses():
        return [event.status for event in events if isinstance(event, TaskFinished)]

    await asyncio.to_thread(wait_until, lambda: statuses() and sleepers(seconds))
    assert statuses() == ["changed"]
    running.cancel()
    await asyncio.wait([running])
    await wait_for_no_sleepers(seconds)


async def test_hanging_check_is_stopped_if_the_run_ends_before_its_task(
    servers, folder, scripts, folder_check
):
    seconds = unique_duration()
    folder_check(f"sleep {seconds} & wait")

    def let_the_check_start(event):
        if isinstance(event, TaskFinished):
            wait_until(lambda: sleepers(seconds))

    tasks = run("true"), {"directory": {"path": str(folder)}, "cancelled": True}
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks, sink=let_the_check_start)
    assert [task.status for task in finished] == ["changed", "cancelled"]
    await wait_for_no_sleepers(seconds)


async def test_hanging_check_that_nobody_needs_is_stopped(
    servers, folder, scripts, folder_check, monkeypatch
):
    monkeypatch.setattr(shell, "UNWANTED_S", 0.1)
    folder_check(f"if mkdir {folder}/once 2>/dev/null; then sleep 600; fi")
    tasks = run("true"), run("true", on_change=["0"]), {"directory": {"path": str(folder)}}
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert [task.status for task in finished] == ["changed", "changed", "ok"]


@pytest.mark.parametrize("loop", [{}, {"for_each": [1]}], ids=["single", "loop"])
@pytest.mark.parametrize("kind", ["read_only", "unless", "changed_when", "timeout"])
async def test_on_change_task_that_ends_ok_discards_the_answer(
    servers, folder, scripts, kind, loop
):
    database = f"{folder}/database"
    player = f"touch {database} & wait"
    waiting = {
        "read_only": run(player, read_only=True),
        "unless": {"shell": {"cmd": "false", "unless": ["sh", "-c", player]}},
        "changed_when": run(player, changed_when="false"),
        "timeout": run(player, changed_when="false", timeout=600),
    }[kind]
    seed = {"shell": {"cmd": "false", "creates": database}}
    tasks = run("true"), waiting | loop | {"on_change": ["0"]}, seed
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert [task.status for task in finished] == ["changed", "ok", "ok"]


async def test_failure_discards_the_answer(servers, folder, scripts):
    failing = run(
        f"mkdir {folder}/room; false", on_change=["0"], read_only=True, ignore_errors=True
    )
    tasks = run("true"), failing, {"shell": {"cmd": "false", "creates": f"{folder}/room"}}
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert [task.status for task in finished] == ["changed", "ignored", "ok"]


async def test_checks_travel_with_a_command_that_ends_ok(servers, folder, scripts):
    tasks = (
        run(f"mkdir {folder}/room", changed_when="false"),
        {"directory": {"path": f"{folder}/room"}},
    )
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert ([task.status for task in finished], scripts.call_count) == (["ok", "ok"], 1)


async def test_skipped_barrier_discards_the_answer(servers, folder, scripts):
    """The answer is for a task that is skipped, and the one behind the barrier asks the same."""
    seed = {"shell": {"cmd": "false", "creates": f"{folder}/database"}}
    always = {"always": True}
    tasks = run("false"), run("true") | always, seed, run("true", barrier=True), seed | always

    def other_target(event):
        if isinstance(event, TaskFinished) and event.task == "3":
            (folder / "database").touch()

    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks, sink=other_target)
    assert [task.status for task in finished] == ["failed", "changed", "skipped", "skipped", "ok"]
    assert scripts.call_count == 3
