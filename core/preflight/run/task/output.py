"""Batch a task's output lines into events, and keep the last ones for error reports.

A line whose end may be the start of a secret is held back until the next line arrives.

The wait is at most a quarter of a second. If no line follows, that start is masked if it has at
least four characters. A shorter one may be visible.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from math import inf

from preflight.events import Line, Stream, TaskOutput
from preflight.events.bus import MoreOutput
from preflight.events.whole_lines import LineTail, as_line
from preflight.run.context import EmitLines

_FLUSH_S = 0.05
"""The minimum interval between a task's output events."""
_WAIT_S = 0.25
"""The longest time a line is held back before it is emitted masked."""
_BATCH_LINES = 500
_BATCH_CHARS = 64 * 1024
_LINE_CHARS = 64 * 1024  # keeps events small, even if a plugin sends a huge line
_TAIL_LINES = 20


class TaskOutputBuffer:
    """Emits lines in batches. Call :meth:`end` before reporting the task's result."""

    def __init__(self, target: str, task: str, emit: EmitLines) -> None:
        self._target = target
        self._task = task
        self._emit = emit
        self._lines: list[Line] = []
        self._chars = 0
        self._tail = LineTail(_TAIL_LINES)
        self._item = ""
        self._timer: asyncio.TimerHandle | None = None
        self._next_flush_at = 0.0
        self._hold_until = inf  # the deadline of the held-back lines
        self._loop = asyncio.get_running_loop()

    @property
    def tail(self) -> list[str]:
        """The last twenty lines that were shown, each whole and in its last state."""
        return list(self._tail)

    def for_item(self, index: int) -> Callable[[Stream, str], None]:
        """Return an output callback that attributes lines to one item."""
        item = str(index)
        return lambda stream, text: self.add(stream, text, item)

    def add(self, stream: Stream, text: str, item: str = "") -> None:
        """Add a line, split if it is huge. ``item`` is the index of its loop item, if any."""
        if len(text) <= _LINE_CHARS:  # as every part of a line is
            self._add(stream, text, item)
            return
        for start in range(0, len(text), _LINE_CHARS):
            self._add(stream, text[start : start + _LINE_CHARS], item)

    def _add(self, stream: Stream, text: str, item: str) -> None:
        if item != self._item:
            self.flush()
            self._item = item
        self._lines.append(as_line(stream, text))
        self._chars += len(text)
        if len(self._lines) >= _BATCH_LINES or self._chars >= _BATCH_CHARS:
            self._send("soon")
            if len(self._lines) >= _BATCH_LINES or self._chars >= _BATCH_CHARS:
                self.flush()
        else:
            self._schedule_send(min(self._next_flush_at, self._hold_until))

    def flush(self) -> None:
        """Emit the buffered lines, expecting that more may follow."""
        self._send("later")

    def end(self, item: str | None = None) -> None:
        """Emit the buffered lines, now that the phase or the specified ``item`` has finished."""
        self._send("no" if item in (None, self._item) else "later")

    def _schedule_send(self, deadline: float) -> None:
        if self._timer is not None:
            if self._timer.when() <= deadline:
                return
            self._timer.cancel()
        self._timer = self._loop.call_at(deadline, self._on_timer)

    def _on_timer(self) -> None:
        self._send("soon" if self._loop.time() < self._hold_until else "later")

    def _send(self, more: MoreOutput) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if not self._lines:
            return
        now = self._loop.time()
        self._next_flush_at = now + _FLUSH_S
        lines = TaskOutput(target=self._target, task=self._task, lines=self._lines, item=self._item)
        shown, self._lines = self._emit(lines, more)
        self._tail.extend(shown)
        self._chars = sum(len(line.text) for line in self._lines)
        if not self._lines:
            self._hold_until = inf
            return
        if shown or self._hold_until == inf:  # a different line is now held back
            self._hold_until = now + _WAIT_S
        self._schedule_send(self._hold_until)
