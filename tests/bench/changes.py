"""Measure the change list's size, a query, and its cost in an apply.

Run ``python -m tests.bench.changes``. The list gets a year of daily applies that each change three
tasks on 200 machines, with paths that differ on each machine. An apply then changes three files on
50 local targets. It times its own calls that fill the list, including their imports, because the
difference between two whole applies is smaller than their noise.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from preflight.events.types import timestamp
from preflight.history.changes.database import store_changes
from preflight.history.changes.rows import Apply, ChangedTask, ChangeRow, database_path
from tests.support.bench_run import GOAL_MISSED

MAX_MEGABYTES, MAX_QUERY_S, MAX_SHARE = 100, 0.5, 0.03
TASKS = ("Copy the posters", "Write the schedule", "Configure the player")
MAIN = "from preflight_tui.__main__ import main_headless; main_headless()"
TIMED = f"""
import time
from preflight.history.changes import filling

def timed(*args, fill=filling.fill_change_list, **options):
    start = time.process_time()
    problem = fill(*args, **options)
    with open("spent", "a") as file:
        print(time.process_time() - start, file=file)
    return problem

filling.fill_change_list = timed
{MAIN}
"""


def fill_year(project: Path, days: int, machines: list[str]) -> None:
    readings = []
    for day in range(days):
        start = time.time() - (days - day) * 86400 + 3600
        at = timestamp(start + 30)
        apply = Apply(f"run-{day}", timestamp(start), at, "site", "ana", "3f" * 20, False)
        rows = [
            ChangeRow(at, name, ChangedTask(task.lower(), task, "changed", summary), apply)
            for name in machines
            for task in TASKS
            for summary in [f"updated /srv/exhibit/{name}/content/day-{day}.json"]
        ]
        readings.append((0, rows))
    store_changes(project, readings)


def run(project: Path, code: str, *args: str) -> tuple[float, float]:
    """Return a command's wall time, and the CPU time of all its processes, in seconds."""
    before, start = os.times(), time.perf_counter()
    env = {**os.environ, "HOME": str(project / "home"), "XDG_STATE_HOME": ""}
    command = [sys.executable, "-c", code, *args]
    subprocess.run(command, cwd=project, env=env, stdout=subprocess.DEVNULL, check=True)
    wall, after = time.perf_counter() - start, os.times()
    return wall, sum(after[2:4]) - sum(before[2:4])


def share_of_apply(project: Path, targets: list[str], number: int) -> tuple[float, float]:
    """Return the CPU time of an apply, and the part of it that the change list takes."""
    flags = ("-t", ",".join(targets), f"-enumber={number}")
    _, cpu = run(project, TIMED, "apply", "site.yml", *flags)
    spent = sum(map(float, (project / "spent").read_text().split()))
    (project / "spent").unlink()
    return cpu, spent


def main() -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default in {"days": 365, "machines": 200, "targets": 50, "rounds": 5}.items():
        parser.add_argument(f"--{name}", type=int, default=default)
    options = parser.parse_args()
    machines = [f"exhibit-{number:03}" for number in range(options.machines)]
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder)
        hosts = [{"name": name, "transport": "local"} for name in machines]
        (project / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
        content = "version {{ vars.number }}"
        tasks = [
            {"name": task, "file": {"dest": "{{ target.name }} " + task, "content": content}}
            for task in TASKS
        ]
        (project / "site.yml").write_text(json.dumps({"targets": "all", "tasks": tasks}))
        fill_year(project, options.days, machines)

        megabytes = database_path(project).stat().st_size / 1e6
        print(f"{options.days} days on {len(machines)} machines: {megabytes:.0f} MB", flush=True)
        query = ("changes", "-t", machines[0], "--since", "7d")
        query_s = statistics.median(run(project, MAIN, *query)[0] for _ in range(options.rounds))
        print(f"one machine's last week: {query_s:.2f} s", flush=True)
        targets = machines[: options.targets]
        applies = [share_of_apply(project, targets, number) for number in range(options.rounds)]
    cpu, spent = map(statistics.median, zip(*applies, strict=True))
    share = spent / (cpu - spent)
    print(f"an apply to {len(targets)} targets: {cpu:.2f} s of CPU time")
    print(f"the change list in it: {spent * 1000:.0f} ms, or {share:.1%} more")
    is_met = megabytes < MAX_MEGABYTES and query_s < MAX_QUERY_S and share <= MAX_SHARE
    return 0 if is_met else GOAL_MISSED


if __name__ == "__main__":
    sys.exit(main())
