"""Compare a check with a handler after each file with the same handlers at the playbook's end.

All files differ, so every handler is triggered. The target is an OpenSSH server, whose processes
are counted. That needs root.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from tests.support.bench_run import GOAL_MISSED, DelayedLink, Usage, measure
from tests.support.sshd import ACCOUNTS, Sshd, accounts_skip_reason, sshd

GOAL = 1.5
PREFLIGHT = [sys.executable, "-m", "preflight_tui", "--no-ui"]


class Counts(NamedTuple):
    """The target's processes, the longest chain of round trips, and the elapsed seconds."""

    processes: int
    trips: int
    wall_s: float

    def __str__(self) -> str:
        return f"{self.processes:5} processes {self.trips:4} round trips {self.wall_s:6.2f} s"


def write_inventory(folder: Path, server: Sshd, line: DelayedLink) -> None:
    host = {
        "name": "pc",
        "address": server.address,
        "port": line.port,
        "username": server.me,
        "private_key": str(server.key_file),
        "host_key_policy": "insecure",
        "ssh_config": False,
    }
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))


def count(command: list[str], folder: Path, server: Sshd, line: DelayedLink) -> Counts:
    """Run a command that reaches the server through ``line``."""
    before = Usage.of(server)
    line.proxy.chains.clear()
    cost = measure(command[0], command, folder, {}) or sys.exit(1)
    processes = Usage.of(server).since(before).processes
    return Counts(processes, sum(chain.at_client for chain in line.proxy.chains), cost.wall)


def layouts(server: Sshd, folder: Path, file_count: int) -> tuple[list[dict], list[dict]]:
    """Write outdated files. Return the tasks with each handler after its file, and at the end."""
    files, handlers = [], []
    for number in range(file_count):
        path = folder / f"{number}.conf"
        path.write_text("old")
        os.chown(path, ACCOUNTS[server.me], ACCOUNTS[server.me])
        name = f"File {number}"
        files.append({"name": name, "file": {"dest": str(path), "content": "new"}})
        handlers.append({"name": f"Reload {number}", "on_change": [name], "shell": {"cmd": "true"}})
    paired = [task for pair in zip(files, handlers, strict=True) for task in pair]
    return paired, files + handlers


def compare(server: Sshd, folder: Path, file_count: int, delay_ms: int) -> tuple[Counts, Counts]:
    paired, grouped = layouts(server, folder, file_count)
    with closing(DelayedLink(server.port, delay_ms)) as line:
        write_inventory(folder, server, line)

        def check(tasks: list[dict]) -> Counts:
            (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))
            return count([*PREFLIGHT, "check", "site.yml"], folder, server, line)

        return check(paired), check(grouped)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=80)
    parser.add_argument("--delay", type=int, default=50, help="the round trip in ms")
    args = parser.parse_args()
    if reason := accounts_skip_reason():
        sys.exit(reason)
    with sshd() as server, tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o777)  # the server uses another account
        paired, grouped = compare(server, Path(name), args.files, args.delay)
    ratio = paired.processes / grouped.processes
    print(f"a handler after each file {paired}\nthe handlers at the end   {grouped}")
    print(f"{ratio:.2f} times the processes (goal: {GOAL})")
    sys.exit(GOAL_MISSED if ratio > GOAL else 0)


if __name__ == "__main__":
    main()
