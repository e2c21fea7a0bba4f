"""Drive a headless console that has an in-memory feed and a frozen clock."""

from __future__ import annotations

import math
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager

import pytest
from textual.command import CommandPalette

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.feed.feeds import MemoryFeed
from preflight_tui.console.feed.source import RunSource
from preflight_tui.console.interface import Options
from preflight_tui.console.keys.user_keys import UserKeys
from preflight_tui.console.screens.dialogs import Dialog
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.support.waiting import default_timeout
from tests.tui.pilot import DeterministicPilot

_POLL_S = 0.01


class RecordingApp(ConsoleApp):
    """A console that records the command of the next run instead of starting an engine."""

    next_command: list[str] | None = None

    def start_run(self, argv: list[str], on_failure: object = None) -> None:
        self.next_command = argv


class Console:
    """A console under test, with its app, feed and screen text."""

    def __init__(self, app: ConsoleApp, feed: MemoryFeed | None = None) -> None:
        self.app = app
        self.feed = feed
        self.pilot = DeterministicPilot(app)

    @property
    def text(self) -> str:
        """Everything that can be read on the screen."""
        width, height = self.app.size
        lines = [strip.text for strip in self.pilot.strips()]
        return "\n".join(line[:width].rstrip() for line in lines[:height])

    async def press(self, *keys: str) -> None:
        """Press keys and wait for their effects, including a search in the command palette."""
        await self.pilot.press(*keys)
        workers = self.app.workers
        await self.until(lambda: not any(isinstance(job.node, CommandPalette) for job in workers))
        await self.pilot.pause()

    async def click(self, text: str) -> None:
        """Click the last occurrence of a text."""
        lines = self.text.splitlines()
        row = max(number for number, line in enumerate(lines) if text in line)
        await self.click_at(lines[row].rindex(text), row)

    async def click_at(self, x: int, y: int) -> None:
        """Click a cell and wait for the effects."""
        await self.pilot.click(offset=(x, y))
        await self.press()

    async def until(self, condition: Callable[[], object]) -> None:
        """Wait until a condition holds."""
        async with default_timeout():
            while not condition():
                if not self.app.at_home:
                    self.app.tick()
                await self.pilot.pause(_POLL_S)

    async def sees(self, *texts: str) -> None:
        """Wait until the screen shows all of the texts."""

        def shown() -> bool:
            text = self.text  # render only once
            return all(each in text for each in texts)

        try:
            await self.until(shown)
        except TimeoutError:
            missing = [text for text in texts if text not in self.text]
            pytest.fail(f"{missing} not on the screen:\n{self.text}")
        if isinstance(self.app.screen, Dialog):  # who has read it has also paused
            await self.pilot.pause()
            self.app.screen.stray_until = -math.inf

    async def push(self, lines: list[bytes]) -> None:
        """Send more events and wait until they are displayed."""
        expected = self.app.store.events + self.app.store.unknown + len(lines)
        self.feed.push(lines)
        await self.until(lambda: self.app.store.events + self.app.store.unknown >= expected)
        self.app.paint(self.app.collect())
        await self.pilot.pause()


Opener = Callable[..., AbstractAsyncContextManager[Console]]


@asynccontextmanager
async def open_console(
    lines: list[bytes],
    *,
    size: tuple[int, int] = (120, 36),
    live: bool = True,
    options: Options | None = None,
    user_keys: dict[str, str] | None = None,
    keys: tuple[str, ...] = (),
    time_sliced: bool = False,
) -> AsyncGenerator[Console]:
    """Open a console on record lines and press ``keys``.

    Unless ``time_sliced`` is set, each batch of lines is read whole, so that the cursor's position
    does not depend on the machine's speed.
    """
    monotonic = time.monotonic if time_sliced else lambda: 0.0
    feed = MemoryFeed(lines, live=live)
    app = RecordingApp(
        RunSource(Bridge(Store(EngineClock()), feed, feed.record, monotonic=monotonic)),
        options or Options(run_id="7f3a"),
        user_keys=UserKeys(user_keys or {}, []),
    )
    async with app.run_test(size=size, notifications=True):
        console = Console(app, feed)
        await console.until(lambda: app.store.events + app.store.unknown >= len(lines))
        if not live:
            await console.until(lambda: app.bridge.ended)
        app.paint(None)
        await console.pilot.pause()
        await console.press(*keys)
        yield console


@asynccontextmanager
async def open_app(app: ConsoleApp, size: tuple[int, int] = (80, 24)) -> AsyncGenerator[Console]:
    """Open an application that has no in-memory feed."""
    async with app.run_test(size=size, notifications=True):
        console = Console(app)
        await console.pilot.pause()
        yield console


def scene_lines(name: str) -> list[bytes]:
    """Return the record lines of a scene."""
    return SCENES[name]().lines
