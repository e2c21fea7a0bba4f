"""Compare ``fetch`` of a folder of small files with ``rsync -a``, over OpenSSH.

Each file has up to 2 kB of log lines. The tools take turns, and each begins without a copy. The
figures are those of the round with the median time. Counting the target's processes needs root.
"""

from __future__ import annotations

import argparse
import shutil
import subprocess
import sys
import tempfile
from contextlib import closing
from pathlib import Path

from tests.bench.handlers import PREFLIGHT, Counts, count, write_inventory
from tests.support.bench_run import GOAL_MISSED, DelayedLink
from tests.support.sshd import Sshd, accounts_skip_reason, sshd

GOAL = 2


def write_logs(logs: Path, file_count: int) -> None:
    for number in range(file_count):
        path = logs / f"day{number // 100}" / f"{number}.log"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(f"visitor {number} pressed {key}\n" for key in range(number % 80)))


def compare(server: Sshd, folder: Path, delay_ms: int) -> tuple[Counts, Counts]:
    """Copy ``logs`` in the folder with each tool, and return our cost and rsync's."""
    logs = folder / "logs"
    for name in ("fetched", "rsync"):
        shutil.rmtree(folder / name, ignore_errors=True)
    with closing(DelayedLink(server.port, delay_ms)) as line:
        write_inventory(folder, server, line)
        ours = count([*PREFLIGHT, "fetch", "-t", "pc", str(logs)], folder, server, line)
        options = "-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR"
        shell = f"ssh -F none -i {server.key_file} -p {line.port} {options}"
        command = ["rsync", "-a", "-e", shell, f"{server.me}@{server.address}:{logs}/", "rsync"]
        rsync = count(command, folder, server, line)
    subprocess.run(["diff", "-rq", folder / "rsync", f"{folder}/fetched/pc{logs}"], check=True)
    return ours, rsync


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=2000)
    parser.add_argument("--delay", type=int, default=50, help="the round trip in ms")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if reason := accounts_skip_reason() or (
        "" if shutil.which("rsync") else "apt-get install rsync"
    ):
        sys.exit(reason)
    with sshd() as server, tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o777)  # the server uses another account
        write_logs(folder / "logs", args.files)
        rounds = [compare(server, folder, args.delay) for _ in range(args.rounds)]
    ours, rsync = (
        sorted(costs, key=lambda cost: cost.wall_s)[args.rounds // 2]
        for costs in zip(*rounds, strict=True)
    )
    time, trips = ours.wall_s / rsync.wall_s, ours.trips / rsync.trips
    print(f"preflight {ours}\nrsync     {rsync}")
    print(f"{time:.2f} times the time, and {trips:.2f} times the round trips (goal: {GOAL})")
    sys.exit(GOAL_MISSED if max(time, trips) > GOAL else 0)


if __name__ == "__main__":
    main()
