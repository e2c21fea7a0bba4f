"""Time keys and searches in a run's output, on a pty: ``python -m tests.bench.output_keys``.

A key is timed until its effect is on the terminal. A search is timed from pasting its text until
the border has its final count. Goals: 50 ms for a key at the 95th percentile, and 1 s for a search.
"""

from __future__ import annotations

import argparse
import statistics
import sys
import tempfile
import time
from pathlib import Path

from preflight.records.run_folders import RECORD_NAME, create_run_folder
from preflight_tui.demo.scene import Scene
from tests.support.bench_run import GOAL_MISSED
from tests.tui.terminal import PYTHON, Pty

_KEY_GOAL_S, _SEARCH_GOAL_S, _GIVE_UP_S = 0.05, 1.0, 60
_UP, _SHIFT_UP, _ESCAPE = "\x1b[A", "\x1b[1;2A", "\x1b"
_ERROR = "E: checksum mismatch in reel-07.mp4"


def write_run(folder: Path, targets: int, lines: int, batch: int) -> None:
    """Record a run in which the machines take turns to print, and one prints an error."""
    names = [f"kiosk-{number:03}" for number in range(targets)]
    scene = Scene()
    scene.start(names, [("Copy the films", "shell")])
    for name in names:
        scene.contact(name)
        scene.begin(name, 0, "apply")
    scene.output(names[targets // 2], 0, _ERROR)
    for first in range(0, lines, batch):
        numbers = range(first, min(first + batch, lines))
        for name in names:
            scene.output(
                name, 0, *(f"unpacked films/hall-a/{at:06}.png (412 kB)" for at in numbers)
            )
    for name in names:
        scene.end(name, 0, "changed")
    scene.finish()
    (folder / "preflight.yml").write_text("project: bench\n")
    (create_run_folder(folder, "bench") / RECORD_NAME).write_bytes(b"\n".join([*scene.lines, b""]))


def time_until(terminal: Pty, keys: str, text: str = "") -> float:
    """Wait for a pause, and then time keys until ``text``, or anything, is painted."""
    terminal.data = b"."
    while terminal.data:
        terminal.data = b""
        terminal.read(0.2)
    started = time.perf_counter()
    terminal.type(keys)
    while not terminal.data or text.encode() not in terminal.data:
        terminal.read()
        if time.perf_counter() - started > _GIVE_UP_S:
            raise TimeoutError(text)
    return time.perf_counter() - started


def _measure(terminal: Pty, tab: str, total: int) -> bool:
    """Print the figures of the open tab, and return whether they meet the goals."""
    moves = [("v", "1 selected"), *[(_UP, "")] * 30]
    moves += [(_SHIFT_UP, f"{count} selected") for count in range(2, 12)]
    times = {"selecting": [time_until(terminal, *step) for step in [*moves, ("m", "11 marked")]]}
    time_until(terminal, "/", "find in")
    typed = "checksum mismatch"
    steps = [(key, f"/{typed[:end]} ") for end, key in enumerate(typed, 1)]
    times["typing"] = [time_until(terminal, *step) for step in steps]
    time_until(terminal, _ESCAPE)
    is_met = True
    for name, seconds in times.items():
        p95 = statistics.quantiles(seconds, n=20, method="inclusive")[-1]
        median = statistics.median(seconds)
        print(f"{tab}, {name}: median {median * 1000:.0f} ms, p95 {p95 * 1000:.0f} ms")
        is_met &= p95 < _KEY_GOAL_S
    for needle, count in (("checksum mismatch", 1), ("unpacked", total), (r"ERROR|E: \w+", 1)):
        time_until(terminal, "/", "find in")
        took = time_until(terminal, f"\x1b[200~{needle}\x1b[201~", f" of {count} ·")
        time_until(terminal, _ESCAPE)
        print(f"{tab}, /{needle}: {count} found in {took:.2f} s")
        is_met &= took < _SEARCH_GOAL_S
    return is_met


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--targets", type=int, default=200)
    parser.add_argument("--lines", type=int, default=1000, help="of each target")
    parser.add_argument("--batch", type=int, default=20, help="lines in an event")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder, total = Path(name), args.targets * args.lines
        write_run(folder, args.targets, args.lines, args.batch)
        terminal = Pty([*PYTHON, "replay", "bench"], folder, (80, 24))
        try:
            time_until(terminal, "", "FINISHED")
            results: list[bool] = []
            for key, tab in (("2", "Output"), ("8", "All machines")):
                time_until(terminal, key, "END")
                results.append(_measure(terminal, tab, total))
        finally:
            terminal.process.terminate()
            terminal.wait()
            terminal.close()
    return 0 if all(results) else GOAL_MISSED


if __name__ == "__main__":
    sys.exit(main())
