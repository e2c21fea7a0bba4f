"""The only module that uses Textual's private API, for needs that have no public equivalent.

tests/tui/test_textual_adapter.py fails if a Textual upgrade breaks any of them.

The console discards keys that are pressed before it appears. An Esc that arrives together with the
next key still counts as Esc, except before Tab, Backspace, ``b`` and ``f``, because terminals send
those pairs for Shift+Tab and for editing by word.
"""

# pyright: reportPrivateUsage=false

from __future__ import annotations

import codecs
import os
import re
import select
import sys
import time
import traceback
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from rich.console import RenderableType
from textual._compositor import ChopsUpdate
from textual._xterm_parser import XTermParser
from textual.app import App
from textual.driver import Driver
from textual.events import Event, Key, Resize
from textual.geometry import Region, Size
from textual.keys import Keys
from textual.message import Message
from textual.screen import Screen

from preflight_tui.console.pictures.graphics import Graphics

_Result = TypeVar("_Result")
_ESCAPE = "\x1b"
# After Escape, these begin a longer sequence, or mean Shift+Tab or a word editing key.
_SEQUENCE_CHARACTERS = "[O_\t\x7fbf"
# Replies to the queries about graphics: features and limits, the cell size, and Kitty's.
_REPLY_START = re.compile(r"\x1b(\[\?\d\d?[;c]|\[6;\d+;|_G)")
_PARTIAL_REPLY = re.compile(r"\x1b(\[[?\d;]{,200}|_G[ -~]{,200}\x1b?)")
_REPLY = re.compile(r"\x1b(\[[?\d;]+[cSt]|_G.*\x1b\\)")
_WRITE_SIZE = 8192  # Python can lose parts of a larger write to a Windows console
_POLL_S = 0.1


class TerminalReply(Message):
    """The terminal's answer to a query about graphics."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.text = text


class InputParser(XTermParser):
    """Preserves an Escape that arrives together with the next key, as on a slow connection.

    Textual reports it only before a letter, as Alt+letter, which ``KeyQueue`` splits. Escape
    followed by Enter would otherwise confirm the dialog that the operator meant to dismiss.

    It also collects the terminal's replies, which Textual would report as keys.
    """

    _reply = ""

    def feed(self, data: str) -> Iterable[Message]:
        for character in data or [""]:  # nothing means the end of the input
            longer = self._reply + character
            if self._reply and (_PARTIAL_REPLY.fullmatch(longer) or _REPLY.fullmatch(longer)):
                self._reply = longer
            else:
                self._reply = ""
                yield from super().feed(character)
            if _REPLY.fullmatch(self._reply):
                yield TerminalReply(self._reply)
                self._reply = ""

    def _sequence_to_key_events(self, sequence: str, alt: bool = False) -> Iterable[Key]:
        if _REPLY_START.fullmatch(sequence):
            self._reply = sequence
            yield Key(Keys.Ignore, sequence)
            return
        if sequence == f"{_ESCAPE}\b":  # Alt+Backspace, where Backspace sends Ctrl+H
            sequence = f"{_ESCAPE}\x7f"
        if (
            len(sequence) == 2
            and sequence[0] == _ESCAPE
            and sequence[1] not in _SEQUENCE_CHARACTERS
        ):
            sequence, alt = sequence[1], True
        if alt and not sequence.isalpha():
            yield Key("escape", _ESCAPE)
            alt = False
        yield from super()._sequence_to_key_events(sequence, alt)


# Textual's drivers create their parser inside the input loop, so each needs its own loop here.
if sys.platform == "win32":
    from ctypes import byref, wintypes

    from textual.drivers import win32
    from textual.drivers.windows_driver import WindowsDriver

    _KEY_EVENT, _RESIZE_EVENT = 1, 4

    class _InputThread(win32.EventMonitor):
        """Reads the Windows console's input records."""

        def run(self) -> None:
            parser = InputParser()
            decode = codecs.getincrementaldecoder("utf-16-le")("replace").decode
            handle = win32.GetStdHandle(win32.STD_INPUT_HANDLE)
            record, count = win32.INPUT_RECORD(), wintypes.DWORD()
            while not self.exit_event.is_set():
                messages = ()
                if win32.wait_for_handles([handle], int(_POLL_S * 1000)) is None:
                    messages = parser.tick()
                elif not win32.KERNEL32.ReadConsoleInputW(handle, byref(record), 1, byref(count)):
                    return  # the console has been closed
                elif record.EventType == _RESIZE_EVENT:
                    size = record.Event.WindowBufferSizeEvent.dwSize
                    self.on_size_change(size.X, size.Y)
                elif record.EventType == _KEY_EVENT and (key := record.Event.KeyEvent).bKeyDown:
                    if key.dwControlKeyState and not key.wVirtualKeyCode:  # only a modifier
                        continue
                    if text := decode(key.uChar.UnicodeChar.encode("utf-16-le", "surrogatepass")):
                        messages = parser.feed(text)
                for message in messages:
                    self.process_event(message)

    class _TerminalDriver(WindowsDriver):
        """Reads input with :class:`InputParser`."""

        def start_application_mode(self) -> None:
            self.exit_event.set()  # makes Textual's input thread end before it reads anything
            super().start_application_mode()
            assert self._event_thread is not None
            self._event_thread.join()
            self.exit_event.clear()
            self._event_thread = _InputThread(
                self._loop, self._app, self.exit_event, self.process_message
            )
            self._event_thread.start()

else:
    from textual.drivers.linux_driver import LinuxDriver

    class _TerminalDriver(LinuxDriver):
        """Reads input with :class:`InputParser`."""

        def run_input_thread(self) -> None:
            parser = InputParser()
            decode = codecs.getincrementaldecoder("utf-8")("replace").decode
            while not self.exit_event.is_set():
                if not select.select([self.fileno], [], [], _POLL_S)[0]:
                    messages = parser.tick()
                elif data := os.read(self.fileno, 4096):
                    messages = parser.feed(text) if (text := decode(data)) else ()
                else:
                    return  # the terminal has been closed
                for message in messages:
                    self.process_message(message)
            # Let pending mouse reports arrive, so that Textual flushes them before the shell reads.
            time.sleep(_POLL_S)


class AppAdapter(App[int]):
    """Adds the input parser, crash reports without secrets, graphics and a mouse switch."""

    crash_report: Path | None = None
    """The file that receives the traceback of an unhandled exception."""

    def __init__(self) -> None:
        super().__init__()
        self.graphics = Graphics(self, self.write_to_terminal)

    def get_driver_class(self) -> type[Driver]:
        """Return this platform's terminal driver."""
        return _TerminalDriver

    def write_to_terminal(self, sequence: str) -> None:
        """Send a control sequence through the driver, so that it cannot split a frame."""
        if self._driver is not None:
            for start in range(0, len(sequence), _WRITE_SIZE):
                self._driver.write(sequence[start : start + _WRITE_SIZE])

    def on_terminal_reply(self, reply: TerminalReply) -> None:
        self.graphics.take_reply(reply.text)

    def _display(self, screen: Screen[object], renderable: RenderableType | None) -> None:
        """Follow a frame with the graphics. No public hook says what the frame has repainted."""
        super()._display(screen, renderable)  # pyright: ignore[reportUnknownMemberType]
        if renderable is None or self._batch_count or not self._running:
            return
        if self.graphics.is_in_use:
            repainted = [self.size.region]
            if isinstance(renderable, ChopsUpdate):
                repainted = [Region(x, y, end - x, 1) for y, x, end in renderable.spans]
            self.graphics.draw(repainted)

    @property
    def _background_screens(self) -> list[Screen[object]]:
        """Textual would repaint the whole wall, and so resend it, for each change behind it."""
        stack = self.screen_stack
        if stack and stack[-1].is_modal and stack[-1].styles.background.a == 1:
            return []
        return super()._background_screens  # pyright: ignore[reportUnknownMemberType, reportUnknownVariableType]

    def forget_screen(self, name: str) -> None:
        """Uninstall a screen even if it is displayed, so that it is removed when it is replaced."""
        del self._installed_screens[name]  # pyright: ignore[reportUnknownMemberType]

    def toggle_mouse(self) -> bool:
        """Toggle mouse reporting and return whether it is now on. This survives a suspend."""
        driver = self._driver
        if driver is None:
            return False
        enabled = not driver._mouse
        if not driver.is_headless:
            driver._mouse = True  # otherwise both methods do nothing
            getattr(driver, "_enable_mouse_support" if enabled else "_disable_mouse_support")()
        driver._mouse = enabled
        return enabled

    def on_resize(self) -> None:
        """Pass the new size on. Textual's timer for that can be skipped under load, for good."""
        self.call_later(self._check_resize)

    def _fatal_error(self) -> None:
        """Save the traceback and exit. Textual would print it with locals, which expose secrets."""
        if self.crash_report is not None:
            with suppress(OSError):
                self.crash_report.parent.mkdir(parents=True, exist_ok=True)
                self.crash_report.write_text(traceback.format_exc(), encoding="utf-8")
        self.panic()


class ScreenAdapter(Screen[_Result]):
    """A screen that comes to rest after quick resizes."""

    async def on_event(self, event: Event) -> None:
        """Lay out only for the terminal's present size.

        Each layout at a new size sends the screen another resize. Two sizes that wait in its
        queue would therefore take turns for ever.
        """
        if isinstance(event, Resize):
            event.size = self.app.size  # pyright: ignore[reportUnknownMemberType]
        await super().on_event(event)


def relayout(screen: Screen[None], size: Size) -> None:
    """Lay out a screen immediately, even if a dialog covers it."""
    screen._screen_resized(size)
