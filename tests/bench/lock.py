"""Measure how long an apply still needs after a colleague's apply has released the machines' locks.

Run ``python -m tests.bench.lock``. One OpenSSH server plays all targets. The colleague's apply runs
a slow command, and ours changes one file. The same change without a colleague is the comparison.
"""

from __future__ import annotations

import argparse
import shutil
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.bench.fleet import new_job
from tests.support.bench_peers import Job, write_project
from tests.support.bench_run import DelayedLink, measure
from tests.support.sshd import sshd, sshd_skip_reason

APPLY = [sys.executable, "-m", "preflight_tui", "--no-ui", "apply", "--concurrency", "100"]


def apply(playbook: str, folder: Path, *flags: str) -> float:
    """Return the time at which the apply has ended."""
    env = {"XDG_STATE_HOME": str(folder / "state")}
    if measure(playbook, [*APPLY, playbook, *flags], folder, env) is None:
        sys.exit(1)
    return time.monotonic()


def alone_and_after_wait(job: Job, colleague: Path, hold_s: float) -> tuple[float, float]:
    """Return the seconds of our apply alone, and those that it needs after the colleague's end."""
    began = time.monotonic()
    alone = apply("site.yml", job.folder, "-e", f"text=alone-{began}") - began
    with ThreadPoolExecutor() as pool:
        holder = pool.submit(apply, "slow.yml", colleague, "-e", f"seconds={hold_s}")
        while len(marks := list(job.root.glob("*.held"))) < job.count and not holder.done():
            time.sleep(0.1)
        ended = apply("site.yml", job.folder, "-e", f"text=waiting-{began}")
    for mark in marks:
        mark.unlink()
    return alone, ended - holder.result()


def write_projects(job: Job, colleague: Path) -> None:
    path = f"{job.root}/{{{{ target.name }}}}"
    hold = {"shell": {"script": f"touch {path}.held; sleep {{{{ seconds }}}}"}}
    write_project(job, [hold], ssh_config=False)
    (job.folder / "site.yml").rename(job.folder / "slow.yml")
    write_project(job, [{"file": {"dest": path, "content": "{{ text }}"}}], ssh_config=False)
    shutil.copytree(job.folder, colleague)


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--targets", type=int, nargs="+", default=[1, 100])
    parser.add_argument("--hold", type=float, default=15, help="the colleague's seconds")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if reason := sshd_skip_reason():
        sys.exit(reason)
    with sshd("MaxStartups 500:30:1000") as server, closing(DelayedLink(server.port, 50)) as line:
        for count in args.targets:
            with (
                new_job(server, line.port, count, "") as job,
                tempfile.TemporaryDirectory() as name,
            ):
                colleague = Path(name, job.folder.name)  # the folder's name is the project's
                write_projects(job, colleague)
                # Each round ends at another moment between two looks at the lock.
                holds = [args.hold + number for number in range(args.rounds)]
                runs = [alone_and_after_wait(job, colleague, hold_s) for hold_s in holds]
            alone, waiting = map(statistics.median, zip(*runs, strict=True))
            print(f"{count:4} targets: {alone:.1f} s alone, {waiting:.1f} s after the colleague")


if __name__ == "__main__":
    main()
