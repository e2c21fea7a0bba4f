"""A slow or stalled reader of stdout does not block a run."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.command import environment
from tests.support.waiting import TIMEOUT_S, wait_until

FLOOD = "i=0; while [ $i -lt 3 ]; do seq 1 20000; i=$((i+1)); done; touch done; {then}"


@contextmanager
def run_with_stalled_reader(
    folder: Path,
    then: str,
    *flags: str,
    stderr: int = subprocess.PIPE,
    entry: tuple[str, str] = ("-m", "preflight_tui"),
) -> Generator[subprocess.Popen[bytes]]:
    """Start a run that prints more than a pipe can hold, without reading its stdout."""
    args = ["-c", FLOOD.format(then=then)]
    task = {"name": "Flood", "shell": {"cmd": "sh", "args": args, "working_dir": str(folder)}}
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}), encoding="utf-8")
    argv = [sys.executable, *entry, "--no-ui", "apply", "site.yml", "--run-id", "r"]
    process = subprocess.Popen(
        [*argv, *flags],
        cwd=folder,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=stderr,
        env=environment(folder),
        start_new_session=True,
    )
    with process:
        try:
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)


def record(folder: Path) -> list[bytes]:
    path = folder / ".preflight" / "runs" / "r" / "events.ndjson"
    return path.read_bytes().splitlines() if path.exists() else []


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


def test_slow_reader_receives_all_output_after_the_run(tmp_path: Path) -> None:
    with run_with_stalled_reader(tmp_path, "exit 0", "--output", "json") as process:
        wait_until(lambda: any(b"run_finished" in line for line in record(tmp_path)[-1:]))
        assert process.stdout is not None
        lines = process.stdout.read().splitlines()
        assert process.wait(TIMEOUT_S) == 0
        assert process.stderr is not None
        assert process.stderr.read() == b""
    assert lines == record(tmp_path)


def test_signal_after_the_run_stops_waiting_for_the_reader(tmp_path: Path) -> None:
    with run_with_stalled_reader(tmp_path, "exit 0", "--output", "json") as process:
        wait_until(lambda: any(b"run_finished" in line for line in record(tmp_path)[-1:]))
        process.send_signal(signal.SIGINT)
        assert process.wait(TIMEOUT_S) in (1, 130)
