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
