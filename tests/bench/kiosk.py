"""Count what the README's job costs: a website with linux-kiosk, over SSH with sudo.

Run ``python -m tests.bench.kiosk [OLD]`` as root, where OLD is a version or a checkout. Each
release gets a fresh Debian 13 lab. ``docs/internals/performance.md`` explains the counts.
``--installed NEW OLD`` takes virtual environments instead, and counts only the two applies.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import re
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from itertools import pairwise
from pathlib import Path
from statistics import median

from tests.support import debian13
from tests.support.bench_run import DelayedLink
from tests.support.releases import COMMITS, Release

ROOT = Path(__file__).resolve().parents[2]
RUNS = 3
PLAYBOOK = """\
become: true
rollout: {waves: [1, 25%, rest], soak: 10s}
health:
  - name: The app stays up
    shell: {cmd: preflight-app, args: [health, browser]}
  - name: Picture
    screen: {}
tasks:
  - name: Kiosk
    uses: preflight/linux-kiosk
    with: {site_folder: site}
"""
# Nothing waits for heartbeats or the control shell's notes, but the proxy would count them.
PREFLIGHT = """
from preflight_tui.__main__ import main_headless
from preflight.targets.ssh import shell, target
target.SshTarget.__init__.__kwdefaults__["heartbeat_s"] = 600.0
shell._REGISTER_S = shell._REGISTER_SHORT_S = 3600
main_headless()
"""
WATCH_PIXEL = """
exec >/tmp/bench-pixels
flock 1
while [ -e /run/bench-watch ]; do
  pixel=$(grim -g '640,600 1x1' -t ppm - | od -An -j11 -tu1)
  read -r now _ </proc/uptime
  echo $now $pixel
  sleep 0.1
done
"""
ACCT_V3 = struct.Struct("16xII40x")  # a record's process and its parent
PRCTL, ACCT = {"x86_64": (157, 163), "aarch64": (167, 89)}[os.uname().machine]
# Adopts a login's orphans (PR_SET_CHILD_SUBREAPER), so that they count as its descendants.
REAPER = f"""
open F, ">>/run/bench-logins"; print F "$$\\n"; close F;
syscall({PRCTL}, 36, 1, 0, 0, 0); fork or exec @ARGV; close STDIN; close STDOUT; 1 while wait > 0
"""


class Machine(debian13.Debian13):
    """A lab that counts the processes of its logins."""

    def _serve_ssh(self) -> None:
        sshd = [*self.enter, "perl", "-e", REAPER, "/usr/sbin/sshd", "-iE", "/var/log/sshd.log"]
        env = debian13._ENVIRONMENT
        with suppress(OSError):  # the listener was shut down
            while True:
                with self._listener.accept()[0] as client:
                    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    self._logins.append(
                        subprocess.Popen(sshd, stdin=client, stdout=client, env=env)
                    )

    def start_counting(self) -> None:
        """Accounting belongs to the lab's PID namespace, and ends with it."""
        start = f'$f = "/run/bench-acct"; syscall({ACCT}, $f) == 0 or die $!'
        self.run(f": >/run/bench-acct; : >/run/bench-logins; perl -e '{start}'")

    def count_processes(self) -> int:
        logins = [int(pid) for pid in (self.root / "run/bench-logins").read_text().split()]
        for login in self._logins[-len(logins) :]:  # a process is recorded when it ends
            with suppress(subprocess.TimeoutExpired):  # it has started an app
                login.wait(5)
        children = defaultdict(list)
        records = (self.root / "run/bench-acct").read_bytes()
        for pid, parent in ACCT_V3.iter_unpack(records):
            children[parent].append(pid)

        def descendants(pid: int) -> int:
            return sum(1 + descendants(child) for child in children.pop(pid, ()))

        return sum(map(descendants, logins))

    def count_idle_minute(self) -> int:
        self.start_counting()
        time.sleep(60)
        return (self.root / "run/bench-acct").stat().st_size // ACCT_V3.size


class Bench:
    """A project with a site of 21 files, and its one machine."""

    def __init__(self, machine: Machine, line: DelayedLink, home: Path, checkout: Path) -> None:
        self.machine, self.line, self.project = machine, line, home / "project"
        self.env = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "HOME": str(home)}
        self.env["PYTHONPATH"] = f"{checkout}:{checkout}/core:{checkout}/plugins"
        (self.project / "site").mkdir(parents=True)
        self.run(preflight("init"))
        host = machine.host("kiosk") | {"port": line.port, "timeout": "5m"}
        config = self.project / "preflight.yml"
        settings = config.read_text().partition("\ninventory:")[0]
        config.write_text(f"{settings}\ninventory: {json.dumps({'hosts': [host]})}\n")
        (self.project / "site.yml").write_text(PLAYBOOK)
        for number in range(20):
            text = random.Random(number).randbytes(2500).hex()
            (self.project / f"site/asset-{number}.js").write_text(text)
        self.write_page("Welcome")

    def write_page(self, word: str, green: int = 192) -> None:
        page = f'<body style="background: #00{green:02x}00"><h1>{word} to the museum</h1>\n'
        (self.project / "site/index.html").write_text(page)

    def run(self, command: list[str]) -> None:
        done = subprocess.run(
            command,
            cwd=self.project,
            env=self.env,
            input="",
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            sys.exit(done.stdout + done.stderr)

    def count(self, title: str, command: list[str], *, edits: bool = False) -> None:
        """Print the medians of several runs."""
        chains, rows = self.line.proxy.chains, []
        for number in range(RUNS):
            if edits:
                self.write_page("Hello" + "!" * number)  # rsync goes by the size
            chains.clear()
            self.machine.start_counting()
            began = time.monotonic()
            self.run(command)
            seconds, processes = time.monotonic() - began, self.machine.count_processes()
            rows.append((len(chains), sum(each.at_client for each in chains), processes, seconds))
        figures = map(median, zip(*rows, strict=True))
        line = "  {:<16} {} logins {:4} round trips {:5} processes {:5.1f} s"
        print(line.format(title, *figures), flush=True)

    def watch_edit(self, command: list[str], green: int) -> tuple[float, float]:
        """Apply a new shade, and return the seconds until it shows, and those without any page."""
        self.write_page("Welcome", green)
        self.machine.run("touch /run/bench-watch")
        self.machine.start(WATCH_PIXEL, "kiosk")
        began = float(Path("/proc/uptime").read_text().split()[0])
        self.run(command)
        self.machine.run("rm /run/bench-watch; flock 0 </tmp/bench-pixels")
        lines = (self.machine.root / "tmp/bench-pixels").read_text().splitlines()
        samples = [(float(at), tuple(map(int, pixel))) for at, *pixel in map(str.split, lines)]
        old_page, new_page = samples[0][1], (0, green, 0)
        shown = next(at for at, pixel in samples if pixel == new_page)
        without_page = sum(
            until - at
            for (at, pixel), (until, _) in pairwise(samples)
            if pixel not in (old_page, new_page)
        )
        return shown - began, without_page


def preflight(arguments: str, python: str = sys.executable) -> list[str]:
    return [python, "-c", PREFLIGHT, *arguments.split()]


@contextmanager
def open_bench(checkout: Path) -> Iterator[Bench]:
    with (
        tempfile.TemporaryDirectory() as folder,
        Machine(Path(folder, "lab")) as machine,
        closing(DelayedLink(machine.port, 100)) as line,
    ):
        machine.stand_in_for_systemd()
        if (version := str(checkout)) in COMMITS:
            checkout = Path(folder, "release")
            checkout.mkdir()
            Release(version, checkout)
            (checkout / "docs").symlink_to(ROOT / "docs")  # init reads the manual
        yield Bench(machine, line, Path(folder, "home"), checkout.resolve())


def count_update(bench: Bench, command: list[str]) -> None:
    bench.run(command)
    bench.count("unchanged", command)
    bench.count("one edited word", command, edits=True)


def count_rsync(bench: Bench, rsync: str) -> None:
    """Copy the site, and run one command. The lab has no rsync, so it borrows ours."""
    root = bench.machine.root
    shutil.copy(rsync, root / "usr/bin")
    for library in re.findall(r"=> (/\S+)", subprocess.check_output(["ldd", rsync], text=True)):
        if not os.path.lexists(copy := f"{root}{library}"):
            shutil.copy(library, copy)
    ssh = f"ssh -F none -p {bench.line.port} -i {bench.machine.key} -o StrictHostKeyChecking=no"
    ssh += " -o UserKnownHostsFile=/dev/null -o IdentityAgent=none -l admin"
    upload = f"rsync -a --delete -e '{ssh}' --rsync-path 'sudo rsync' site/ 127.0.0.1:/srv/rsync"
    count_update(bench, ["sh", "-c", f"{upload} && {ssh} 127.0.0.1 sudo pgrep -x labwc"])


def count_installed(environment: Path) -> None:
    with open_bench(ROOT) as bench:
        print(environment)
        del bench.env["PYTHONPATH"]
        python = str(environment.absolute() / "bin/python")
        count_update(bench, preflight("apply site.yml --soak 0", python))


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", nargs="*", type=Path)
    parser.add_argument("--only-edit", action="store_true", help="measure only the edited word")
    parser.add_argument("--installed", nargs="+", type=Path, metavar="VENV")
    options = parser.parse_args()
    if options.installed:
        for environment in options.installed:
            count_installed(environment)
        return
    for checkout in (ROOT, *options.old):
        with open_bench(checkout) as bench:
            print(checkout)
            apply = preflight("apply site.yml --soak 0")
            if options.only_edit:
                bench.run(apply)
                bench.count("one edited word", apply, edits=True)
                continue
            count_update(bench, apply)
            bench.count("health", preflight("health site.yml"))
            print(f"  an idle minute   {bench.machine.count_idle_minute()} processes")
            edits = [bench.watch_edit(apply, 200 + number) for number in range(RUNS)]
            shown, without_page = map(median, zip(*edits, strict=True))
            print(f"  an edit shows    {shown:.1f} s after the command's start")
            print(f"  without the page {without_page:.1f} s", flush=True)
            if checkout == ROOT and (rsync := shutil.which("rsync")):
                print("rsync and one command")
                count_rsync(bench, rsync)


if __name__ == "__main__":
    main()
