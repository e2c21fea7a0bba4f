"""Compare two installed versions on a first apply of three mixes of 24 tasks.

Run ``python -m tests.bench.mixes OLD NEW`` as root, which it takes to count the targets' processes.
``OLD`` and ``NEW`` are the ``preflight`` commands of two installed packages. One OpenSSH server
plays all targets. After one run each that warms the caches, the versions take turns at going first.
The figures are medians. Round trips are counted on a single target that is 50 ms away.

Each mix has images of 10 to 200 kB, settings for each machine, and commands between them. They were
written after the engine was tuned. Do not tune it on them, or they no longer stand for users' jobs.
"""

from __future__ import annotations

import argparse
import os
import random
import statistics
import sys
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from tests.bench.fleet import new_job
from tests.support.bench_peers import write_project
from tests.support.bench_run import DelayedLink, Usage, measure
from tests.support.sshd import Sshd, accounts_skip_reason, sshd

Task = dict[str, object]

ROUND_TRIPS = "round trips"
_COUNTING_DELAY_MS = 50
_SETTLED_S = 5.0  # preflight takes more care with sources that were saved more recently
_IMAGE_KB = (10, 24, 45, 70, 96, 130, 165, 200)
_TEMPLATE = "machine = {{ target.name }}\n" + "setting = a value of ordinary length\n" * 25


def _folder(path: str, **params: str) -> Task:
    return {"directory": {"path": path, **params}}


def _image(path: str, number: int) -> Task:
    return {"file": {"dest": path, "src": f"{number}.jpg"}}


def _settings(path: str, **params: str) -> Task:
    return {"file": {"dest": path, "content_template": "settings.j2", **params}}


def _text(path: str) -> Task:
    return {"file": {"dest": path, "content": "Shown on {{ target.name }}.\n"}}


def _once(path: str) -> Task:
    return {"shell": {"script": f"date >{path}", "creates": path}}


def gallery(root: str) -> list[Task]:
    """Three rooms with images and captions, each of which a command indexes once."""
    tasks = [_folder(root), _settings(f"{root}/player.conf", mode="0640")]
    for number, name in enumerate(("hall", "stairs", "attic")):
        room = f"{root}/{name}"
        tasks += [_folder(room), _image(f"{room}/left.jpg", number), _text(f"{room}/left.txt")]
        tasks += [_image(f"{room}/right.jpg", 7 - number), _text(f"{room}/right.txt")]
        tasks += [_settings(f"{room}/room.conf"), _once(f"{room}/index")]
    return [*tasks, _text(f"{root}/version")]


def signage(root: str) -> list[Task]:
    """All folders first, then slides, with commands that always run or have their own guard."""
    tasks = [_folder(f"{root}/{name}") for name in ("slides", "etc", "log")]
    for number in range(8):
        tasks.append(_image(f"{root}/slides/{number}.jpg", number))
        tasks.append(_settings(f"{root}/etc/slide-{number}.conf", mode="0644"))
        if number % 3 == 1:
            tasks.append({"shell": {"script": f"ls {root}/slides >{root}/log/playlist"}})
    ready = f"{root}/log/ready"
    guarded: Task = {"shell": {"cmd": "touch", "args": [ready], "unless": ["test", "-e", ready]}}
    return [*tasks, _text(f"{root}/etc/name"), guarded]


def releases(root: str) -> list[Task]:
    """Two apps, each in a release folder behind a link, with edited lines in a shared file."""
    tasks: list[Task] = []
    for number, name in enumerate(("quiz", "map")):
        app = f"{root}/{name}"
        tasks += [_folder(f"{app}/1.0", mode="0755"), _once(f"{app}/1.0/unpacked")]
        tasks += [_image(f"{app}/1.0/art/{n}.jpg", 2 * n + number) for n in range(4)]
        tasks.append({"symlink": {"path": f"{app}/current", "to": "1.0"}})
        tasks += [_settings(f"{app}/current/app.conf"), _settings(f"{app}/local.conf", mode="0600")]
        tasks.append({"file_line": {"path": f"{root}/apps", "line": f"{name}=on"}})
        tasks += [_text(f"{app}/about"), _once(f"{app}/registered")]
    return tasks


MIXES = (gallery, signage, releases)
Mix = Callable[[str], list[Task]]


def first_apply(
    program: Path, mix: Mix, server: Sshd, line: DelayedLink, targets: int
) -> dict[str, float]:
    """Apply a mix to new targets, and return its figures."""
    command = [str(program.absolute()), "apply", "site.yml", "--concurrency", "50"]
    with new_job(server, line.port, targets, "") as job:
        write_project(job, mix(f"{job.root}/{{{{ target.name }}}}"), ssh_config=False)
        (job.folder / "settings.j2").write_text(_TEMPLATE)
        for number, size_kb in enumerate(_IMAGE_KB):
            data = random.Random(number).randbytes(size_kb * 1000)
            (job.folder / f"{number}.jpg").write_bytes(data)
        time.sleep(_SETTLED_S if targets > 2 else 0)
        env = {"PYTHONPATH": "", "XDG_STATE_HOME": str(job.folder / "state")}
        before, turns = Usage.of(server), line.proxy.turns
        if (cost := measure(str(program), command, job.folder, env)) is None:
            sys.exit(1)
        used = Usage.of(server).since(before)
    if targets == 1:  # the proxy cannot tell connections apart
        return {ROUND_TRIPS: line.proxy.turns - turns}
    return {
        "seconds": cost.wall,
        "processes on each target": used.processes / targets,
        "the controller's CPU seconds": cost.cpu,
        "CPU seconds with the targets": cost.cpu + used.cpu,
    }


def compare(
    programs: list[Path], mix: Mix, server: Sshd, delay_ms: int, targets: int, rounds: int
) -> None:
    """Print the medians of the old and the new version."""
    old_runs: list[dict[str, float]] = []
    new_runs: list[dict[str, float]] = []
    versions = list(zip(programs, (old_runs, new_runs), strict=True))
    with closing(DelayedLink(server.port, delay_ms)) as line:
        for _ in range(rounds):
            for program, runs in versions:
                runs.append(first_apply(program, mix, server, line, targets))
            versions.reverse()
    for key in old_runs[0]:
        old, new = (statistics.median(run[key] for run in runs) for runs in (old_runs, new_runs))
        figures = f"old {old:6.2f}  new {new:6.2f}  {new / old:.3f}"
        print(f"{mix.__name__:<9} {key:<29} {figures}", flush=True)


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    parser.add_argument("--targets", type=int, default=50)
    parser.add_argument("--delay", type=int, default=2, help="of a round trip, in ms")
    parser.add_argument("--rounds", type=int, default=5, help="runs of each version")
    args = parser.parse_args()
    if reason := accounts_skip_reason():
        sys.exit(reason)
    print(f"{args.targets} targets, {os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
    programs = [args.old, args.new]
    with sshd("MaxStartups 500:30:1000") as server:
        for mix in MIXES:
            compare(programs, mix, server, _COUNTING_DELAY_MS, 1, 1)  # which also warms the caches
            compare(programs, mix, server, args.delay, args.targets, args.rounds)


if __name__ == "__main__":
    main()
