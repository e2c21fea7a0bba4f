"""Watching and stopping child process groups."""

from __future__ import annotations

import asyncio
import errno
import os
import signal
import time
from unittest.mock import Mock

import pytest

from preflight.system import process_groups, processes
from preflight.system.process_groups import group_members
from preflight.system.processes import Process, describe_exit, signal_name
from tests.support.fake_plugin import is_alive, session_of
from tests.support.loop import in_loop
from tests.support.waiting import TIMEOUT_S, default_timeout


def shell(script: str) -> Process:
    return Process(["sh", "-c", script])


def wait_blocking(pid: int, *, reap: bool = False) -> None:
    """Wait for a child to exit while blocking the event loop."""
    os.waitid(os.P_PID, pid, os.WEXITED | (0 if reap else os.WNOWAIT))


async def read_line(process: Process) -> str:
    """Return the next line that the child writes."""
    loop = asyncio.get_running_loop()
    readable = asyncio.Event()
    loop.add_reader(process.stdout_fd, readable.set)
    async with default_timeout():
        await readable.wait()
    loop.remove_reader(process.stdout_fd)
    return os.read(process.stdout_fd, 1000).decode().strip()


@in_loop
async def test_child_leads_a_session_and_its_exit_is_detected() -> None:
    process = shell("echo hi; read x; exit 3")
    assert await read_line(process) == "hi"
    assert session_of(process.pid) == process.pid
    assert not process.has_exited()
    assert not await process.wait_exit(0.01)
    process.close_stdin()
    assert process.stdin_fd == -1
    assert await process.wait_exit(TIMEOUT_S)
    assert await process.wait_exit()
    assert process.has_exited()
    assert process.returncode is None
    process.kill_and_reap()
    process.reap()
    assert process.returncode == 3
    assert process.has_exited()
    assert (process.stdout_fd, process.stderr_fd) == (-1, -1)


@in_loop
async def test_has_exited_does_not_depend_on_the_event_loop() -> None:
    process = shell("exit 0")
    wait_blocking(process.pid)
    assert not process.exited.is_set()
    assert process.has_exited()
    process.reap()


@in_loop
async def test_child_reaped_elsewhere_counts_as_exited() -> None:
    process = shell("exit 0")
    wait_blocking(process.pid, reap=True)
    assert process.has_exited()
    await process.wait_exit()
    process.reap()


@pytest.mark.parametrize(
    ("script", "how"),
    [
        ("echo up; exec sleep 60", "SIGTERM"),
        ("trap '' TERM; echo up; while :; do sleep 60; done", "SIGKILL"),
        ("sleep 60 & echo up; read x", "SIGTERM"),
    ],
)
def test_stop_escalates_to_sigkill_only_if_needed(script: str, how: str) -> None:
    @in_loop
    async def test() -> None:
        process = shell(script)
        await read_line(process)
        report = await process.stop(term_s=TIMEOUT_S if how == "SIGTERM" else 0.1, kill_s=TIMEOUT_S)
        assert report.how == how
        assert report.survivors == []
        assert group_members(process.pid) == []
        process.reap()
        assert process.returncode == -signal.Signals[how]

    test()


@in_loop
async def test_stop_kills_the_group_of_an_exited_leader() -> None:
    process = shell("trap '' TERM; sleep 60 & echo $!")
    child = int(await read_line(process))
    await process.wait_exit()
    assert is_alive(child)
    assert group_members(process.pid) == [child]
    report = await process.stop(term_s=0.2, kill_s=TIMEOUT_S)
    assert report.how == "SIGKILL"
    assert report.elapsed_ms >= 200
    assert not is_alive(child)
    process.reap()
    assert process.returncode == 0


@in_loop
async def test_stop_sends_no_signal_after_exit() -> None:
    process = shell("exit 0")
    await process.wait_exit()
    assert (await process.stop()).how == "exited"
    process.reap()
    assert (await process.stop()).how == "exited"


@in_loop
async def test_kill_skips_sigterm() -> None:
    process = shell("trap 'echo asked' TERM; echo up; while :; do sleep 60; done")
    await read_line(process)
    await process.kill()
    assert await process.wait_group_exit(TIMEOUT_S)
    assert os.read(process.stdout_fd, 1000) == b"", "SIGTERM was sent first"
    process.reap()
    assert process.returncode == -signal.SIGKILL


@in_loop
async def test_no_signal_is_sent_after_reaping() -> None:
    process = shell("exit 0")
    await process.wait_exit()
    process.reap()
    process.kill_group()
    assert group_members(process.pid) == []


@in_loop
async def test_kill_all_kills_every_unreaped_child() -> None:
    first, second = shell("sleep 60"), shell("sleep 60")
    processes.kill_all()
    for process in (first, second):
        assert await process.wait_exit(TIMEOUT_S)
        process.reap()
        assert process.returncode == -signal.SIGKILL


@in_loop
async def test_failure_to_watch_a_child_is_raised(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def full(pid: int, flags: int = 0) -> int:
        raise OSError(24, "too many open files")

    monkeypatch.setattr(os, "pidfd_open", full, raising=False)
    with pytest.raises(OSError, match="too many"):
        shell("sleep 60")


@in_loop
async def test_exit_is_detected_without_pidfd(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(os, "pidfd_open", raising=False)
    process = shell("exit 4")
    assert await process.wait_exit(TIMEOUT_S)
    process.reap()
    assert process.returncode == 4


@pytest.mark.parametrize("code", [errno.ENOSYS, errno.EPERM])
@in_loop
async def test_exit_is_detected_when_the_kernel_refuses_pidfd(monkeypatch, code) -> None:
    monkeypatch.setattr(os, "pidfd_open", Mock(side_effect=OSError(code, "")), raising=False)
    process = shell("exit 4")
    assert await process.wait_exit(TIMEOUT_S)
    process.reap()
    assert process.returncode == 4


@in_loop
async def test_missing_executable_raises_os_error() -> None:
    with pytest.raises(FileNotFoundError):
        Process(["/nowhere/at/all"])


@pytest.mark.parametrize("group", [-1, 0, 1])
def test_groups_below_two_have_no_members(group: int) -> None:
    assert group_members(group) == []


def test_no_members_are_listed_without_proc(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process_groups, "_PROC", "/nowhere")
    assert group_members(os.getpgid(0)) == []


def test_concurrent_callers_share_one_proc_scan(monkeypatch: pytest.MonkeyPatch) -> None:
    listed = list[str]()
    listdir = os.listdir
    monkeypatch.setattr(os, "listdir", lambda path: listed.append(path) or listdir(path))
    since = time.monotonic()
    for _ in range(3):
        assert os.getpid() in group_members(os.getpgid(0), since)
    assert listed == ["/proc"]
    assert os.getpid() in group_members(os.getpgid(0), time.monotonic())
    assert len(listed) == 2


def test_own_group_contains_this_process() -> None:
    assert os.getpid() in group_members(os.getpgid(0))


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        (None, "did not exit"),
        (0, "exited (status 0)"),
        (3, "exited (status 3)"),
        (-9, "killed by SIGKILL"),
        (-40, "killed by signal 40"),
    ],
)
def test_describe_exit(code: int | None, expected: str) -> None:
    assert describe_exit(code) == expected


def test_a_signal_without_a_name_has_its_number() -> None:
    assert signal_name(15) == "SIGTERM"
    assert signal_name(40) == "signal 40"


def test_nothing_is_started_without_waitid(monkeypatch) -> None:
    monkeypatch.delattr(os, "waitid")
    with pytest.raises(OSError, match=r"on macOS, use Python 3\.13"):
        process_groups.GroupLeader(["true"])
