"""Measure ``file_key`` on large files, next to jq and Python's configparser. The goal:

An apply that sets one key takes at most 12 times the CPU time in a file of ten times the size,
after start-up. The peers only read and write the file, and do not keep its comments or layout.
"""

from __future__ import annotations

import argparse
import json
import shutil
import sys
import tempfile
from pathlib import Path

from tests.support.bench_run import GOAL_MISSED, Cost, measure

CONFIGPARSER = """
import configparser
ini = configparser.RawConfigParser()
ini.read("settings.ini")
ini["screen"]["width"] = "1920"
ini.write(open("settings.ini", "w"))
"""
PEERS = {
    "json": ("jq", ["jq", ".screen.width = 1920", "settings.json"]),
    "ini": ("configparser", [sys.executable, "-c", CONFIGPARSER]),
}
BYTES_PER_EXHIBIT = {"json": 123, "ini": 87}


def content(kind: str, megabytes: float) -> str:
    sections: dict[str, dict[str, object]] = {
        f"exhibit{number:06}": {
            "title": "Minerals",
            "video": "/srv/media/minerals.mp4",
            "volume": 70,
            "loop": 1,
        }
        for number in range(int(megabytes * 10**6 / BYTES_PER_EXHIBIT[kind]))
    }
    sections["screen"] = {"width": 800}
    if kind == "json":
        return json.dumps(sections, indent=2)
    return "".join(
        f"[{name}]\n" + "".join(f"{key} = {value}\n" for key, value in settings.items()) + "\n"
        for name, settings in sections.items()
    )


def run(name: str, argv: list[str], file: Path, text: str) -> Cost:
    """Print and return the cheapest of three runs."""
    costs: list[Cost] = []
    for _ in range(3):
        file.write_text(text)
        costs.append(measure(name, argv, file.parent, {}) or sys.exit(1))
    cost = min(costs, key=lambda each: each.cpu)
    job = f"{file.suffix[1:]}, {len(text) / 10**6:.1f} MB, {name}"
    print(f"{job:<30} {cost.wall:5.1f} s, {cost.cpu:5.2f} s of CPU, {cost.peak:4.0f} MiB")
    return cost


def is_linear(folder: Path, kind: str, megabytes: float) -> bool:
    file = folder / f"settings.{kind}"
    task = {"file_key": {"path": str(file), "values": {"screen": {"width": 1920}}}}
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}))
    apply = [sys.executable, "-m", "preflight_tui", "--no-ui", "apply", "site.yml"]
    texts = [content(kind, size) for size in (0, megabytes / 10, megabytes)]
    start, small, large = (run("file_key", apply, file, text).cpu for text in texts)
    name, argv = PEERS[kind]
    if shutil.which(argv[0]):
        run(name, argv, file, texts[-1])
    return large - start <= 12 * (small - start)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=float, default=10)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        inventory = {"hosts": [{"name": "here", "transport": "local"}]}
        Path(name, "preflight.yml").write_text(json.dumps({"inventory": inventory}))
        goals = [is_linear(Path(name), kind, args.megabytes) for kind in PEERS]
    return 0 if all(goals) else GOAL_MISSED


if __name__ == "__main__":
    raise SystemExit(main())
