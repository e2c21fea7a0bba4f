"""Measure what the plugin protocol's extensions save: ``python -m tests.bench.extensions``.

One plugin, which does no work, checks each playbook on the local target: once without an
extension, and once with it. All figures come from ``--trace-wire``. Frames and bytes cover both
directions, with the handshake. The time runs from the handshake's answer to the last frame.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

PLUGIN = """\
from preflight_sdk import ApplyResult, CheckResult, protocol, serve

protocol.EXTENSIONS = tuple(name for name in protocol.EXTENSIONS if name != {without!r})

class Idle:
    name, version = "idle", "1"

    def configure(self, ctx, config):
        self.settings = config

    def check(self, ctx, args, handle):
        return CheckResult(False)

    def apply(self, ctx, args, handle):
        return ApplyResult()

serve(Idle)
"""


def trace(playbook: dict, without: str = "") -> list[dict]:
    """Check the playbook, and return the records of its wire trace."""
    with tempfile.TemporaryDirectory() as folder:
        plugin = Path(folder, "plugins/preflight-plugin-idle")
        plugin.parent.mkdir()
        plugin.write_text(f"#!{sys.executable}\n{PLUGIN.format(without=without)}")
        plugin.chmod(0o755)
        Path(folder, "preflight.yml").write_text("{}")
        Path(folder, "site.yml").write_text(json.dumps(playbook))
        check = ["--no-ui", "check", "site.yml", "--quiet", "--trace-wire", "trace"]
        subprocess.run(
            [sys.executable, "-m", "preflight_tui", *check],
            cwd=folder,
            env={"PATH": os.environ["PATH"], "HOME": folder},
            stdout=subprocess.DEVNULL,
            check=True,
        )
        _header, *records = map(json.loads, Path(folder, "trace").read_text().splitlines())
    return records


def requests(records: list[dict], method: str) -> list[dict]:
    return [record for record in records if record["frame"].get("method") == method]


def compare(playbook: dict, extension: str, method: str, rounds: int) -> None:
    """Print the medians without and with the extension, which adds ``method`` to the protocol."""
    # The two take turns, so that other work on the machine affects them alike.
    pairs = [(trace(playbook, without=extension), trace(playbook)) for _ in range(rounds)]
    assert all(requests(on, method) and not requests(off, method) for off, on in pairs)
    for label, traces in zip(("without", "with"), zip(*pairs, strict=True), strict=True):
        frames = median(map(len, traces))
        size = median(sum(record["bytes"] for record in records) for records in traces)
        time_ms = median(records[-1]["t_ms"] - records[1]["t_ms"] for records in traces)
        print(f"  {label} {extension}: {frames:g} frames, {size / 1000:.0f} kB, {time_ms:.0f} ms")


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--items", type=int, default=1000)
    parser.add_argument("--tasks", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")

    print(f"a loop of {args.items} items that share 1 kB of params")
    params = {"n": "{{ item }}", "text": "x" * 1000}
    loop = {"module": "idle", "for_each": list(range(args.items)), "params": params}
    compare({"tasks": [loop]}, "preflight-tui/batch", "check_batch", args.rounds)

    print(f"{args.tasks} tasks with a config of 10 kB")
    tasks = [{"name": f"Task {n}", "module": "idle", "params": {"n": n}} for n in range(args.tasks)]
    playbook = {"plugins": {"idle": {"config": {"text": "x" * 10_000}}}, "tasks": tasks}
    compare(playbook, "preflight-tui/run-data", "configure", args.rounds)

    for kilobytes in (0, 1000):
        variables = {f"text{n}": "x" * 1000 for n in range(kilobytes)}
        [call] = requests(trace({"vars": variables, "tasks": tasks[:1]}), "check")
        print(f"a check beside {kilobytes} kB of variables: {call['bytes']} bytes")


if __name__ == "__main__":
    main()
