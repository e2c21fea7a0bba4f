"""Measure the grouping of a command's answers: ``python -m tests.bench.answers``.

Each machine prints different text. The real ``exec`` runs with and without grouping, and so does
the console's reading of its record. Then keys are timed in the console, on a pty. Goals: 10 % more
CPU time and memory, and 50 ms for a key at the 95th percentile.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.bench.output_keys import time_until
from tests.support.bench_run import GOAL_MISSED
from tests.tui.terminal import PYTHON, Pty

_KEY_GOAL_S, _COST_GOAL = 0.05, 0.1
_DOWN, _UP = "\x1b[B", "\x1b[A"
_LINE_BYTES = 64

_WITHOUT_GROUPING = """
import preflight_tui.views.results.script_run as script_run
script_run.answers_for = lambda run: None
"""
_EXEC = """
import sys
from preflight_tui.command.main import run
sys.exit(run(sys.argv[1:]))
"""
_READ_IN_CONSOLE = """
import sys
from pathlib import Path
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.feed.source import open_folder
from tests.tui.harness import open_app
import asyncio
async def read():
    async with open_app(ConsoleApp(open_folder(Path(sys.argv[1]))), (80, 24)) as ui:
        while not ui.app.over:
            await asyncio.sleep(0.1)
        await ui.sees("FINISHED")
asyncio.run(read())
"""


def _cost(code: str, arguments: list[str], folder: Path) -> tuple[float, float]:
    """Return the CPU seconds of a Python program with its children, and its peak memory in MB."""
    process = subprocess.Popen(
        [sys.executable, "-c", code, *arguments],
        cwd=folder,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
    )
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    assert process.returncode == 0
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def _compare(name: str, code: str, arguments: list[str], folder: Path, rounds: int) -> bool:
    """Print the least cost without and with grouping, and return whether the goal is met."""
    runs = [
        [_cost(prefix + code, arguments, folder) for prefix in (_WITHOUT_GROUPING, "")]
        for _ in range(rounds)
    ]
    is_met = True
    for index, unit in enumerate(("s of CPU time", "MB")):
        before, after = (min(pair[side][index] for pair in runs) for side in (0, 1))
        print(f"{name}: {before:.1f} to {after:.1f} {unit}, {after / before - 1:+.1%}", flush=True)
        is_met &= after / before - 1 <= _COST_GOAL
    return is_met


def _time_keys(folder: Path, run_id: str, targets: int) -> bool:
    terminal = Pty([*PYTHON, "replay", run_id], folder, (80, 24))
    try:
        terminal.sees(f"Answers ({targets})")
        steps = min(targets - 1, 30)
        keys = [*[_DOWN] * steps, "U", *[_UP, " "] * steps]
        seconds = [time_until(terminal, key) for key in keys]
    finally:
        terminal.process.terminate()
        terminal.wait()
        terminal.close()
    p95 = statistics.quantiles(seconds, n=20, method="inclusive")[-1]
    median, most = statistics.median(seconds), max(seconds)
    print(
        f"a key: median {median * 1000:.0f} ms, p95 {p95 * 1000:.0f} ms, most {most * 1000:.0f} ms"
    )
    return p95 <= _KEY_GOAL_S


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--targets", type=int, default=200)
    parser.add_argument("--kilobytes", type=int, default=1000, help="of each target")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        hosts = ", ".join(f"{{name: k{n:03}, transport: local}}" for n in range(args.targets))
        config = f"inventory: {{hosts: [{hosts}]}}\nsettings: {{keep_runs: 1}}\n"
        (folder / "preflight.yml").write_text(config)
        script = f"head -c {args.kilobytes * 750} /dev/urandom | base64 -w {_LINE_BYTES}"
        command = ["exec", "-q", "-t", "all", "--", script]  # printing would dwarf the grouping
        results = [_compare("exec", _EXEC, command, folder, args.rounds)]
        run = max((folder / ".preflight" / "runs").glob("*/events.ndjson")).parent
        results.append(_compare("console", _READ_IN_CONSOLE, [str(run)], Path.cwd(), args.rounds))
        results.append(_time_keys(folder, run.name, args.targets))
    return 0 if all(results) else GOAL_MISSED


if __name__ == "__main__":
    sys.exit(main())
