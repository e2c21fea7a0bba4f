"""Serialize key handling, because a slow connection delivers several keys at once.

Textual dispatches keys immediately but applies their effects through messages. Without a queue, the
next key could act on the previous target, or on the screen below a new dialog.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterable

from textual import events
from textual.app import App
from textual.dom import DOMNode
from textual.widgets import Input

_HANDLE_TIMEOUT_S = 5.0  # generous for slow machines, but a stuck handler must not block input
_DELETE_WORD_KEYS = ("alt+backspace", "ctrl+backspace")


class KeyQueue:
    """Delays each key or paste until the previous one has taken effect."""

    def __init__(self, app: App[int]) -> None:
        self.is_busy = False
        """Whether a key has yet to take effect."""
        self._app = app
        self._queue: asyncio.Queue[events.Event] = asyncio.Queue()
        self._released: set[events.Event] = set()

    def admit(self, event: events.Event) -> bool:
        """Return whether to handle an event now. Otherwise queue it to be posted again."""
        if not isinstance(event, events.Key | events.Paste) or event.is_forwarded:
            return True
        if event in self._released:
            self._released.remove(event)
            return True
        for key in self._split_alt(event):
            self._queue.put_nowait(key)
        self.is_busy = True
        return False

    def _split_alt(self, event: events.Key | events.Paste) -> Iterable[events.Event]:
        """Split an unbound Alt+key into Escape and the key, which send the same bytes.

        Otherwise a dialog dismissed with Escape would take the next key as its answer.
        """
        if not isinstance(event, events.Key) or not event.key.startswith("alt+"):
            return (event,)
        if not event.character or event.key in self._app.screen.active_bindings:
            return (event,)
        return events.Key("escape", "\x1b"), events.Key(event.character, event.character)

    def _for_focused_field(self, event: events.Event) -> events.Event:
        """Make Alt+Backspace and Ctrl+Backspace delete the previous word, as Ctrl+W does.

        Textual's fields, including the one of its command palette, would delete the next word.
        """
        is_delete_word = isinstance(event, events.Key) and event.key in _DELETE_WORD_KEYS
        if is_delete_word and isinstance(self._app.focused, Input):
            return events.Key("ctrl+w", None)
        return event

    async def run(self) -> None:
        """Post the queued keys one at a time."""
        while True:
            event = self._for_focused_field(await self._queue.get())
            self._released.add(event)
            self._app.post_message(event)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(_HANDLE_TIMEOUT_S):
                    await self._wait_handled()
            self.is_busy = not self._queue.empty()

    async def _wait_handled(self) -> None:
        """Wait until a key and the messages it caused have bubbled up to the app."""
        for _ in range(2):
            for node in (self._app, *self._bubble_path()):
                done = asyncio.Event()
                if node.call_later(done.set):
                    await done.wait()

    def _bubble_path(self) -> Iterable[DOMNode]:
        if not self._app.screen_stack:
            return ()
        first = self._app.focused or self._app.screen
        return (node for node in first.ancestors_with_self if node is not self._app)
