"""The expensive tests of ``../test_slow_reader.py``."""

from __future__ import annotations

import json
import signal
import subprocess
from pathlib import Path

import pytest

from tests.e2e.cli.test_slow_reader import record, run_with_stalled_reader
from tests.support.waiting import TIMEOUT_S, wait_until


@pytest.mark.parametrize("argv", [["--output", "json"], ["-v"]])
def test_stalled_reader_delays_neither_the_run_nor_a_cancel(
    tmp_path: Path, argv: list[str]
) -> None:
    with run_with_stalled_reader(tmp_path, "sleep 300", *argv) as process:
        wait_until((tmp_path / "done").exists)
        process.send_signal(signal.SIGINT)
        assert process.wait(TIMEOUT_S) == 130
        assert process.stderr is not None
        stderr = process.stderr.read().decode()
    assert "the reader of stdout stopped reading" in stderr
    assert str(tmp_path / ".preflight" / "runs" / "r" / "events.ndjson") in stderr
    last = json.loads(record(tmp_path)[-1])
    assert (last["type"], last["exit_code"]) == ("run_finished", 130)


def test_cancel_exits_when_stdout_and_stderr_are_both_stalled(tmp_path: Path) -> None:
    with run_with_stalled_reader(tmp_path, "sleep 300", "-v", stderr=subprocess.STDOUT) as process:
        wait_until((tmp_path / "done").exists)
        process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT_S) == 130


def test_signal_during_engine_shutdown_stops_waiting_for_the_reader(tmp_path: Path) -> None:
    program = """if True:
        import asyncio, signal
        from preflight.engine.lifecycle import Engine
        from preflight_tui.__main__ import main
        close = Engine.__aexit__
        async def close_after_signal(*args):
            signal.raise_signal(signal.SIGINT)
            for _ in range(3):
                await asyncio.sleep(0)
            return await close(*args)
        Engine.__aexit__ = close_after_signal
        main()
    """
    with run_with_stalled_reader(tmp_path, "exit 0", "-v", entry=("-c", program)) as process:
        assert process.wait(TIMEOUT_S) == 1
        assert process.stderr is not None
        assert "the reader of stdout stopped reading" in process.stderr.read().decode()
