"""Compare the cost of a first apply of pictures, captions and commands with that of 0.14.0.

Run ``python -m tests.bench.first_apply`` as root, which it takes to count the targets' processes.
The job is the workload ``pictures`` of ``fleet.py``, on one OpenSSH server that is 2 ms away. The
two versions take turns, after one run each that compiles the bytecode. The figures are medians,
and the CPU time is that of all the controller's processes.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

from tests.bench.fleet import new_job
from tests.support.bench_peers import Peer, other_version, peers
from tests.support.bench_run import GOAL_MISSED, DelayedLink, Usage, measure
from tests.support.releases import Release
from tests.support.sshd import Sshd, accounts_skip_reason, sshd

OLD = "0.14.0"
CPU, PROCESSES = "the controller's CPU seconds", "processes on each target"
GOALS = {CPU: 0.78, PROCESSES: 0.9}
_DELAY_MS = 2
_SETTLED_S = 5.0  # both versions take more care with sources that were saved more recently


def first_apply(tool: Peer, server: Sshd, port: int, targets: int) -> dict[str, float]:
    with new_job(server, port, targets, "pictures") as job:
        command = tool.command(job)  # writes the sources
        time.sleep(_SETTLED_S if targets > 2 else 0)
        before = Usage.of(server)
        if (cost := measure(tool.name, command, job.folder, tool.env)) is None:
            sys.exit(1)
        return {CPU: cost.cpu, PROCESSES: Usage.of(server).since(before).processes / targets}


def main() -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--targets", type=int, default=50)
    parser.add_argument("--rounds", type=int, default=5, help="runs of each version")
    args = parser.parse_args()
    if reason := accounts_skip_reason():
        sys.exit(reason)
    print(f"{args.targets} targets, {os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
    with (
        tempfile.TemporaryDirectory() as name,
        sshd("MaxStartups 500:30:1000") as server,
        closing(DelayedLink(server.port, _DELAY_MS)) as line,
    ):
        os.environ["PYTHONPYCACHEPREFIX"] = f"{name}/bytecode"
        (release := Path(name, OLD)).mkdir()
        Release(OLD, release)
        tools = (other_version(release), peers()[0])
        for tool in tools:
            first_apply(tool, server, line.port, 1)
        rounds = [
            [first_apply(tool, server, line.port, args.targets) for tool in tools]
            for _ in range(args.rounds)
        ]
    is_missed = False
    for figure, goal in GOALS.items():
        old, new = (
            statistics.median(run[figure] for run in runs) for runs in zip(*rounds, strict=True)
        )
        print(f"{figure:<29} {OLD} {old:6.2f}  now {new:6.2f}  {new / old:.3f} (goal: {goal})")
        is_missed |= new / old > goal
    return GOAL_MISSED if is_missed else 0


if __name__ == "__main__":
    sys.exit(main())
