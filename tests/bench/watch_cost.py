"""Measure what watching kiosks costs: ``python -m tests.bench.watch_cost [KIOSKS]``.

It needs root. The kiosks are names for one Debian 13 lab, which shows a photo at 1080p. This
release and the previous one each get a fresh lab. ``docs/internals/performance.md``
explains the figures.
"""

from __future__ import annotations

import argparse
import json
import random
import sys
import tempfile
from contextlib import closing
from pathlib import Path

from tests.bench.kiosk import ROOT, Bench, Machine, preflight
from tests.support.bench_run import DelayedLink
from tests.support.releases import PREVIOUS, Release

REFRESHES = 3
PLAYBOOK = """\
targets: all
become: true
health: [{name: Up, shell: {cmd: preflight-app, args: [health]}}, {name: Not blank, screen: {}}]
tasks: [{uses: preflight/linux-kiosk, with: {media_folder: media}}]
"""
# A shell's counters include the children that have ended.
COUNTED = '"$@" && cat /proc/$$/stat /proc/$$/io >../counters'
# The orders that home gives its refreshing process, one after the other.
REFRESH = """
import asyncio, sys
from preflight.plugins.discovery import PluginSearch
from preflight.run.sudo.messages import Nobody
from preflight.watch.refresh.messages import Done, Order, Orders
from preflight.watch.refresh.visits import Visits

async def main():
    answers = asyncio.Queue()
    visits = Visits(PluginSearch(), answers.put_nowait, Nobody)
    for number in range(int(sys.argv[1])):
        order = Order(target="kiosk-0", kind="health")
        await visits.begin(Orders({number: order}, {}, {}, asked=["kiosk-0"]))
        while not isinstance(answer := await answers.get(), Done):
            pass
        assert answer == Done(number), answer

asyncio.run(main())
"""


def cost(bench: Bench, command: list[str]) -> tuple[float, float]:
    """Return a command's CPU time in seconds, and the megabytes that it writes."""
    bench.run(["sh", "-c", COUNTED, "sh", *command])
    fields = (bench.project.parent / "counters").read_text().split()
    return (int(fields[15]) + int(fields[16])) / 100, int(fields[fields.index("wchar:") + 1]) / 1e6


def write_inventory(bench: Bench, kiosks: int) -> None:
    line = {"port": bench.line.port, "timeout": "5m"}
    hosts = [bench.machine.host(f"kiosk-{number}") | line for number in range(kiosks)]
    (bench.project / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))


def measure(bench: Bench, kiosks: int) -> None:
    (bench.project / "site.yml").write_text(PLAYBOOK)
    (bench.project / "media").mkdir()
    # Enlarged, this compresses about as well as a photo.
    (bench.project / "media/a.ppm").write_bytes(
        b"P6 64 36 255\n" + random.Random(1).randbytes(6912)
    )
    write_inventory(bench, 1)
    bench.run(preflight("apply site.yml"))
    bench.machine.run("wlr-randr --output HEADLESS-1 --custom-mode 1920x1080", "kiosk")
    watch = preflight("watch --concurrency 4")  # more would overload the one lab
    bench.run(watch)
    write_inventory(bench, kiosks)
    proxy = bench.line.proxy
    before = proxy.sent_bytes + proxy.received_bytes
    cpu_s, written = cost(bench, watch)
    traffic = proxy.sent_bytes + proxy.received_bytes - before
    print(f"  a pass: {traffic / kiosks / 1000:.0f} kB of traffic for each kiosk")
    print(f"  a pass: {cpu_s:.1f} s of CPU time, {written:.1f} MB written", flush=True)
    refresh = [sys.executable, "-c", REFRESH]
    without_screen = PLAYBOOK.replace(", {name: Not blank, screen: {}}", "")
    for title, playbook in (("with", PLAYBOOK), ("without", without_screen)):
        (bench.project / "site.yml").write_text(playbook)
        bench.run([*refresh, "1"])  # the first verdict of these checks
        _, written = cost(bench, [*refresh, str(REFRESHES)])
        print(f"  a refresh {title} screen: {written / REFRESHES:.2f} MB written", flush=True)


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kiosks", nargs="?", type=int, default=200)
    parser.add_argument("--only-now", action="store_true", help=f"leave out {PREVIOUS}")
    options = parser.parse_args()
    kiosks = options.kiosks
    with tempfile.TemporaryDirectory() as old:
        checkouts = {"now": ROOT}
        if not options.only_now:
            Release(PREVIOUS, Path(old))
            Path(old, "docs").symlink_to(ROOT / "docs")  # init reads the manual
            checkouts[PREVIOUS] = Path(old)
        for name, checkout in checkouts.items():
            print(f"{name}, {kiosks} kiosks", flush=True)
            with (
                tempfile.TemporaryDirectory() as folder,
                Machine(Path(folder, "lab")) as machine,
                closing(DelayedLink(machine.port, 0)) as line,
            ):
                machine.stand_in_for_systemd()
                measure(Bench(machine, line, Path(folder, "home"), checkout), kiosks)


if __name__ == "__main__":
    main()
