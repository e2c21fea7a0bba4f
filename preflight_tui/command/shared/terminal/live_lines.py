"""Keep a few lines up to date below a terminal's other output.

Between frames, the cursor rests on an empty line *above* them, so erasing them means erasing all
below the cursor. That needs no count of lines, which a resize would make wrong by wrapping them
anew; rich's ``Live`` counts. The empty line also takes the echo of Ctrl-C and other keys. No mode
of the terminal stays changed, so there is nothing to restore if the process is killed.

On narrowing, tmux can push lines from the top of the screen into its history. Those stay there,
since a program can only erase the history as a whole.
"""

from __future__ import annotations

import asyncio
import logging
import os
import threading
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager, suppress
from typing import TextIO

from preflight.system.terminal import before_suspend, is_foreground
from preflight_tui.command.shared.terminal.colours import paint
from preflight_tui.command.shared.terminal.stdout import NonBlockingWriter
from preflight_tui.views.text.cells import cell_width, fit_width
from preflight_tui.views.text.parts import Parts

_FRAME_S = 0.15
_ERASE = (
    "\r\x1b[K\x1b[C\x1b[J\r"  # from the second column: tmux saves a screen that is erased whole
)
_NO_WRAP, _WRAP = "\x1b[?7l", "\x1b[?7h"
_STDOUT = 1

_shown: set[LiveLines] = set()
_screen = threading.Lock()  # held while a frame is drawn, or a prompt waits
_held_notices: list[list[Callable[[], None]]] = []  # a list for each open prompt


@contextmanager
def without_live_lines() -> Generator[None]:
    """Leave the terminal to a prompt, such as for a secret that is first needed during a run."""
    with _screen:
        for lines in list(_shown):
            lines.erase()
        yield


@contextmanager
def paused_live_lines(reminder: str) -> Generator[None]:
    """Like :func:`without_live_lines`, for a prompt that waits in the event loop.

    Other machines still print meanwhile. ``reminder`` follows their lines, so that the question
    stays in view.
    """
    paused = list(_shown)
    for lines in paused:
        lines.reminder = reminder
        lines.erase()
    _held_notices.append([])
    try:
        yield
    finally:
        for lines in paused:
            lines.reminder = ""
        for show in _held_notices.pop():
            with suppress(OSError):  # the terminal may have hung up
                show()


def after_prompt(show: Callable[[], None]) -> None:
    """Show a notice now or, if a prompt waits, as soon as that has ended."""
    if _held_notices:
        _held_notices[-1].append(show)
    else:
        show()


def terminal_size() -> tuple[int, int]:
    """Return the columns and lines of the terminal on stdout."""
    columns = lines = 0
    with suppress(OSError):
        columns, lines = os.get_terminal_size(_STDOUT)
    return columns or 80, lines or 24


class LiveLines:
    """Shows what ``describe`` returns for the terminal's width. ``out`` must lead to stdout."""

    def __init__(
        self, out: TextIO, describe: Callable[[int], list[Parts]], *, colour: bool
    ) -> None:
        self._out = out
        self._describe = describe
        self._colour = colour
        self.reminder = ""  # set while a prompt waits
        self._is_drawn = False
        self._task: asyncio.Task[None] | None = None
        self._pid = os.getpid()

    def start(self) -> None:
        """Draw frames until :meth:`stop`, or until the event loop ends."""
        self._task = asyncio.create_task(self._animate())

    def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()

    def print(self, lines: Sequence[Parts]) -> None:
        """Write lines that stay."""
        text = "".join(f"{paint(line, colour=self._colour)}\n" for line in lines)
        if text and self.reminder:
            text = f"\n{text}{self.reminder}"
        self._out.write(_ERASE + text if self._is_drawn else text)
        self._is_drawn = False
        self._out.flush()

    def erase(self) -> None:
        """Remove the lines until the next frame. This is safe in a signal handler."""
        if self._is_drawn and os.getpid() == self._pid and not self._is_stalled():  # not in a fork
            self._is_drawn = False
            with suppress(OSError):
                os.write(_STDOUT, _ERASE.encode())

    async def _animate(self) -> None:
        def make_room(_record: logging.LogRecord) -> bool:
            self.erase()
            return True

        stderr_log = logging.lastResort or logging.NullHandler()
        stderr_log.addFilter(make_room)
        _shown.add(self)
        try:
            with before_suspend(self.erase), suppress(OSError):  # the next print reports it
                while True:
                    await asyncio.sleep(_FRAME_S)
                    if self.reminder:
                        continue
                    if is_foreground() and not self._is_stalled() and _screen.acquire(False):
                        try:
                            self._draw()
                        finally:
                            _screen.release()
        finally:
            stderr_log.removeFilter(make_room)
            _shown.remove(self)
            self.erase()

    def _is_stalled(self) -> bool:
        writer: object = self._out.buffer
        return isinstance(writer, NonBlockingWriter) and not writer.is_ready

    def _draw(self) -> None:
        width, height = terminal_size()
        lines = self._describe(width - 1)[: max(1, height - 2)]
        rows = "".join(
            f"\r\n\x1b[K{paint(_clipped(line, width - 1), colour=self._colour)}" for line in lines
        )
        self._is_drawn = True
        self._out.write(f"{_NO_WRAP}\r\x1b[K{rows}\x1b[J\x1b[{len(lines)}A\r{_WRAP}")
        self._out.flush()


def _clipped(line: Parts, width: int) -> Parts:
    clipped: Parts = []
    for text, style in line:
        if cell_width(text) > width:
            return [*clipped, (fit_width(text, width), style)]
        clipped.append((text, style))
        width -= cell_width(text)
    return clipped
