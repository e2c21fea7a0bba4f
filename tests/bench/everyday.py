"""Measure ten everyday jobs over SSH on loopback, at a usual size and at ten times that size.

Run ``python -m tests.bench.everyday [JOB ...]`` as root. pyinfra and rsync are found as in
``fleet.py``. pyinfra runs only the usual size, because it would need minutes for the large one.

CPU time is that of the controller and of the target, each with its child processes. ``growth`` is
the large job's CPU time divided by the usual job's, so a value over 10 means that an item costs
more in a larger job.
"""

from __future__ import annotations

import argparse
import os
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import redirect_stdout
from dataclasses import dataclass, field
from pathlib import Path

from tests.support.bench_peers import Job as Site
from tests.support.bench_peers import find_program, write_project, write_pyinfra_inventory
from tests.support.bench_run import Usage, measure
from tests.support.sshd import ACCOUNTS, Sshd, accounts_skip_reason, sshd

OLD_TIME = 1_700_000_000


@dataclass(frozen=True)
class Work:
    """Our tasks and command, and the same job as pyinfra's operations or as rsync's options."""

    tasks: list[dict[str, object]]
    pyinfra: str = ""
    rsync: list[str] = field(default_factory=list[str])
    command: str = "apply"


def write_files(folder: Path, count: int, text: str, *, each: int = 100) -> None:
    """Write numbered files, with ``each`` of them in a subfolder."""
    for number in range(count):
        path = folder / str(number // each) / f"{number}.txt"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{text} {number}\n")
        os.utime(path, (OLD_TIME, OLD_TIME + len(text)))


def loop(count: int, **task: object) -> list[dict[str, object]]:
    return [{**task, "for_each": list(range(count))}]


# Each job prepares the controller's folder and the target's folder, and returns what to run.


def commands(here: Path, there: Path, count: int) -> Work:
    marker = f"{there}/{{{{ item }}}}"
    return Work(
        loop(count, shell={"cmd": "touch", "args": [marker], "creates": marker}),
        "server.shell(commands=f'test -e {there}/{n} || touch {there}/{n}')",
    )


def lines(here: Path, there: Path, count: int) -> Work:
    (there / "hosts").write_text("127.0.0.1 localhost\n")
    return Work(
        loop(count, file_line={"path": f"{there}/hosts", "line": "127.0.0.1 pc-{{ item }}"}),
        "files.line(path=f'{there}/hosts', line=f'127.0.0.1 pc-{n}')",
    )


def tasks(here: Path, there: Path, count: int) -> Work:
    written: list[dict[str, object]] = []
    for folder in (f"{there}/{number}" for number in range(0, count, 4)):
        written += [
            {"directory": {"path": folder}},
            {"file": {"dest": f"{folder}/conf", "content": "on"}},
            {"symlink": {"path": f"{folder}/link", "to": f"{folder}/conf"}},
            {"shell": {"cmd": "touch", "args": [f"{folder}/done"], "creates": f"{folder}/done"}},
        ]
    return Work(
        written,
        "if n % 4 == 0: d = f'{there}/{n}'; files.directory(path=d); "
        "files.put(src=StringIO('on'), dest=f'{d}/conf'); "
        "files.link(path=f'{d}/link', target=f'{d}/conf'); "
        "server.shell(commands=f'test -e {d}/done || touch {d}/done')",
    )


def templates(here: Path, there: Path, count: int) -> Work:
    write_files(there, count, "old", each=count)
    (here / "conf.j2").write_text("slide = {{ item }}\n" + "setting = on\n" * 50)
    file = {"dest": f"{there}/0/{{{{ item }}}}.txt", "content_template": "conf.j2"}
    return Work(
        loop(count, file=file),
        "files.template(src='conf.j2', dest=f'{there}/0/{n}.txt', item=n)",
    )


def removals(here: Path, there: Path, count: int) -> Work:
    write_files(there, count, "old", each=count)
    return Work(
        loop(count, file={"dest": f"{there}/0/{{{{ item }}}}.txt", "ensure": "absent"}),
        "files.file(path=f'{there}/0/{n}.txt', present=False)",
    )


def links(here: Path, there: Path, count: int) -> Work:
    for name in ("old", "new"):
        (there / name).touch()
    for number in range(count):
        (there / str(number)).symlink_to(there / "old")
    return Work(
        loop(count, symlink={"path": f"{there}/{{{{ item }}}}", "to": f"{there}/new"}),
        "files.link(path=f'{there}/{n}', target=f'{there}/new')",
    )


def long_diff(here: Path, there: Path, count: int) -> Work:
    rows = [f"{number},exhibit {number},on\n" for number in range(count)]
    (there / "table.csv").write_text("".join(rows))
    for number in random.Random(0).sample(range(count), count // 10):
        rows[number] = rows[number].replace(",on", ",off")
    (here / "table.csv").write_text("".join(rows))
    return Work([{"file": {"dest": f"{there}/table.csv", "src": "table.csv"}}], command="check")


def deleting(here: Path, there: Path, count: int) -> Work:
    write_files(there, 2 * count, "old")
    write_files(here / "source", count, "old")
    sync = {"src": "source", "dest": str(there), "delete": True}
    return Work([{"sync": sync}], rsync=["--delete"])


def replacing(here: Path, there: Path, count: int) -> Work:
    write_files(there, count, "old")
    write_files(here / "source", count, "newer")
    return Work([{"sync": {"src": "source", "dest": str(there)}}], rsync=["--fsync"])


def modes(here: Path, there: Path, count: int) -> Work:
    write_files(there, count, "old")
    write_files(here / "source", count, "old")
    sync = {"src": "source", "dest": str(there), "mode": "0640"}
    return Work([{"sync": sync}], rsync=["--chmod=F640"])


Prepare = Callable[[Path, Path, int], Work]
LARGE_SIZES: dict[Prepare, int] = {
    commands: 1000,
    lines: 1000,
    tasks: 2000,
    templates: 300,
    removals: 300,
    links: 300,
    long_diff: 2000,
    deleting: 5000,
    replacing: 3000,
    modes: 3000,
}


def command_of(tool: str, work: Work, site: Site, count: int) -> list[str] | None:
    """Write a tool's input files and return its command, or ``None`` if it cannot do the job."""
    if tool == "preflight":
        write_project(site, work.tasks, ssh_config=False)
        return [sys.executable, "-m", "preflight_tui", "--no-ui", work.command, "site.yml"]
    if tool == "pyinfra" and work.pyinfra and (program := find_program(tool)):
        write_pyinfra_inventory(site)
        (site.folder / "deploy.py").write_text(
            "from io import StringIO\nfrom pyinfra.operations import files, server\n"
            f"there = {str(site.root)!r}\nfor n in range({count}):\n    {work.pyinfra}\n"
        )
        return [program, "-y", "inventory.py", "deploy.py"]
    if tool == "rsync" and work.rsync and (program := find_program(tool)):
        server = site.server
        ssh = f"ssh -F none -p {site.port} -i {server.key_file}"
        ssh += f" -o UserKnownHostsFile={server.known_hosts()}"
        dest = f"{server.me}@127.0.0.1:{site.root}/"
        return [program, "-a", *work.rsync, "-e", ssh, "source/", dest]
    return None


def run(server: Sshd, tool: str, prepare: Prepare, count: int, limit_s: float) -> float | None:
    """Run a job once in new folders, print its cost, and return its CPU time."""
    with tempfile.TemporaryDirectory() as there, tempfile.TemporaryDirectory() as here:
        site = Site(server, server.port, 1, prepare.__name__, Path(there), Path(here))
        work = prepare(site.folder, site.root, count)
        if (command := command_of(tool, work, site, count)) is None:
            return None
        account = ACCOUNTS[server.me]
        subprocess.run(["chown", "-hR", f"{account}:{account}", there], check=True)
        label = f"{prepare.__name__:<10} {count:6} {tool:<10}"
        before = Usage.of(server)
        cost = measure(label, command, site.folder, {}, limit_s=limit_s)
        target = Usage.of(server).since(before)
    if cost is None:
        return None
    print(
        f"{label} CPU {cost.cpu + target.cpu:6.2f} s ({target.cpu:5.2f} s on the target)  "
        f"{target.processes:6} processes  elapsed {cost.wall:5.1f} s",
        flush=True,
    )
    return cost.cpu + target.cpu


def main() -> None:
    jobs = {prepare.__name__: prepare for prepare in LARGE_SIZES}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("jobs", nargs="*", default=list(jobs), help=", ".join(jobs))
    parser.add_argument("--scale", type=float, default=1, help="multiplies each size")
    parser.add_argument("--limit", type=float, default=120, help="seconds for each command")
    args = parser.parse_args()
    if unknown := set(args.jobs) - set(jobs):
        parser.error(f"no such job: {', '.join(sorted(unknown))}")
    if reason := accounts_skip_reason():
        sys.exit(reason)
    with sshd() as server:
        with redirect_stdout(None):  # compile the bytecode
            run(server, "preflight", tasks, 1, args.limit)
        for prepare in (jobs[name] for name in args.jobs):
            usual = max(1, round(LARGE_SIZES[prepare] * args.scale / 10))
            small = run(server, "preflight", prepare, usual, args.limit)
            for peer in ("pyinfra", "rsync"):
                run(server, peer, prepare, usual, args.limit)
            large = run(server, "preflight", prepare, 10 * usual, args.limit)
            run(server, "rsync", prepare, 10 * usual, args.limit)
            if small and large:
                print(f"{prepare.__name__:<10} growth {large / small:.1f}\n", flush=True)


if __name__ == "__main__":
    main()
