"""Behaviour specific to the local target. tests/contract covers what all targets share."""

from __future__ import annotations

import asyncio
import os
import stat
import threading
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.interfaces.target import KillReport
from preflight.targets.local.target import LocalTarget
from tests.support.fake_plugin import is_alive
from tests.support.loop import in_loop
from tests.support.processes import kill_and_wait, start_daemon, until_exists
from tests.support.waiting import TIMEOUT_S, default_timeout, yield_to_loop

MIB = 1024 * 1024


class Lines:
    """Collects output lines that a test can wait for."""

    def __init__(self) -> None:
        self.all: list[tuple[str, str]] = []
        self._changed = asyncio.Event()

    def on_line(self, stream: str, line: str) -> None:
        self.all.append((stream, line))
        self._changed.set()

    async def wait(self, count: int) -> None:
        async with default_timeout():
            while len(self.all) < count:
                self._changed.clear()
                await self._changed.wait()


@in_loop
async def test_detached_grandchild_does_not_block() -> None:
    result = await LocalTarget("box").exec(f"{start_daemon('sleep 60')}; echo $!")
    assert is_alive(int(result.text))
    kill_and_wait(int(result.text))


async def run_and_cancel(
    script: str, after_cancel: Callable[[asyncio.Task[object]], object] | None = None
) -> tuple[list[int], list[KillReport], float]:
    """Cancel a script once it has printed its pids. Return them, the reports and the duration."""
    lines, reports = Lines(), list[KillReport]()
    running: asyncio.Task[object] = asyncio.ensure_future(
        LocalTarget("box").exec(script, on_line=lines.on_line, on_kill=reports.append)
    )
    await lines.wait(1)
    start = time.monotonic()
    running.cancel()
    if after_cancel is not None:
        await yield_to_loop()
        after_cancel(running)
    with pytest.raises(asyncio.CancelledError):
        await running
    return [int(pid) for pid in lines.all[0][1].split()], reports, time.monotonic() - start


@pytest.mark.usefixtures("long_grace")
@in_loop
async def test_cancel_sends_sigterm_to_the_group() -> None:
    pids, (report,), _ = await run_and_cancel("sleep 60 & echo $$ $!; wait")
    assert not any(is_alive(pid) for pid in pids)
    assert (report.op, report.pid, report.how, report.survivors) == ("exec", pids[0], "SIGTERM", [])


@in_loop
async def test_a_group_that_ignores_sigterm_is_killed_after_a_second() -> None:
    script = "trap '' TERM; sleep 60 & echo $$ $!; wait; sleep 60"
    pids, (report,), elapsed = await run_and_cancel(script)
    assert not any(is_alive(pid) for pid in pids)
    assert elapsed >= 1.0
    assert report.how == "SIGKILL"


@pytest.mark.usefixtures("long_grace")
@in_loop
async def test_sigterm_handler_can_finish() -> None:
    script = "trap 'sleep 0.2; exit 9' TERM; echo $$; while :; do sleep 0.05; done"
    pids, (report,), elapsed = await run_and_cancel(script)
    assert not is_alive(pids[0])
    assert elapsed >= 0.2
    assert report.how == "SIGTERM"


@pytest.mark.usefixtures("long_grace")
@in_loop
async def test_late_daemon_is_found_despite_an_earlier_scan(
    tmp_path: Path,
) -> None:
    daemon = f"setsid sh -c 'sleep 60 & echo $$ >{tmp_path}/pid; touch {tmp_path}/up; wait'"
    handler = f"late() {{ sleep 0.3; {daemon} & {until_exists(tmp_path / 'up')}; exit; }}"
    script = f"{handler}; sleep 60 & trap late TERM; echo $$; wait"
    await asyncio.gather(run_and_cancel("echo $$; exec sleep 60"), run_and_cancel(script))
    assert not is_alive(int((tmp_path / "pid").read_text()))


@in_loop
async def test_cancel_spares_daemons_of_finished_scripts() -> None:
    left = await LocalTarget("box").exec(f"{start_daemon('sleep 60 >/dev/null 2>&1')}; echo $!")
    await run_and_cancel("echo $$; sleep 60")
    assert is_alive(int(left.text))
    kill_and_wait(int(left.text))


@pytest.mark.usefixtures("whole_lines")
@in_loop
async def test_streams_are_separate_and_ordered() -> None:
    lines = Lines()
    script = "printf 'a\\nb'; printf 'x\\n' >&2; sleep 0.05; printf 'c\\n\\377\\n'"
    result = await LocalTarget("box").exec(script, on_line=lines.on_line)
    assert [line for stream, line in lines.all if stream == "out"] == ["a", "bc", "\ufffd"]
    assert [line for stream, line in lines.all if stream == "err"] == ["x"]
    assert result.stdout == b"a\nbc\n\xff\n"
    assert result.error_text == "x\n"
    assert not result.truncated


@in_loop
async def test_lines_are_streamed() -> None:
    lines = Lines()
    running = asyncio.ensure_future(
        LocalTarget("box").exec("echo one; read x; echo two", stdin=b"", on_line=lines.on_line)
    )
    await lines.wait(1)
    await running
    assert [line for _, line in lines.all] == ["one", "two"]


@in_loop
async def test_a_large_stdin_is_written_while_the_output_is_read() -> None:
    data = os.urandom(3 * MIB)
    result = await LocalTarget("box").exec("cat", stdin=data, keep_bytes=4 * MIB)
    assert result.stdout == data


@in_loop
async def test_unread_stdin_is_not_an_error() -> None:
    assert (await LocalTarget("box").exec("exit 0", stdin=b"x" * MIB)).exit_code == 0


@in_loop
async def test_signal_exit_code_is_128_plus_its_number() -> None:
    assert (await LocalTarget("box").exec("kill -TERM $$")).exit_code == 143


@in_loop
async def test_variables_are_added_to_the_environment() -> None:
    result = await LocalTarget("box").exec('echo "$A-${PATH:+path}"', env={"A": "b c"})
    assert result.text == "b c-path\n"


@pytest.mark.parametrize("script", ["a\0b", "\ud800"])
def test_unencodable_script_is_refused(script: str) -> None:
    @in_loop
    async def test() -> None:
        with pytest.raises(TargetError, match="can't start sh"):
            await LocalTarget("box").exec(script)

    test()


@in_loop
async def test_missing_shell_is_a_target_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    with pytest.raises(TargetError, match="can't start sh"):
        await LocalTarget("box").exec("true", env={"PATH": "/nowhere"})


@in_loop
async def test_the_probe_and_the_facts_are_gathered_once(monkeypatch: pytest.MonkeyPatch) -> None:
    async with LocalTarget("box") as target:
        assert target.info.family == "linux"
        assert target.info.runtime_kind == "posix-shell"
        facts = await target.facts()
        assert facts["cpus"]
        monkeypatch.setattr(target, "exec", None)
        assert await target.facts() is facts


# --- files


@in_loop
async def test_file_is_replaced_atomically_and_keeps_its_mode(tmp_path: Path) -> None:
    target, path = LocalTarget("box"), tmp_path / "deep" / "er" / "file"
    await target.put_file(str(path), b"\0\xff\n")
    assert path.read_bytes() == b"\0\xff\n"
    assert stat.S_IMODE(path.stat().st_mode) == 0o644
    path.chmod(0o600)
    before = path.stat().st_ino
    with path.open("rb") as old:
        await target.put_file(str(path), b"new")
        assert old.read() == b"\0\xff\n"
    assert path.stat().st_ino != before
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    await target.put_file(str(path), b"", mode=0o750)
    assert stat.S_IMODE(path.stat().st_mode) == 0o750
    assert os.listdir(path.parent) == ["file"]


@in_loop
async def test_symlink_is_preserved(tmp_path: Path) -> None:
    (tmp_path / "real").write_bytes(b"old")
    (tmp_path / "link").symlink_to("real")
    await LocalTarget("box").put_file(str(tmp_path / "link"), b"new")
    assert (tmp_path / "link").is_symlink()
    assert (tmp_path / "real").read_bytes() == b"new"


@in_loop
async def test_cancelled_put_does_not_replace_the_file_later(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    destination = tmp_path / "file"
    destination.write_bytes(b"old")
    reached, resume = threading.Event(), threading.Event()
    chmod = os.chmod

    def slow(path: str, mode: int) -> None:
        reached.set()
        assert resume.wait(TIMEOUT_S)
        chmod(path, mode)

    monkeypatch.setattr(os, "chmod", slow)
    putting = asyncio.ensure_future(LocalTarget("box").put_file(str(destination), b"new"))
    assert await asyncio.to_thread(reached.wait, TIMEOUT_S)
    putting.cancel()
    asyncio.get_running_loop().call_later(0.05, resume.set)  # the cancel waits for the thread
    with pytest.raises(asyncio.CancelledError):
        await putting
    assert destination.read_bytes() == b"old"
    assert os.listdir(tmp_path) == ["file"]


@in_loop
async def test_failed_put_leaves_no_partial_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(source: str, target: Path) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(os, "replace", full)
    with pytest.raises(TargetError, match="No space left"):
        await LocalTarget("box").put_file(str(tmp_path / "file"), b"x")
    assert os.listdir(tmp_path) == []


@in_loop
async def test_only_regular_files_are_read_and_replaced(tmp_path: Path) -> None:
    # A FIFO would block a thread for ever, and a device would be replaced by a file.
    fifo = tmp_path / "fifo"
    os.mkfifo(fifo)
    target = LocalTarget("box")
    for path in (str(fifo), "/dev/zero", str(tmp_path)):
        with pytest.raises(TargetError, match=r"regular file|directory"):
            await target.get_file(path, limit_bytes=10)
        with pytest.raises(TargetError, match=r"regular file|directory"):
            await target.put_file(path, b"x")
    assert stat.S_ISFIFO(fifo.stat().st_mode)


@pytest.mark.parametrize("path", ["", "a\0b", "/nowhere/x", "\ud800"])
def test_invalid_path_is_a_target_error(path: str) -> None:
    @in_loop
    async def test() -> None:
        with pytest.raises(TargetError, match="can't read"):
            await LocalTarget("box").get_file(path)

    test()


@in_loop
async def test_file_over_the_limit_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "file"
    path.write_bytes(b"x" * 11)
    target = LocalTarget("box")
    assert await target.get_file(str(path), limit_bytes=11) == b"x" * 11
    assert await target.get_file(str(path)) == b"x" * 11
    with pytest.raises(TargetError, match="has 11 bytes, more than the 10"):
        await target.get_file(str(path), limit_bytes=10)
