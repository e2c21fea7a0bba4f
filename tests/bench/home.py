"""Benchmark the home screen on a pty: ``python -m tests.bench.home [TARGETS [RUNS]]``.

The project's records are copies of one real check, multiplied to all targets. First paint is timed
from the start of ``preflight-tui`` until the status is on the terminal, in turns with an empty
project. CPU time covers all threads of the launcher and the console. Opening a run is timed
from Enter until its result is on the terminal, for a run on ``_RUN_TARGETS`` targets.

``python -m tests.bench.home wall`` measures an idle wall of four SSH machines, beside 0.10.0.
``python -m tests.bench.home memory`` measures what refreshes leave behind.
``python -m tests.bench.home columns`` times keys with 200 machines and three facts as columns.
"""

from __future__ import annotations

import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from PIL import Image

from preflight.history.target_history import summary_path
from preflight.records.columns import Columns, save_columns
from preflight.records.last_seen import last_seen_path
from preflight.records.run_folders import RECORD_NAME, create_run_folder, list_runs
from tests.support.bench_run import GOAL_MISSED
from tests.support.releases import Release
from tests.support.sshd import sshd
from tests.tui.terminal import PYTHON, Pty

_STARTS, _KEYS, _IDLE_S = 7, 40, 10.0
_RUN_TARGETS = 200
_WALL_TARGETS, _WALL_MINUTES = 4, 1.5
_LOGIN = "Accepted publickey"


def _command(folder: Path, *args: str) -> None:
    subprocess.run([*PYTHON, "--no-ui", *args], cwd=folder, check=True, capture_output=True)


def _write_fleet(folder: Path, targets: int, runs: int) -> None:
    for args in (["init"], ["check", "site.yml"], ["facts"]):
        _command(folder, *args)
    names = [f"kiosk-{number:04}" for number in range(targets)]
    first, *middle, last = list_runs(folder)[0].record.read_text().splitlines(keepends=True)
    body = "".join("".join(middle).replace("this-machine", name) for name in names)
    record = first.replace('["this-machine"]', json.dumps(names)) + body + last
    for number in range(runs):
        dated = re.sub(
            r'"ts":"[^.]*', f'"ts":"2025-01-01T{number // 60:02}:{number % 60:02}:00', record
        )
        (create_run_folder(folder, f"run-{number}") / RECORD_NAME).write_text(dated)
    summary_path(folder).unlink()
    sighting = json.loads(last_seen_path(folder).read_text())["this-machine"]
    sighting["address"] = "ssh://127.0.0.1:22"
    last_seen_path(folder).write_text(json.dumps(dict.fromkeys(names, sighting)))
    hosts = "".join(f"  - {{name: {name}, address: 127.0.0.1, groups: [hall]}}\n" for name in names)
    (folder / "preflight.yml").write_text(
        f"inventory:\n  groups: {{hall: {{}}}}\n  hosts:\n{hosts}"
    )


def _time_until(terminal: Pty, keys: str, text: str) -> float:
    terminal.data, started = b"", time.perf_counter()
    terminal.type(keys)
    while text.encode() not in terminal.data:
        terminal.read()
        if time.perf_counter() - started > 60:
            raise TimeoutError(text)
    return time.perf_counter() - started


def _drain(terminal: Pty, seconds: float) -> None:
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        terminal.read(left)


@contextmanager
def _home(folder: Path, **env: str) -> Generator[Pty]:
    terminal = Pty(PYTHON, folder, (120, 36), env)
    try:
        yield terminal
    finally:
        terminal.process.terminate()
        terminal.wait()
        terminal.close()


def _first_paint(folder: Path, text: str) -> float:
    with _home(folder) as terminal:
        return _time_until(terminal, "", text)


def _open_runs(folder: Path) -> list[float]:
    """Open different runs in turn, because the console keeps the last one."""
    times: list[float] = []
    with _home(folder) as terminal:
        _time_until(terminal, "", "would change")
        _time_until(terminal, "4j", "Runs (")  # the newest run has only one target
        for _ in range(_STARTS):
            _drain(terminal, 2)
            times.append(_time_until(terminal, "\r", "FINISHED"))
            _drain(terminal, 0.5)
            _time_until(terminal, "Hj", "Runs (")
    return times


def _cpu_s(launcher: int) -> float:
    children = subprocess.check_output(["pgrep", "-P", str(launcher)], text=True).split()
    tasks = [task for pid in (launcher, *children) for task in Path(f"/proc/{pid}/task").iterdir()]
    return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e9


def _tree_cpu_s(pid: int) -> float:
    """Return the CPU time of a process and its descendants, living or not."""
    try:
        ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
        children = " ".join(
            file.read_text() for file in Path(f"/proc/{pid}").glob("task/*/children")
        )
    except OSError:
        return 0
    own = sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")
    return own + sum(_tree_cpu_s(int(child)) for child in children.split())


def _idle_wall(version: str, **env: str) -> tuple[float, float]:
    with tempfile.TemporaryDirectory() as name, sshd(isolated=False) as server:
        folder, log = Path(name), server.folder / "sshd.log"
        Image.linear_gradient("L").resize((1280, 720)).convert("RGB").save(folder / "screen.png")
        host = {
            "address": server.address,
            "port": server.port,
            "username": server.me,
            "private_key": str(server.key_file),
            "known_hosts_file": str(server.known_hosts()),
            "vars": {"screenshot_display": str(folder / "screen.png")},
        }
        hosts = [{"name": f"kiosk-{number}", **host} for number in range(_WALL_TARGETS)]
        (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
        step = "[{shell: {cmd: 'true'}}]"
        (folder / "site.yml").write_text(f"targets: all\ntasks: {step}\nhealth: {step}")
        with _home(folder, **env) as terminal:
            _time_until(terminal, "", "kiosk-0")
            _time_until(terminal, "v", "4 healthy")
            _drain(terminal, 5)
            cpu_s, logins = _tree_cpu_s(terminal.process.pid), log.read_text().count(_LOGIN)
            _drain(terminal, _WALL_MINUTES * 60)
            share = (_tree_cpu_s(terminal.process.pid) - cpu_s) / (_WALL_MINUTES * 60)
            rate = (log.read_text().count(_LOGIN) - logins) / _WALL_TARGETS / _WALL_MINUTES
    print(f"{version}: {share:.1%} of a core, {rate:.1f} logins for each machine and minute")
    return share, rate


def wall() -> int:
    """Return 3 if an idle wall takes over half of the CPU time of 0.10.0, or more logins."""
    with tempfile.TemporaryDirectory() as root:
        old_share, old_rate = _idle_wall("0.10.0", PYTHONPATH=Release("0.10.0", Path(root)).path)
    share, rate = _idle_wall("now")
    return GOAL_MISSED if share > old_share / 2 or rate > old_rate else 0


def _tree_memory_mb(pid: int) -> list[float]:
    pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
    children = " ".join(file.read_text() for file in Path(f"/proc/{pid}").glob("task/*/children"))
    below = [size for child in children.split() for size in _tree_memory_mb(int(child))]
    return [pages * os.sysconf("SC_PAGESIZE") / 1e6, *below]


def memory() -> int:
    """Return 3 if the child, or all processes, grow by over 5 % from 1,000 to 3,000 refreshes."""
    with tempfile.TemporaryDirectory() as name:
        folder, totals, child = Path(name), list[float](), list[float]()
        hosts = [{"name": f"kiosk-{number}", "transport": "local"} for number in range(20)]
        (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
        step = "[{shell: {cmd: 'true'}}]"
        (folder / "site.yml").write_text(f"targets: all\ntasks: {step}\nhealth: {step}")
        with _home(folder) as terminal:
            _time_until(terminal, "", "kiosk-0")
            for count in (1000, 2000, 3000):
                for _ in range(1000 // len(hosts)):
                    _time_until(terminal, "r", "contacting")
                    _time_until(terminal, "", "LIVE")
                _drain(terminal, 40)  # for a round that nobody asks for
                sizes = _tree_memory_mb(terminal.process.pid)
                print(f"after {count} refreshes, MB by process:", *(f"{mb:.1f}" for mb in sizes))
                totals.append(sum(sizes))
                child.append(sizes[2])  # after the launcher and the console
    return GOAL_MISSED if any(each[-1] > 1.05 * each[0] for each in (totals, child)) else 0


def columns() -> int:
    """Return 3 if a kind of key takes over 50 ms, in the median, with three facts as columns."""
    with tempfile.TemporaryDirectory() as name:
        folder, times, cpu_times = Path(name), dict[str, list[float]](), dict[str, list[float]]()
        _write_fleet(folder, _RUN_TARGETS, 10)
        sightings = json.loads(last_seen_path(folder).read_text())
        for number, sighting in enumerate(sightings.values()):
            sighting["facts"]["disks"] = [{"path": "/", "used_gb": number, "free_gb": 9}]
            sighting["own_facts"] = {"celsius": str(number * 7 % 90)}
        last_seen_path(folder).write_text(json.dumps(sightings))
        facts = ("fullest_disk", "own.celsius", "memory.available_gb")
        save_columns(folder, Columns(facts=facts, order="own.celsius"))
        with _home(folder) as terminal:

            def press(kind: str, keys: str, text: str) -> None:
                before = _cpu_s(terminal.process.pid)
                times.setdefault(kind, []).append(_time_until(terminal, keys, text) * 1000)
                _drain(terminal, 0.2)
                cpu_ms = (_cpu_s(terminal.process.pid) - before) * 1000  # also after the paint
                cpu_times.setdefault(kind, []).append(cpu_ms)

            _time_until(terminal, "", "would change")
            _drain(terminal, 2)
            for number in range(1, _KEYS):
                press("mark", " ", f"{number} marked")
                press("move", "j", "kiosk-")
            for turn in range(_STARTS):
                press("open the sort dialog", "s", "Sort by")
                _time_until(terminal, "celsius", "1 listed")
                _drain(terminal, 0.2)
                press("sort", "\r", "↑celsius" if turn % 2 else "↓celsius")
            press("open the filter", "F", "filter:")
            for at, key in enumerate(query := "celsius>40"):
                press("type a filter", key, f": {query[: at + 1]})")
    for kind, each in times.items():
        median, cpu = statistics.median(each), statistics.median(cpu_times[kind])
        print(f"{kind}: median {median:.0f} ms, slowest {max(each):.0f} ms, CPU {cpu:.0f} ms")
    return GOAL_MISSED if any(statistics.median(each) > 50 for each in times.values()) else 0


def main(targets: int = 1000, runs: int = 100) -> int:
    """Print the figures and return 3 if one exceeds its bound."""
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        empty, fleet = Path(first), Path(second)
        (empty / "preflight.yml").write_text("project: empty\n")
        _write_fleet(fleet, targets, runs)
        # Each run updates the cache as it ends, so only an upgrade starts without one.
        with _home(fleet) as terminal:
            painted = _time_until(terminal, "", "reading past runs")
            complete = painted + _time_until(terminal, "", "would change")
        print(f"without a cache: first paint {painted:.2f} s, results {complete:.2f} s")
        pairs = [
            (_first_paint(empty, "not contacted yet"), _first_paint(fleet, "would change"))
            for _ in range(_STARTS)
        ]
        empty_s, fleet_s = map(statistics.median, zip(*pairs, strict=True))
        print(f"first paint: empty {empty_s:.2f} s, {targets} targets {fleet_s:.2f} s")
        steps: list[tuple[str, str]] = []
        for number in range(1, min(_KEYS, targets)):
            steps += [(" ", f"{number} marked"), ("j", f"kiosk-{number:04} ·")]
        steps += [
            ("4", "Runs ("),
            ("1", "Machines ("),
            ("s", "Sort by"),
            ("inv\r", "inventory order ·"),
        ]
        steps += [("F", "filter:")]
        steps += [(key, f": {'kiosk'[: at + 1]})") for at, key in enumerate("kiosk")]
        steps += [("\r", "mark all")]
        with _home(fleet) as terminal:
            _time_until(terminal, "", "would change")
            _drain(terminal, 1)
            latencies: list[float] = []
            for keys, text in steps:
                latencies.append(_time_until(terminal, keys, text))
                _drain(terminal, 0.05)
            _drain(terminal, 3)
            before = _cpu_s(terminal.process.pid)
            _drain(terminal, _IDLE_S)
            idle = (_cpu_s(terminal.process.pid) - before) / _IDLE_S * 100
    with tempfile.TemporaryDirectory() as third:
        _write_fleet(Path(third), min(targets, _RUN_TARGETS), _STARTS)
        openings = _open_runs(Path(third))
    print("opening a run, ms:", *(f"{seconds * 1000:.0f}" for seconds in openings))
    figures = [
        ("opening a finished run from home, ms", statistics.median(openings) * 1000, 200),
        ("first paint, times that of an empty project", fleet_s / empty_s, 1.5),
        ("key to paint at p95, ms", statistics.quantiles(latencies, n=20)[-1] * 1000, 100),
        ("idle CPU, % of a core", idle, 1),
    ]
    for name, value, bound in figures:
        print(f"{name}: {value:.2f} (bound {bound})")
    return GOAL_MISSED if any(value > bound for _, value, bound in figures) else 0


if __name__ == "__main__":
    named = {"wall": wall, "memory": memory, "columns": columns}.get("".join(sys.argv[1:]))
    sys.exit(named() if named else main(*map(int, sys.argv[1:])))
