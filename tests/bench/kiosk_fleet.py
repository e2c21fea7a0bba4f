"""Measure the controller's CPU time for each further machine, with the README's playbook.

Run ``python -m tests.bench.kiosk_fleet [OLD]`` as root, where OLD is a version or a checkout.
A fleet is many names for one Debian 13 lab. The releases take turns. The median time for one name
is subtracted from that for the fleet, which leaves out the start-up.
"""

from __future__ import annotations

import argparse
import json
import resource
import shutil
from collections import defaultdict
from contextlib import ExitStack
from itertools import product
from pathlib import Path
from statistics import median

from tests.bench.kiosk import ROOT, Bench, open_bench, preflight

COMMANDS = {"check": "check site.yml --processes 1", "status": "status"}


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


def measure(bench: Bench, names: int) -> dict[str, float]:
    write_inventory(bench, names)
    shutil.rmtree(bench.project / ".preflight")  # so that status reads one record
    return {name: cpu_seconds(bench, arguments) for name, arguments in COMMANDS.items()}


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", nargs="*", type=Path)
    parser.add_argument("--names", type=int, default=12, help="the size of the fleet")
    parser.add_argument("--runs", type=int, default=3, help="how often to check")
    args = parser.parse_args()
    if args.names < 2 or args.runs < 1:
        parser.error("it takes at least two names and one run")
    checkouts = [ROOT, *args.old]
    runs: dict[tuple[int, int], list[dict[str, float]]] = defaultdict(list)
    with ExitStack() as stack:
        # Each release has its own lab, where its check finds nothing to change.
        benches = [stack.enter_context(open_bench(checkout)) for checkout in checkouts]
        for bench in benches:
            write_inventory(bench, 1)
            bench.run(preflight("apply site.yml --soak 0"))
        for _, names in product(range(args.runs), (1, args.names)):
            for index, bench in enumerate(benches):
                runs[index, names].append(measure(bench, names))
    for command in COMMANDS:
        print(f"{command}: CPU time for each further machine")
        costs = []
        for index, checkout in enumerate(checkouts):
            one, fleet = (median(run[command] for run in runs[index, n]) for n in (1, args.names))
            costs.append((fleet - one) / (args.names - 1))
            share = (
                f"; ours is {costs[0] / costs[-1]:.2f} of it" if index and min(costs) > 0 else ""
            )
            print(
                f"  {costs[-1] * 1000:6.1f} ms ({one:.2f} s for 1, {fleet:.2f} s for {args.names})"
                f"  {checkout}{share}"
            )


if __name__ == "__main__":
    main()
