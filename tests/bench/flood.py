"""Compare the time of a flood of output: the run that records it, and the console that takes it in.

Run ``python -m tests.bench.flood OLD [LINES]``, where OLD is a checkout of 0.14.0. The goal is at
most 10 % more than its time, for the two together.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.support.bench_run import GOAL_MISSED, ROOT

ROUNDS = 5
GOAL = 1.1
TAKE_IN = """
import glob
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock

store = Store(EngineClock())
with open(glob.glob(".preflight/runs/*/events.ndjson")[0], "rb") as record:
    for line in record:
        store.feed(line[:-1])
assert len(store.stream) >= {lines}
"""


def seconds(checkout: Path, project: str, *args: str) -> float:
    """Time Python with the code of a checkout."""
    roots = os.pathsep.join(str(checkout / root) for root in ("", "core", "plugins"))
    env = os.environ | {"PYTHONPATH": roots}
    env.pop("PYTHONDONTWRITEBYTECODE", None)
    command, start = [sys.executable, *args], time.perf_counter()
    subprocess.run(command, cwd=project, env=env, check=True, stdout=subprocess.DEVNULL)
    return time.perf_counter() - start


def flood(checkout: Path, lines: int) -> tuple[float, float]:
    """Return the seconds of the run, and those of the console's store."""
    playbook = {"tasks": [{"name": "Flood", "shell": {"cmd": "seq", "args": [str(lines)]}}]}
    with tempfile.TemporaryDirectory() as project:
        Path(project, "preflight.yml").write_text("{}")
        Path(project, "site.yml").write_text(json.dumps(playbook))
        run_s = seconds(checkout, project, "-m", "preflight_tui", "--no-ui", "apply", "site.yml")
        return run_s, seconds(checkout, project, "-c", TAKE_IN.format(lines=lines))


def main() -> int:
    """Print the best times of each checkout. They take turns, so that load slows both."""
    checkouts = Path(sys.argv[1]).resolve(), ROOT
    lines = int(sys.argv[2]) if sys.argv[2:] else 2_000_000
    rounds = [[flood(checkout, lines) for checkout in checkouts] for _ in range(ROUNDS)]
    old, new = (list(map(min, zip(*times, strict=True))) for times in zip(*rounds, strict=True))
    rows = zip(("run", "console", "together"), [*old, sum(old)], [*new, sum(new)], strict=True)
    for name, old_s, new_s in rows:
        print(f"{name:<9} old {old_s:.2f} s, new {new_s:.2f} s: {new_s / old_s:.2f} times")
    return 0 if sum(new) <= GOAL * sum(old) else GOAL_MISSED


if __name__ == "__main__":
    sys.exit(main())
