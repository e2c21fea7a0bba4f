"""Compare the time of a check of one local task with 0.14.0's. Most of it is the start.

Run ``python -m tests.bench.start [ROUNDS]``. The two take turns, each in a new project.
"""

from __future__ import annotations

import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.support.bench_run import GOAL_MISSED, ROOT
from tests.support.releases import Release

RELEASE = "0.14.0"
GOAL = 0.8
PLAYBOOK = "tasks: [{name: Greeting, file: {dest: greeting.txt, content: hello}}]\n"
MAIN = "from preflight_tui.__main__ import main_headless; main_headless()"


def check(python_path: str, scratch: Path) -> tuple[float, float]:
    """Return the wall time and the CPU time of one check, in seconds."""
    project = Path(tempfile.mkdtemp(dir=scratch))
    (project / "preflight.yml").write_text("{}")
    (project / "site.yml").write_text(PLAYBOOK)
    env = {
        "PATH": os.environ["PATH"],
        "HOME": str(project),
        "PYTHONPATH": python_path,
        "PYTHONPYCACHEPREFIX": str(scratch / "bytecode"),  # even for a read-only library
    }
    command = [sys.executable, "-c", MAIN, "check", "site.yml"]
    begin = time.perf_counter()
    process = subprocess.Popen(
        command, cwd=project, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL
    )
    _, status, used = os.wait4(process.pid, 0)
    wall = time.perf_counter() - begin
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise SystemExit(f"the check failed with {process.returncode}")
    return wall, used.ru_utime + used.ru_stime


def main() -> int:
    """Print the medians, and return whether the wall time misses the goal as an exit code."""
    rounds = int(sys.argv[1]) if sys.argv[1:] else 31
    with tempfile.TemporaryDirectory() as folder:
        scratch = Path(folder)
        (scratch / RELEASE).mkdir()
        today = os.pathsep.join(str(ROOT / root) for root in ("", "core", "plugins"))
        paths = Release(RELEASE, scratch / RELEASE).path, today
        for path in paths:  # compiles the bytecode
            check(path, scratch)
        pairs = [[check(path, scratch) for path in paths] for _ in range(rounds)]
    shares: list[float] = []
    for index, name in enumerate(("wall time", "CPU time")):
        old, new = (statistics.median(pair[side][index] for pair in pairs) for side in (0, 1))
        shares.append(new / old)
        print(f"{name}: {RELEASE} {old * 1000:.0f} ms, today {new * 1000:.0f} ms: {new / old:.2f}")
    return GOAL_MISSED if shares[0] > GOAL else 0


if __name__ == "__main__":
    sys.exit(main())
