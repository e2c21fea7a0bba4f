"""Count what one picture of 750 kB costs with ``file``, beyond an unchanged apply.

The playbook is applied once. Then it is timed unchanged, after the picture was removed from the
target, and after it was replaced there by another. Preflight 1.0 runs the same playbook; see
``fleet.py`` for how to build it. Processes are those of the target, and are counted only as root.

Replies and data overlap in an upload, so the proxy cannot count its round trips. Instead, the line
is made so slow that they dominate: each shows as a pause before the controller sends again.
"""

from __future__ import annotations

import argparse
import json
import random
import sys
import tempfile
from contextlib import closing
from itertools import pairwise
from pathlib import Path
from time import monotonic

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core")]

from tests.support.bench_peers import Job, Peer, peers  # noqa: E402  # after the path
from tests.support.bench_run import DelayedLink, Usage, measure  # noqa: E402
from tests.support.sshd import Sshd, accounts_skip_reason, sshd  # noqa: E402

_PICTURE_BYTES = 750_000
_GOAL = "(goal: 12 and 4)"


def cost(tool: Peer, job: Job, line: DelayedLink, delay_s: float) -> tuple[int, int]:
    """Apply once, and return the target's processes and the round trips."""
    command = tool.command(job)
    task = {"name": "Picture", "file": {"dest": f"{job.root}/a.jpg", "src": "a.jpg"}}
    (job.folder / "site.yml").write_text(json.dumps({"name": "Bench", "tasks": [task]}))
    sent_at: list[float] = []
    line.proxy.on_sent = lambda: sent_at.append(monotonic())
    before = Usage.of(job.server)
    if measure(tool.name, command, job.folder, tool.env) is None:
        sys.exit(1)
    pauses = (later - earlier for earlier, later in pairwise(sent_at))
    trips = sum(pause > delay_s / 2 for pause in pauses)
    return Usage.of(job.server).since(before).processes, trips


def compare(server: Sshd, tool: Peer, delay_ms: int) -> None:
    with (
        tempfile.TemporaryDirectory() as root,
        tempfile.TemporaryDirectory() as folder,
        closing(DelayedLink(server.port, delay_ms)) as line,
    ):
        Path(root).chmod(0o777)  # the server uses another account
        job, copy = (
            Job(server, line.port, 1, "folders", Path(root), Path(folder)),
            Path(root, "a.jpg"),
        )
        (job.folder / "a.jpg").write_bytes(random.Random(0).randbytes(_PICTURE_BYTES))
        cost(tool, job, line, delay_ms / 1000)
        base_processes, base_trips = cost(tool, job, line, delay_ms / 1000)
        print(f"{tool.name}\n  unchanged   {base_processes:3} processes {base_trips:3} round trips")
        for case in ("new", "replaced"):
            if case == "new":
                copy.unlink()
            else:
                copy.write_bytes(random.Random(1).randbytes(_PICTURE_BYTES - 1000))
            processes, trips = cost(tool, job, line, delay_ms / 1000)
            goal = _GOAL if tool.name == "preflight-tui" else ""
            more = f"{processes - base_processes:+3} processes {trips - base_trips:+3} round trips"
            print(f"  {case:<11} {more} {goal}", flush=True)


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--delay", type=int, default=400, help="the round trip in ms")
    delay_ms = parser.parse_args().delay
    if accounts_skip_reason():
        sys.exit(accounts_skip_reason())
    with sshd() as server:
        for tool in peers():
            if tool.name in ("preflight-tui", "Preflight 1.0"):
                compare(server, tool, delay_ms)


if __name__ == "__main__":
    main()
