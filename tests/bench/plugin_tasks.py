"""Measure what one task costs in playbooks of 100, 1,000 and 5,000 plugin tasks.

Run ``python -m tests.bench.plugin_tasks OLD [COUNT ...]``, where OLD is a checkout of 0.11.0.

Each task is checked and applied on the local target, by a plugin that does no work. The cost of a
playbook with one task is subtracted. The goals are the same cost at each length, and two thirds of
the old CPU time at 1,000.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path

COUNTS = 100, 1000, 5000
PLUGIN = """\
import json, sys

HELLO = {"protocol_version": 2, "min_protocol_version": 2, "name": "idle", "version": "1"}
RESULTS = {"initialize": HELLO, "check": {"needs_change": True}}
with open("frames", "ab", buffering=0) as frames:
    for line in sys.stdin.buffer:
        frames.write(line)
        request = json.loads(line)
        if "id" in request:
            result = RESULTS.get(request["method"], {})
            print(json.dumps({"jsonrpc": "2.0", "id": request["id"], "result": result}), flush=True)
"""


def write_project(project: Path, count: int) -> None:
    """Write the plugin, and a playbook that uses it ``count`` times."""
    plugin = project / "plugins" / "preflight-plugin-idle"
    plugin.parent.mkdir()
    plugin.write_text(f"#!{sys.executable}\n{PLUGIN}")
    plugin.chmod(0o755)
    tasks = (f"  - {{name: Slide {n}, module: idle, params: {{n: {n}}}}}\n" for n in range(count))
    (project / "site.yml").write_text("tasks:\n" + "".join(tasks))
    (project / "preflight.yml").write_text("{}")


def measure(checkout: Path, count: int) -> tuple[float, int, int]:
    """Return the CPU seconds of a first apply, its bytes to the plugin, and those of its events."""
    roots = os.pathsep.join(str(checkout / root) for root in ("", "core", "plugins"))
    command = [sys.executable, "-m", "preflight_tui", "--no-ui", "apply", "site.yml"]
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryDirectory() as home:
        project = Path(folder)
        write_project(project, count)
        env = {"PATH": os.environ["PATH"], "PYTHONPATH": roots, "HOME": home}
        before = sum(os.times()[2:4])  # the user and system time of children
        subprocess.run(command, cwd=project, env=env, check=True, stdout=subprocess.DEVNULL)
        cpu_s = sum(os.times()[2:4]) - before
        events = next(project.glob(".preflight/runs/*/events.ndjson"))
        return cpu_s, (project / "frames").stat().st_size, events.stat().st_size


def main() -> None:
    """Print the cost of a task for each length and checkout."""
    checkouts = {"old": Path(sys.argv[1]).resolve(), "new": Path(__file__).resolve().parents[2]}
    # The first run of a checkout also compiles its source.
    starts = {name: min(measure(path, 1), measure(path, 1)) for name, path in checkouts.items()}
    for count in map(int, sys.argv[2:] or COUNTS):
        for name, checkout in checkouts.items():
            totals = measure(checkout, count)
            cpu_s, sent, recorded = (
                (total - start) / (count - 1)
                for total, start in zip(totals, starts[name], strict=True)
            )
            print(
                f"{count} tasks, {name}: {totals[0]:.2f} s; for each task {cpu_s * 1000:.2f} ms, "
                f"{sent:.0f} bytes to the plugin, {recorded:.0f} bytes of events",
                flush=True,
            )


if __name__ == "__main__":
    main()
