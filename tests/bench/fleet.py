"""Compare a first and a second apply on many targets with Preflight 1.0, pyinfra and others.

One OpenSSH server on loopback plays all targets, and shares the controller's cores. Peers are found
on ``PATH`` and in ``PREFLIGHT_BENCH_BIN``; Preflight 1.0 must be named ``preflight-go``. Build it
with ``go build -o preflight-go .`` in commit dfa657e of github.com/bluecadet/preflight. ``Job``
describes the workloads. Each tool runs once first to compile its bytecode. Processes and CPU time
of the targets are counted only as root. The goals are for 50 targets on an idle machine.

CPU time and memory are those of all the controller's processes. Memory is the sum of their RSS, so
pages that workers share count several times. ``busiest`` is the CPU time of the busiest process:
with more cores, a single-threaded process still takes at least that long.

``--many`` measures only this project, on 250 and 1,000 targets, and ``--idle`` its memory per
connection and the delay of output.
"""

from __future__ import annotations

import argparse
import json
import os
import platform
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Generator, Sequence
from contextlib import closing, contextmanager
from dataclasses import astuple
from datetime import datetime
from itertools import product
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core")]

from tests.support.bench_peers import (  # noqa: E402  # after the path
    WORKLOADS,
    Job,
    Peer,
    other_version,
    peers,
    with_processes,
)
from tests.support.bench_run import LIMIT_S, Cost, DelayedLink, Usage, run  # noqa: E402
from tests.support.sshd import ACCOUNTS, Sshd, sshd, sshd_skip_reason  # noqa: E402

# The speed-up to reach over each peer on 50 targets, by workload, round trip in ms and apply.
_GOALS = {
    ("mixed", 0, "first"): {"Preflight 1.0": 1.0},
    ("mixed", 50, "first"): {"Preflight 1.0": 1.3, "pyinfra": 2.5},
    ("mixed", 50, "second"): {"Preflight 1.0": 2.5, "pyinfra": 4.0},
    ("exhibit", 2, "first"): {"Preflight 1.0": 1.0},
    ("exhibit", 50, "first"): {"Preflight 1.0": 1.2},
    ("pictures", 50, "first"): {"Preflight 1.0": 1.2},
    ("pictures", 50, "second"): {"Preflight 1.0": 1.5},
    ("folders", 0, "second"): {
        "ansible": 50.0,
        "ansible+mitogen": 12.0,
        "pyinfra": 3.0,
        "plain asyncssh": 0.5,
    },
    ("folders", 50, "second"): {"pyinfra": 4.0, "plain asyncssh": 0.67},
}

_IDLE = """
import asyncio, os, sys
from preflight.project.inventory.hosts import Host
from preflight.targets.ssh.target import SshTarget
def rss():
    return int(open("/proc/self/statm").read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1024
async def main(port, account, key, known, count):
    async def more(number):
        for _ in range(number):
            host = Host(name="x", address="127.0.0.1", port=port, username=account, private_key=key,
                        known_hosts_file=known, ssh_config=False)
            await SshTarget(host).__aenter__()
    await more(10)
    before = rss()
    await more(count)
    print((rss() - before) / count, flush=True)
    os._exit(0)
asyncio.run(main(int(sys.argv[1]), *sys.argv[2:5], int(sys.argv[5])))
"""

_TALK = "$|=1; for (1..50) { print time, qq(\\n); sleep 0.1 }"


class Result(NamedTuple):
    """The cost of one run, and a description of its load on each target."""

    cost: Cost
    per_target: str


@contextmanager
def new_job(server: Sshd, port: int, count: int, workload: str) -> Generator[Job]:
    """Yield a job whose targets have none of its files, and can store their tracking files."""
    tracking_files = server.folder / "state"
    shutil.rmtree(tracking_files, ignore_errors=True)
    tracking_files.mkdir()
    shutil.chown(tracking_files, ACCOUNTS[server.me] if server.isolated else os.getuid())
    with tempfile.TemporaryDirectory() as root, tempfile.TemporaryDirectory() as folder:
        os.chmod(root, 0o777)  # the server uses another account
        yield Job(server, port, count, workload, Path(root), Path(folder))


def apply(tool: Peer, job: Job, line: DelayedLink | None) -> Result | None:
    """Run a job once, or return ``None`` if it fails."""
    before = Usage.of(job.server) if job.server.isolated else None
    turns, sent = (line.proxy.turns, line.proxy.sent_bytes) if line else (0, 0)
    if (cost := run(tool, job)) is None:
        return None
    text = ""
    if before is not None:
        used = Usage.of(job.server).since(before)
        text += f"  {used.processes / job.count:4.0f} processes"
        text += f"  {used.cpu / job.count * 1000:4.0f} ms CPU"
    if line is not None:
        text += f"  {(line.proxy.sent_bytes - sent) / job.count / 1000:4.0f} kB"
        if job.count == 1:  # the proxy cannot tell connections apart
            text += f"  {line.proxy.turns - turns:3} round trips"
    return Result(cost, text and f"  | a target:{text}")


def compare(
    server: Sshd,
    tools: list[Peer],
    workload: str,
    count: int,
    delay_ms: int,
    rounds: int,
    phases: Sequence[str],
) -> None:
    """Print each tool's medians for the applies in ``phases``."""
    results: dict[str, dict[str, list[Result]]] = {phase: {} for phase in phases}
    with closing(DelayedLink(server.port, delay_ms)) as link:
        line = link if delay_ms else None
        for tool in [tool for tool in tools if workload in tool.workloads] * rounds:
            with new_job(server, line.port if line else server.port, count, workload) as job:
                for by_tool in results.values():
                    if result := apply(tool, job, line):
                        by_tool.setdefault(tool.name, []).append(result)
    for phase, by_tool in results.items():
        print(f"\n{workload}, {phase} apply, {count} targets, {delay_ms} ms")
        goals = _GOALS.get((workload, delay_ms, phase), {}) if count == 50 else {}
        ours: Cost | None = None
        for name, runs in by_tool.items():
            _, text = sorted(runs, key=lambda result: result.cost.wall)[len(runs) // 2]
            figures = zip(*(astuple(result.cost) for result in runs), strict=True)
            cost = Cost(*map(statistics.median, figures))
            if name == "preflight-tui":
                ours = cost
            elif ours is not None:
                text += f"  | ours is {cost.wall / ours.wall:.2f} times as fast"
                text += f" (goal: {goals[name]:g})" if name in goals else ""
            show(name, cost, text)


def show(name: str, cost: Cost, more: str = "") -> None:
    costs = f"{cost.wall:6.2f} s  CPU {cost.cpu:6.2f} s  busiest {cost.busiest:6.2f} s"
    print(f"  {name:<15} {costs}  {cost.peak:4.0f} MiB{more}", flush=True)


def many(server: Sshd, counts: list[int]) -> None:
    """Print how time and memory grow with the number of targets, in one process and in two."""
    for processes in (1, 2):
        print(f"\n20 folders, --processes {processes}")
        tool = with_processes(processes)
        costs: dict[int, Cost] = {}
        for count in counts:
            with new_job(server, server.port, count, "folders") as job:
                for path in job.paths:
                    Path(path).mkdir()
                cost = run(tool, job)
            if cost is None:
                return
            costs[count] = cost
            show(f"{count} targets", cost)
        few, most = min(counts), max(counts)
        time = costs[most].wall / costs[few].wall / (most / few)
        memory = (costs[most].peak - costs[few].peak) * 1024 / max(1, most - few)
        print(f"  time grows {time:.2f} times as fast as the number of targets (goal: 1)")
        print(f"  memory grows by {memory:.0f} KiB a target (goal: 60)")


def idle(server: Sshd) -> None:
    """Print the memory of an idle target."""
    with tempfile.TemporaryDirectory() as folder:
        shared = [str(server.port), server.me, str(server.key_file), f"{folder}/known_hosts", "150"]
        result = subprocess.run(
            [sys.executable, "-c", _IDLE, *shared],
            env=os.environ | {"PYTHONPATH": str(ROOT / "core")},
            capture_output=True,
            text=True,
            check=True,
            timeout=LIMIT_S,
        )
    print(f"an idle target                   {float(result.stdout):.0f} KiB (goal: 80)")


def lines(server: Sshd) -> None:
    """Print the delay between a target printing a line and the engine recording it."""
    tool = peers()[0]
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        command = tool.command(Job(server, server.port, 50, "folders", folder, folder))
        talk = {"cmd": "perl", "args": ["-MTime::HiRes=time,sleep", "-e", _TALK]}
        tasks = [
            {"name": "connect", "shell": {"cmd": "true"}},
            {"name": "talk", "barrier": True, "shell": talk},
        ]
        (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))
        env = os.environ | {"HOME": name, "PYTHONPATH": f"{ROOT}:{ROOT / 'core'}"}
        subprocess.run(command, cwd=folder, env=env, stdout=subprocess.DEVNULL, check=True)
        (record,) = folder.glob(".preflight/runs/*/events.ndjson")
        events = [json.loads(line) for line in record.read_bytes().splitlines()]
    texts = [
        (float(line["text"]), datetime.fromisoformat(event["ts"]).timestamp())
        for event in events
        if event["type"] == "task_output"
        for line in event["lines"]
    ]
    # skip the start of 50 programs on the same cores
    begin = min(printed for printed, _ in texts) + 1
    delays = sorted(recorded - printed for printed, recorded in texts if printed > begin)
    p99 = delays[int(len(delays) * 0.99)] * 1000
    print(
        f"a line, 50 targets x 10 a second median {statistics.median(delays) * 1000:.1f} ms, "
        f"p99 {p99:.1f} ms (goal: 50), n={len(delays)}"
    )


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=WORKLOADS[:3])
    parser.add_argument("--targets", type=int, nargs="+", default=[1, 50])
    parser.add_argument("--rounds", type=int, default=3, help="repetitions of each run")
    parser.add_argument("--idle", action="store_true")
    parser.add_argument("--delays", type=int, nargs="+", default=[0, 50])
    parser.add_argument("--only", nargs="+", default=[], help="names of tools")
    parser.add_argument("--many", type=int, nargs="*", help="numbers of targets, and nothing else")
    parser.add_argument("--processes", type=int, nargs="+", default=[], help="also run with these")
    parser.add_argument("--beside", type=Path, help="also run the version in this source folder")
    parser.add_argument("--first-only", action="store_true", help="omit the second apply")
    args = parser.parse_args()
    if sshd_skip_reason():
        sys.exit(sshd_skip_reason())
    print(f"{platform.machine()}, {os.cpu_count()} cores, Python {platform.python_version()}")
    print(f"load {os.getloadavg()[0]:.1f}")
    tools = [tool for tool in peers() if not args.only or tool.name in args.only]
    tools = [tool for tool in tools if set(tool.workloads) & set(args.workloads)]
    tools += map(with_processes, args.processes)
    tools += [other_version(args.beside)] if args.beside else []
    phases = ["first"] if args.first_only else ["first", "second"]
    # A thousand targets on a busy machine must not become a thousand processes at once.
    crowd = ["MaxStartups 500:30:1000"] if args.many is None else []
    with sshd(*crowd) as server, tempfile.TemporaryDirectory() as byte_code:
        os.environ["PYTHONPYCACHEPREFIX"] = byte_code
        for tool in tools if args.many is None else tools[:1]:  # compile the bytecode
            with new_job(server, server.port, 1, tool.workloads[0]) as job:
                run(tool, job)
        with new_job(server, server.port, 2, "folders") as job:  # and that of the workers
            run(with_processes(2), job)
        if args.many is not None:
            many(server, args.many or [250, 1000])
        elif args.idle:
            idle(server)
            lines(server)
        else:
            for workload, count, delay_ms in product(args.workloads, args.targets, args.delays):
                compare(server, tools, workload, count, delay_ms, args.rounds, phases)


if __name__ == "__main__":
    main()
