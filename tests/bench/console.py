"""Measure the console against its performance budgets.

Run ``python -m tests.bench.console`` on an idle machine. Painting is measured in this process
without a terminal, which would add about a third. The rest uses a console process on a pty.
"""

from __future__ import annotations

import asyncio
import statistics
import time
from collections.abc import Callable

from preflight.events import Change, TaskStarted, encode
from preflight_tui.console import gc_scheduler
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.feed.feeds import MemoryFeed
from preflight_tui.console.feed.source import RunSource
from preflight_tui.console.interface import Options
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.demo.scene import Scene
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.logs.log import LineIndex
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.bench import console_terminal
from tests.bench.console_engine import BATCH, TARGET, TASK, TS, flood


def report(name: str, value: float, limit: float, unit: str) -> None:
    """Print a measurement with its limit and verdict."""
    verdict = "ok  " if value <= limit else "OVER"
    print(f"{verdict} {name:<58} {value:9.2f} {unit:<3} (limit {limit:g})")


def console(lines: list[bytes], options: Options | None = None) -> ConsoleApp:
    """Create a console preloaded with events, using the production GC settings."""
    feed = MemoryFeed([], live=True)
    store = Store(EngineClock())
    for line in lines:
        feed.record.add(line)
    store.feed_all(lines)
    app = ConsoleApp(RunSource(Bridge(store, feed, feed.record)), options)
    gc_scheduler.install()
    return app


async def frame_in_a_flood() -> None:
    """Measure the CPU time per frame of the run screen at 200x50 and 50,000 lines/s."""
    app = console(SCENES["fleet"]().lines)
    feed = app.bridge.feed
    assert isinstance(feed, MemoryFeed)
    async with app.run_test(size=(200, 50)) as pilot:
        app.paint(None)
        await pilot.pause()
        costs: list[float] = []
        for _ in range(40):  # each stands for a tenth of a second
            feed.push(flood(5_000))
            await pilot.pause()
            start = time.process_time()
            app.bridge.drain(1.0)
            app.paint(app.collect())
            await pilot.pause()
            costs.append((time.process_time() - start) * 1000)
        frame = statistics.median(costs)
        report("frame of the run screen, 200x50, in 50,000 lines/s", frame, 30, "ms")


async def matrix_updates() -> None:
    """Measure updating and painting 200 cells at 120x36."""
    lines = SCENES["fleet"]().lines
    app = console(lines)
    async with app.run_test(size=(120, 36)) as pilot:
        app.paint(None)
        await pilot.pause()
        costs: list[float] = []
        for turn in range(20):
            events = [
                TaskStarted(
                    target=f"web-{number:03}",
                    task=f"t{20 + turn:02}",
                    name="x",
                    module="y",
                    index=20 + turn,
                    phase="check",
                    ts=TS,
                )
                for number in range(1, 201)
            ]
            raw = [encode(event).rstrip(b"\n") for event in events]
            start = time.process_time()
            app.store.feed_all(raw)
            app.paint(app.collect())
            await pilot.pause()
            costs.append((time.process_time() - start) * 1000)
        report("update and paint 200 cells, 120x36", statistics.median(costs), 20, "ms")


def append_lines() -> None:
    """Measure the CPU time to append a line, in batches and singly."""
    store = Store(EngineClock())
    store.feed_all(SCENES["fleet"]().lines)
    lines = flood(1_000_000)
    start = time.process_time()
    store.feed_all(lines)
    spent = time.process_time() - start
    assert len(store.log((TARGET, TASK))) > 1_000_000
    count = len(lines) * BATCH
    report("append one line, in batches", spent / count * 1e6, 5, "us")
    index = LineIndex()
    start = time.process_time()
    for number in range(200_000):
        index.append(number * 100, 100, 1)
    report("append a single line to the index", (time.process_time() - start) * 5, 5, "us")


async def review(name: str, lines: list[bytes]) -> None:
    """Measure opening and using the review of 200 targets x 20 tasks at 80x24."""
    app = console(lines[:-1], Options(review=True))
    async with app.run_test(size=(80, 24)) as pilot:
        app.paint(None)
        await pilot.pause()
        start = time.process_time()
        app.store.feed_all(lines[-1:])
        app.paint(app.collect())
        while not (
            app.screen.query("#changes") and app.screen.query_one("#changes", ListPane).lines
        ):
            await pilot.pause()
        await pilot.pause()  # until nothing is left to be painted
        cost = (time.process_time() - start) * 1000
        report(f"{name}: from the last check to the review", cost, 100, "ms")
        keys = ["down", "space", "down", "a", "a", "tab", "down", "tab", "down", "space", "end"]
        costs: list[float] = []
        for key in keys * 3:
            start = time.process_time()
            await pilot.press(key)
            costs.append((time.process_time() - start) * 1000)
        report(f"{name}: key to paint, the slowest of {len(costs)}", max(costs), 100, "ms")


def all_different() -> list[bytes]:
    """Return a check of 200 targets x 20 tasks in which every change is distinct."""
    scene = Scene()
    targets = [f"kiosk-{number:03}" for number in range(200)]
    scene.start(targets, [(f"task {number}", "file") for number in range(20)], "check")
    for target in targets:
        scene.contact(target)
        for task in range(20):
            change = Change(path="/etc/x", before="a\nb\n", after=f"a\n{target} {task}\n")
            scene.end(target, task, "changed", changes=[change], difference=f"{target}{task}")
        scene.close(target)
    scene.finish(ok=200)
    return scene.lines


def main() -> None:
    """Measure everything."""
    append_lines()
    steps: list[Callable[[], object]] = [
        lambda: asyncio.run(frame_in_a_flood()),
        lambda: asyncio.run(matrix_updates()),
        lambda: asyncio.run(review("200 x 20 reviewed", SCENES["review"]().lines)),
        lambda: asyncio.run(review("the same, all different", all_different())),
    ]
    for step in steps:
        step()
    console_terminal.measure(report)


if __name__ == "__main__":
    main()
