"""Measure loops of ``file_line`` items on one file, each next to a control. The goals:

- An unchanged loop on a file of 5 MB, over SSH, downloads the file once, like a single item, and
  stays under 200 MB of memory.
- A check or a first apply of ten times as many items takes at most 12 times the CPU time after
  start-up, and at most ten times the memory.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
from contextlib import closing
from pathlib import Path

from tests.bench.sync import MB, Bench
from tests.support.bench_run import GOAL_MISSED, Cost, DelayedLink, measure
from tests.support.sshd import sshd, sshd_skip_reason

LINE = "0.0.0.0 ads{}.tracker.example.com"


def loop(path: Path, items: int) -> dict:
    params = {"path": str(path), "line": LINE.format("{{ item }}")}
    return {"for_each": list(range(items)), "file_line": params}


def show(job: str, cost: Cost, more: str = "") -> None:
    memory = cost.peak * 2**20 / MB
    print(f"{job:<28} {cost.wall:5.1f} s, {cost.cpu:5.1f} s of CPU, {memory:4.0f} MB{more}")


def unchanged(folder: Path, items: int) -> bool:
    hosts = folder / "large"
    hosts.write_text("".join(LINE.format(number) + "\n" for number in range(135_000)))
    results = []
    with sshd() as server:
        for count in (1, items):
            with closing(DelayedLink(server.port, 0)) as link:
                cost = Bench(server, folder, 1).apply(loop(hosts, count), link.port)
                received = link.proxy.received_bytes
            show(f"unchanged, {count} items", cost, f", {received / MB:.1f} MB received")
            results.append((cost, received))
    (_, for_one), (cost, for_all) = results
    return for_all < 1.5 * for_one and cost.peak * 2**20 < 200 * MB


def adding(folder: Path, command: str, items: int) -> bool:
    inventory = {"hosts": [{"name": "here", "transport": "local"}]}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": inventory}))
    costs = []
    for count in (1, items // 10, items):
        hosts = folder / "small"
        hosts.write_text("127.0.0.1 localhost\n")
        (folder / "site.yml").write_text(json.dumps({"tasks": [loop(hosts, count)]}))
        argv = [sys.executable, "-m", "preflight_tui", "--no-ui", command, "site.yml"]
        costs.append(measure(command, argv, folder, {}) or sys.exit(1))
        show(f"{command}, {count} new lines", costs[-1])
    start_up, few, many = costs
    ratio = (many.cpu - start_up.cpu) / max(few.cpu - start_up.cpu, 0.01)
    print(f"{command}: {ratio:.1f} times the CPU time after start-up")
    return ratio <= 12 and many.peak <= 10 * few.peak


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--unchanged", type=int, default=200)
    parser.add_argument("--checked", type=int, default=2000)
    parser.add_argument("--applied", type=int, default=2000)
    args = parser.parse_args()
    if reason := sshd_skip_reason():
        sys.exit(reason)
    with tempfile.TemporaryDirectory() as name:
        os.chmod(name, 0o777)  # the server uses another account
        goals = [
            unchanged(Path(name), args.unchanged),
            adding(Path(name), "check", args.checked),
            adding(Path(name), "apply", args.applied),
        ]
    return 0 if all(goals) else GOAL_MISSED


if __name__ == "__main__":
    raise SystemExit(main())
