"""Compare two installed versions on a first and a second apply of 20 small tasks of many kinds.

Run ``python -m tests.bench.small_tasks OLD NEW`` as root, which it takes to count the targets'
processes. ``OLD`` and ``NEW`` are the ``preflight`` commands of two installed packages, and the
goals are for 0.17.0 as ``OLD``. One OpenSSH server, 2 ms away, plays all targets. After one run
each that warms the caches, the versions take turns at going first. The figures are medians, and
the CPU time is that of all the controller's processes.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import time
from contextlib import closing
from pathlib import Path

from tests.bench.fleet import new_job
from tests.support.bench_peers import write_project
from tests.support.bench_run import GOAL_MISSED, DelayedLink, Usage, measure
from tests.support.sshd import Sshd, accounts_skip_reason, sshd

CPU, PROCESSES, TIME = "the controller's CPU seconds", "processes on each target", "seconds"
GOALS = {("first", CPU): 0.7, ("first", PROCESSES): 0.75, ("second", TIME): 1.0}
_DELAY_MS = 2
_SETTLED_S = 5.0  # preflight takes more care with sources that were saved more recently
_SOURCES = {
    "player.j2": "name = {{ target.name }}\n" + "volume = 40\n" * 30,
    "page.j2": "<title>{{ target.name }}</title>\n" + "<p>Opening hours</p>\n" * 50,
    "style.css": "body { margin: 0 }\n" * 80,
    "start.sh": "#!/bin/sh\nexec player\n",
}


def tasks(root: str) -> list[dict[str, object]]:
    """Return the tasks that set up a player below ``root``."""

    def once(path: str) -> dict[str, object]:
        return {"shell": {"cmd": "touch", "args": [path], "creates": path}}

    conf, site = f"{root}/etc/player.conf", f"{root}/site"
    return [
        {"directory": {"path": root}},
        {"directory": {"path": f"{root}/etc", "mode": "0750"}},
        {"file": {"dest": conf, "content_template": "player.j2", "mode": "0640"}},
        {"file": {"dest": f"{root}/etc/rooms", "content": "hall\n"}},
        {"file": {"dest": f"{root}/start.sh", "src": "start.sh", "mode": "0755"}},
        once(f"{root}/installed"),
        {"file_line": {"path": f"{root}/etc/options", "line": "sound=on"}},
        {"file_line": {"path": f"{root}/etc/options", "line": "cursor=off"}},
        {"directory": {"path": site}},
        {"file": {"dest": f"{site}/index.html", "content_template": "page.j2"}},
        {"file": {"dest": f"{site}/closed.html", "content_template": "page.j2"}},
        {"file": {"dest": f"{site}/style.css", "src": "style.css"}},
        {"symlink": {"path": f"{root}/current", "to": site}},
        once(f"{site}/indexed"),
        {"directory": {"path": f"{root}/cache", "mode": "0700"}},
        {"file": {"dest": f"{root}/cache/README", "content": "Safe to delete.\n"}},
        {"file": {"dest": f"{root}/etc/old.conf", "ensure": "absent"}},
        {"file_line": {"path": f"{root}/etc/hosts", "line": "127.0.0.1 films"}},
        {"file": {"dest": f"{root}/version", "content": "{{ target.name }} 1\n"}},
        once(f"{root}/cache/filled"),
    ]


def applies(program: Path, server: Sshd, port: int, targets: int) -> dict[tuple[str, str], float]:
    """Apply the playbook twice to new targets, and return the figures of each apply."""
    figures: dict[tuple[str, str], float] = {}
    command = [str(program.absolute()), "apply", "site.yml", "--concurrency", "50"]
    with new_job(server, port, targets, "") as job:
        write_project(job, tasks(f"{job.root}/{{{{ target.name }}}}"), ssh_config=False)
        for name, text in _SOURCES.items():
            (job.folder / name).write_text(text)
        time.sleep(_SETTLED_S if targets > 2 else 0)
        for phase in ("first", "second"):
            before = Usage.of(server)
            if (cost := measure(str(program), command, job.folder, {"PYTHONPATH": ""})) is None:
                sys.exit(1)
            figures[phase, CPU] = cost.cpu
            figures[phase, PROCESSES] = Usage.of(server).since(before).processes / targets
            figures[phase, TIME] = cost.wall
    return figures


def main() -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    parser.add_argument("--targets", type=int, default=50)
    parser.add_argument("--rounds", type=int, default=5, help="runs of each version")
    args = parser.parse_args()
    if reason := accounts_skip_reason():
        sys.exit(reason)
    print(f"{args.targets} targets, {os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
    old_runs: list[dict[tuple[str, str], float]] = []
    new_runs: list[dict[tuple[str, str], float]] = []
    versions = [(args.old, old_runs), (args.new, new_runs)]
    with (
        sshd("MaxStartups 500:30:1000") as server,
        closing(DelayedLink(server.port, _DELAY_MS)) as line,
    ):
        for program, _ in versions:
            applies(program, server, line.port, 1)
        for _ in range(args.rounds):
            for program, runs in versions:
                runs.append(applies(program, server, line.port, args.targets))
            versions.reverse()
    is_missed = False
    for key in old_runs[0]:
        old, new = (statistics.median(run[key] for run in runs) for runs in (old_runs, new_runs))
        text = f"{key[0]:<6} {key[1]:<29} old {old:6.2f}  new {new:6.2f}  {new / old:.3f}"
        print(f"{text} (goal: {GOALS[key]})" if key in GOALS else text)
        is_missed |= key in GOALS and new / old > GOALS[key]
    return GOAL_MISSED if is_missed else 0


if __name__ == "__main__":
    sys.exit(main())
