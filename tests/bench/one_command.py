"""Compare ``exec --read-only -- true`` on many SSH machines with pyinfra's ``exec``.

Run ``python -m tests.bench.one_command PREFLIGHT``, with the command of an installed package.
pyinfra is found as in ``fleet.py``. One OpenSSH server plays all targets. Both tools use their
default concurrency, and have met each target once before. They take turns at going first, and the
figures are medians. The goal is to be at least as fast as pyinfra.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
from contextlib import closing
from dataclasses import astuple
from pathlib import Path

from tests.bench.fleet import new_job, show
from tests.support.bench_peers import Job, find_program, write_project, write_pyinfra_inventory
from tests.support.bench_run import GOAL_MISSED, Cost, DelayedLink, measure
from tests.support.sshd import sshd, sshd_skip_reason


def medians(commands: dict[str, list[str]], job: Job, rounds: int) -> dict[str, Cost]:
    """Return the cost of each command, without that of its first run."""
    costs: dict[str, list[Cost]] = {name: [] for name in commands}
    order = list(commands)
    for _ in range(1 + rounds):
        for name in order:
            if (cost := measure(name, commands[name], job.folder, {"PYTHONPATH": ""})) is None:
                sys.exit(1)
            costs[name].append(cost)
        order.reverse()
    return {
        name: Cost(*map(statistics.median, zip(*map(astuple, runs[1:]), strict=True)))
        for name, runs in costs.items()
    }


def main() -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("preflight", type=Path)
    parser.add_argument("--targets", type=int, default=100)
    parser.add_argument("--delays", type=int, nargs="+", default=[2, 50])
    parser.add_argument("--rounds", type=int, default=5, help="runs of each tool")
    args = parser.parse_args()
    if reason := sshd_skip_reason():
        sys.exit(reason)
    print(f"{args.targets} targets, {os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
    question = ["exec", "--read-only", "-t", "all", "--", "true"]
    commands = {"preflight": [str(args.preflight.absolute()), *question]}
    if pyinfra := find_program("pyinfra"):
        commands["pyinfra"] = [pyinfra, "-y", "inventory.py", "exec", "--", "true"]
    else:
        print("pyinfra is not installed, so nothing is compared")
    is_missed = False
    with sshd("MaxStartups 500:30:1000") as server:
        for delay_ms in args.delays:
            with (
                closing(DelayedLink(server.port, delay_ms)) as line,
                new_job(server, line.port, args.targets, "") as job,
            ):
                write_project(job, [], ssh_config=False)
                write_pyinfra_inventory(job)
                costs = medians(commands, job, args.rounds)
            print(f"{delay_ms} ms")
            for name, cost in costs.items():
                show(name, cost)
            if pyinfra:
                speed = costs["pyinfra"].wall / costs["preflight"].wall
                print(f"  preflight is {speed:.2f} times as fast (goal: 1)")
                is_missed |= speed < 1
    return GOAL_MISSED if is_missed else 0


if __name__ == "__main__":
    sys.exit(main())
