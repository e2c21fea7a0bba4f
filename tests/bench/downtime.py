"""Benchmark a year of downtime: ``python -m tests.bench.downtime [FOLDER]``.

200 machines have opening hours, a pass every hour, and an outage a week each. ``FOLDER`` keeps the
project, for a look at its page.
"""

import json
import random
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from preflight.project.inventory.loader import find_project
from preflight.watch.history import DAY_S, UP, DowntimeHistory, history_path, write_history
from tests.support.bench_run import GOAL_MISSED
from tests.tui.terminal import PYTHON

_CAUSES = "offline", 'check "The player runs" failed', 'check "The screen has content" failed'


def _write_year(folder):
    names, rng = [f"kiosk-{number:03}" for number in range(200)], random.Random(0)
    hours = {"all": {"timezone": "Europe/Berlin", "open": ["tue-sun 09:00-24:00"]}}
    inventory = {"hosts": [{"name": name, "transport": "local"} for name in names]}
    config = {"project": "museum", "watch": {"hours": hours}, "inventory": inventory}
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "site.yml").write_text("targets: all\ntasks: [debug: {msg: hi}]")
    watch, history, now = find_project(folder).watch, DowntimeHistory(), int(time.time())
    for at in range(now // 3600 * 3600 - 365 * DAY_S, now, 3600):
        if watch.is_open("", (), at):  # 90 times a week
            verdicts = {name: UP if rng.randrange(90) else rng.choice(_CAUSES) for name in names}
            history.add_pass(at, verdicts, dict.fromkeys(names, watch.hours_of("", ())))
    write_history(folder, history)


def _status_s(folder, *args):
    started = time.perf_counter()
    subprocess.run([*PYTHON, "status", *args], cwd=folder, check=True, capture_output=True)
    return time.perf_counter() - started


def main(folder):
    """Return 3 if the history takes 10 MB, or the report over twice as long as the status."""
    _write_year(folder)
    size_mb = sum(file.stat().st_size for file in history_path(folder).parent.iterdir()) / 1e6
    pairs = [(_status_s(folder), _status_s(folder, "--downtime", "365d")) for _ in range(7)]
    status_s, report_s = map(statistics.median, zip(*pairs, strict=True))
    print(f"{size_mb:.1f} MB with the reserve; status {status_s:.2f} s, report {report_s:.2f} s")
    return GOAL_MISSED if size_mb >= 10 or report_s > 2 * status_s else 0


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        sys.exit(main(Path(sys.argv[1] if sys.argv[1:] else scratch)))
