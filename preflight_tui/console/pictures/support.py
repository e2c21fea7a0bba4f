"""What the terminal can draw, learned from its replies whenever they arrive."""

from __future__ import annotations

import re
import struct
import sys
from collections.abc import Mapping
from contextlib import suppress
from typing import NamedTuple

from textual.geometry import Size

from preflight_tui.console.pictures.characters import BLOCK, DOTS

VARIABLE = "PREFLIGHT_PICTURES"
CHOICES = ("blocks", "sixel", "kitty")

_ASK_KITTY = "\x1b_Gi=1,s=1,v=1,a=q,t=d,f=24;AAAA\x1b\\"
_ASK_LIMITS = "\x1b[16t\x1b[?1;1;0S\x1b[?2;1;0S"  # a cell's size; Sixel's colours and size
_ASK_FEATURES = "\x1b[c"
_SIXEL_FEATURE = 4
_MIN_COLOURS, _MAX_COLOURS = 16, 256
_USUAL_CELL = Size(10, 20)
_MAX_CELL_SIDE = 200


class Support(NamedTuple):
    """The terminal's abilities, and the operator's ``choice``, which outranks them."""

    choice: str = ""
    has_sixel: bool = False
    has_kitty: bool = False
    known_cell: Size | None = None
    colours: int = _MAX_COLOURS
    largest: Size = Size(1000, 1000)  # xterm's limit, for terminals that name none

    @property
    def protocol(self) -> str:
        """The graphics to use: ``sixel``, ``kitty``, or "" for none."""
        if self.choice:
            return "" if self.choice == "blocks" else self.choice
        # Sixel is measured in pixels, so with a guessed cell it would spill over its frame.
        if self.has_sixel and self.known_cell and self.colours >= _MIN_COLOURS:
            return "sixel"
        return "kitty" if self.has_kitty else ""

    @property
    def cell(self) -> Size:
        """The pixels that one cell shows at true scale."""
        if self.protocol:
            return self.known_cell or _USUAL_CELL
        return BLOCK if self.choice else DOTS

    def questions(self, environ: Mapping[str, str]) -> str:
        """Return the queries to send to the terminal."""
        if self.choice:
            return _ASK_LIMITS if self.protocol else ""
        if environ.get("TERM", "").startswith(("tmux", "screen")) or {"TMUX", "STY"} & {*environ}:
            return ""  # a multiplexer answers for itself, and not for the terminal around it
        return _ASK_LIMITS + _ASK_KITTY + _ASK_FEATURES

    def with_reply(self, reply: str) -> Support:
        """Add what a reply says. An error says nothing."""
        if reply.endswith(";OK\x1b\\"):
            return self._replace(has_kitty=True)
        match reply[-1], [int(number) for number in re.findall("[0-9]+", reply)]:
            case "c", [_, *features]:
                return self._replace(has_sixel=_SIXEL_FEATURE in features)
            case "t", [6, height, width]:
                return self.with_cell(Size(width, height))
            case "S", [1, 0, colours] if colours:
                return self._replace(colours=min(colours, _MAX_COLOURS))
            case "S", [2, 0, width, height] if width and height:
                return self._replace(largest=Size(width, height))
            case _:
                return self

    def with_cell(self, cell: Size) -> Support:
        """Add the size of a cell, if it is plausible."""
        return self._replace(known_cell=cell) if cell and max(cell) <= _MAX_CELL_SIDE else self


def cell_of_window() -> Size:
    """Return a cell's size as the system knows it, or else zero. xterm may refuse to tell it."""
    if sys.platform != "win32":
        import fcntl
        import termios

        with suppress(OSError, ZeroDivisionError):
            window = fcntl.ioctl(0, termios.TIOCGWINSZ, bytes(8))
            lines, columns, width, height = struct.unpack("4H", window)
            return Size(width // columns, height // lines)
    return Size(0, 0)
