"""A pilot that does not depend on timing. This is the only test code that uses Textual's internals.

Textual's pilot considers an app idle after 20 ms without CPU use, which is also true of a process
that is stalled on a busy machine. This one inspects the message queues instead.
"""

from __future__ import annotations

import asyncio

from textual.dom import DOMNode
from textual.events import Key, Resize
from textual.geometry import Size
from textual.keys import _character_to_key, key_to_character
from textual.pilot import Pilot
from textual.strip import Strip

from tests.support.waiting import default_timeout, eventually, yield_to_loop

_MAX_ROUNDS = 200  # bounds an app that posts messages forever
_MAX_ITERATIONS = 1000  # bounds an event loop that is never idle


class DeterministicPilot(Pilot[int]):
    """Drives a ``BaseApp``, and returns from each step when its effects have been painted."""

    def strips(self) -> list[Strip]:
        """Return the styled lines of the topmost screen."""
        return self.app.screen._compositor.render_strips()

    async def press(self, *keys: str) -> None:
        """Press keys, given as characters or by Textual's names."""
        for key in keys:
            name = _character_to_key(key) if len(key) == 1 else key
            self.app.post_message(Key(name, key if len(key) == 1 else key_to_character(name)))
            await self.pause()

    def begin_resize(self, width: int, height: int) -> None:
        """Resize the terminal without waiting for the effects."""
        size = self.app._driver._size = Size(width, height)
        self.app.post_message(Resize(size, size))

    async def resize_terminal(self, width: int, height: int) -> None:
        """Resize the terminal. Textual passes the new size to the screen on a timer."""
        await super().resize_terminal(width, height)
        await eventually(lambda: self.app._resize_timer is None)
        await self.pause()

    async def pause(self, delay: float | None = None) -> None:
        """Wait until no key, message or repaint is pending."""
        await asyncio.sleep(delay or 0)
        await self._flush_top_screen()
        # A screen behind a dialog repaints on its own timer, and never reports that it is clean.
        for screen in self.app.screen_stack[:-1]:
            if screen.is_current and self.app.is_running:
                screen._on_timer_update()
                await self._flush_top_screen()

    async def _flush_top_screen(self) -> None:
        app = self.app
        for _ in range(_MAX_ROUNDS):
            nodes = self._nodes()
            await _drain(nodes)
            if not app.screen_stack or not app.is_running:
                return
            screen = app.screen
            screen._on_timer_update()
            if not (
                screen._callbacks
                or screen._layout_required
                or screen._dirty_widgets
                or app.key_queue.is_busy
                or any(node.message_queue_size or node._next_callbacks for node in nodes)
                or nodes != self._nodes()
            ):
                return

    def _nodes(self) -> list[DOMNode]:
        app = self.app
        return [app, *(app.screen.walk_children(with_self=True) if app.screen_stack else ())]


async def _drain(nodes: list[DOMNode]) -> None:
    """Wait until the event loop has nothing to do and each node awaits its next message."""
    for _ in range(_MAX_ITERATIONS):
        await yield_to_loop()
        if not asyncio.get_running_loop()._ready:
            break
    async with default_timeout():
        while not all(map(_is_idle, nodes)):
            await yield_to_loop()


def _is_idle(node: DOMNode) -> bool:
    ready = node._message_queue.ready_event
    return bool(ready._waiters and not ready.is_set()) or node._closing or not node.is_running
