"""Compare a rollout that has nothing to change with a ``check`` plus a ``health``.

One OpenSSH server plays all targets. The health check is cheap, so that it cannot hide the cost of
the first check. The exit code is 1 if the goal is missed. It needs root, for the server's accounts.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core")]

from tests.support.bench_run import measure  # noqa: E402  # the path comes first
from tests.support.preloaded import HEADLESS  # noqa: E402
from tests.support.sshd import Sshd, accounts_skip_reason, sshd  # noqa: E402

_MAX_RATIO = 1.3
_COMMANDS = ("check site.yml", "health site.yml", "apply site.yml --waves 1,25%,rest --soak 5s")


def write_project(folder: Path, server: Sshd, count: int, tasks: int) -> None:
    login = {"address": "127.0.0.1", "port": server.port, "username": "plain"}
    login |= {"private_key": str(server.key_file), "ssh_config": False}
    hosts = [{"name": f"pc-{number}", **login} for number in range(count)]
    steps = [{"name": f"File {n}", "file": {"dest": f"f{n}", "content": "x"}} for n in range(tasks)]
    playbook = {"tasks": steps, "health": [{"shell": {"cmd": "true"}}]}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (folder / "site.yml").write_text(json.dumps(playbook))


def seconds(command: str, folder: Path) -> float:
    cost = measure(command, [str(HEADLESS), *command.split()], folder, {})
    if cost is None:
        sys.exit(f"{command} failed")
    return cost.wall


def main() -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--targets", type=int, default=50)
    parser.add_argument("--tasks", type=int, default=20)
    parser.add_argument("--runs", type=int, default=3)
    args = parser.parse_args()
    if accounts_skip_reason():
        sys.exit(accounts_skip_reason())
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
    with sshd("MaxStartups 500:30:1000") as server, tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_project(folder, server, args.targets, args.tasks)
        seconds("apply site.yml -t pc-0", folder)  # all targets share these files
        runs = [[seconds(command, folder) for command in _COMMANDS] for _ in range(args.runs)]
    check, health, rollout = map(statistics.median, zip(*runs, strict=True))
    ratio = rollout / (check + health)
    print(f"{args.targets} targets x {args.tasks} tasks, median of {args.runs}")
    print(f"  check {check:.2f} s, health {health:.2f} s, rollout {rollout:.2f} s")
    print(f"  rollout / (check + health): {ratio:.2f} (goal: {_MAX_RATIO})")
    return int(ratio > _MAX_RATIO)


if __name__ == "__main__":
    sys.exit(main())
