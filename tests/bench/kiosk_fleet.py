"""Measure the controller's CPU time for each further machine, with the README's playbook.

Run ``python -m tests.bench.kiosk_fleet [OLD]`` as root, where OLD is a checkout of another release.
A fleet is many names for one Debian 13 lab. The lowest time for one name is subtracted from the
lowest for the fleet, which leaves out the start-up.
"""

from __future__ import annotations

import argparse
import json
import resource
import shutil
from pathlib import Path

from tests.bench.kiosk import ROOT, Bench, open_bench, preflight

STATUS_RUNS = 3  # for each check, because a status is short


def write_inventory(bench: Bench, names: int) -> None:
    """Connect to the lab directly, since a delay adds only waiting."""
    hosts = [bench.machine.host(f"kiosk-{number}") | {"timeout": "5m"} for number in range(names)]
    config = bench.project / "preflight.yml"
    settings = config.read_text().partition("\ninventory:")[0]
    config.write_text(f"{settings}\ninventory: {json.dumps({'hosts': hosts})}\n")


def cpu_seconds(bench: Bench, arguments: str) -> float:
    """A child counts once it is waited for, and the lab's logins are not until it stops."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    bench.run(preflight(arguments))
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def lowest_times(bench: Bench, names: int, runs: int) -> dict[str, float]:
    write_inventory(bench, names)
    checks, statuses = [], []
    for _ in range(runs):
        shutil.rmtree(bench.project / ".preflight")  # so that status reads one record
        checks.append(cpu_seconds(bench, "check site.yml --processes 1"))
        statuses += [cpu_seconds(bench, "status") for _ in range(STATUS_RUNS)]
    return {"check": min(checks), "status": min(statuses)}


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", nargs="*", type=Path)
    parser.add_argument("--names", type=int, default=20, help="the size of the fleet")
    parser.add_argument("--runs", type=int, default=2, help="how often to check")
    args = parser.parse_args()
    if args.names < 2 or args.runs < 1:
        parser.error("it takes at least two names and one run")
    for checkout in (ROOT, *args.old):
        with open_bench(checkout.resolve()) as bench:
            write_inventory(bench, 1)
            bench.run(preflight("apply site.yml --soak 0"))
            one, fleet = (lowest_times(bench, names, args.runs) for names in (1, args.names))
        print(checkout)
        for command in one:
            further = (fleet[command] - one[command]) / (args.names - 1)
            print(
                f"  {command:<7} {further * 1000:6.1f} ms for each further machine"
                f" ({one[command]:.2f} s for 1, {fleet[command]:.2f} s for {args.names})",
                flush=True,
            )


if __name__ == "__main__":
    main()
