"""The expensive tests of ``../ci/test_target.py``."""

from __future__ import annotations

from functools import cache

import pytest

from preflight.targets.local.target import LocalTarget
from tests.support.fake_plugin import is_alive
from tests.support.loop import in_loop
from tests.support.memory import peak_kib, reset_peak_kib
from tests.support.processes import kill_and_wait, until_exists
from tests.support.waiting import default_timeout
from tests.unit.preflight.targets.local.ci.test_target import MIB, run_and_cancel


@in_loop
async def test_grandchild_holding_the_pipes_does_not_block() -> None:
    async with default_timeout():
        result = await LocalTarget("box").exec("sleep 60 & echo $!")
    assert result.exit_code == 0
    assert is_alive(int(result.text))
    kill_and_wait(int(result.text))


@in_loop
async def test_daemon_that_keeps_writing_does_not_block(tmp_path) -> None:
    writing = tmp_path / "writing"
    script = f"setsid timeout 60 yes & {until_exists(writing)}; echo hi >&2"
    on_first_line = cache(lambda *_: writing.touch())
    async with default_timeout():
        result = await LocalTarget("box").exec(script, on_line=on_first_line, keep_bytes=1000)
    assert result.error_text == "hi\n"
    assert len(result.stdout) == 1000


@in_loop
@pytest.mark.parametrize(("trap", "signal_name"), [("", "SIGTERM"), ('trap "" TERM;', "SIGKILL")])
async def test_cancel_kills_processes_that_left_the_group(request, trap, signal_name) -> None:
    if not trap:
        request.getfixturevalue("long_grace")
    pids, (report,), _ = await run_and_cancel(
        f"setsid sh -c '{trap} sleep 60 & echo $$ $!; wait' & wait"
    )
    assert not any(is_alive(pid) for pid in pids)
    assert (report.how, report.survivors) == (signal_name, [])


@in_loop
async def test_second_cancel_does_not_interrupt_the_kill() -> None:
    script = "trap '' TERM; echo $$; while :; do sleep 60; done"
    pids, reports, elapsed = await run_and_cancel(script, lambda running: running.cancel())
    assert not is_alive(pids[0])
    assert elapsed >= 1.0
    assert [report.how for report in reports] == ["SIGKILL"]


@pytest.mark.usefixtures("whole_lines")
@in_loop
async def test_million_lines_use_bounded_memory() -> None:
    before = reset_peak_kib()
    count = 0

    def on_line(_: str, line: str) -> None:
        nonlocal count
        count += 1
        assert line == str(count)

    result = await LocalTarget("box").exec("seq 1000000", on_line=on_line, keep_bytes=MIB)
    assert count == 1_000_000
    assert result.truncated
    assert len(result.stdout) == MIB
    assert peak_kib() - before < 32 * 1024


@in_loop
async def test_megabyte_script_keeps_its_stdin() -> None:
    script = "# " + "x" * MIB + "\nread line; echo got $line; exit 5"
    result = await LocalTarget("box").exec(script, stdin=b"hello\n")
    assert (result.text, result.exit_code) == ("got hello\n", 5)
