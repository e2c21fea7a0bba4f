"""Sanitize untrusted text, all of which must pass through here before it is displayed.

Names and messages show their control characters escaped. The output of programs is written for a
terminal, so its colours and overwrites are followed, and its other control sequences removed.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple, TypeAlias

from preflight.system.patterns import lazy_pattern
from preflight.system.terminal_text import cells, last_redraw, simplified, without_colours
from preflight.text import escape_controls
from preflight_tui.views.text.cells import cell_width

TAB_CELLS = 8

Colour: TypeAlias = "int | tuple[int, int, int] | None"


class Sgr(NamedTuple):
    """Text attributes set by SGR sequences. A colour is a palette index or an RGB triple."""

    bold: bool = False
    dim: bool = False
    italic: bool = False
    underline: bool = False
    reverse: bool = False
    strike: bool = False
    fore: Colour = None
    back: Colour = None


PLAIN = Sgr()

Run: TypeAlias = "tuple[str, Sgr]"

_VARIATION = lazy_pattern("[︀-️]")  # terminals disagree on the width of variation selectors
_LINE_END = lazy_pattern(r"\r?\n")

_FLAGS = {1: "bold", 2: "dim", 3: "italic", 4: "underline", 7: "reverse", 9: "strike"}
_RESETS = {
    22: ("bold", "dim"),
    23: ("italic",),
    24: ("underline",),
    27: ("reverse",),
    29: ("strike",),
    39: ("fore",),
    49: ("back",),
}


def plain(text: str) -> str:
    """Return a name or message as a single line, with its control characters escaped."""
    return plain_output(escape_controls(text))


def plain_lines(text: str) -> list[str]:
    """Return the lines of a message, each as :func:`plain` does. Tabs may indent them."""
    return [plain(_with_spaces_for_indent(line)) for line in _split_lines(text)]


def count_lines(text: str) -> int:
    """Return the number of :func:`plain_lines`, without sanitizing them."""
    return len(_split_lines(text))


def _split_lines(text: str) -> list[str]:
    return _LINE_END.split(text.rstrip("\r\n")) if text else []


def _with_spaces_for_indent(line: str) -> str:
    text = line.lstrip("\t")
    return " " * (TAB_CELLS * (len(line) - len(text))) + text


def one_line(text: str) -> str:
    """Join the :func:`plain_lines` of a message or description, for a summary."""
    return " ".join(plain_lines(text))


def plain_output(text: str) -> str:
    """Return a program's output as a single line, as a terminal without colours would show it."""
    bare = without_colours(text)
    if bare.isprintable() and (bare.isascii() or not _VARIATION.search(bare)):
        return bare
    return "".join(part for part, _ in runs(_LINE_END.sub(" ", text)))


def runs(text: str) -> list[Run]:
    """Split output into equally styled runs. Carriage returns and backspaces overwrite."""
    if text.isprintable() and not _VARIATION.search(text):
        return [(text, PLAIN)] if text else []
    return [
        ("".join(char for char, _ in chars), style)
        for style, chars in groupby(_characters(text), key=itemgetter(1))
    ]


def without_overwrites(text: str) -> str:
    """Return output that looks the same after a prefix.

    The result cannot overwrite the prefix, and the prefix does not shift its tab stops.
    """
    if without_colours(text).isprintable():
        return text
    return "".join(_sequence(style) + part for part, style in runs(text))


def _sequence(style: Sgr) -> str:
    codes = [0, *(code for code, name in _FLAGS.items() if getattr(style, name))]
    for code, colour in ((38, style.fore), (48, style.back)):
        if colour is not None:
            codes += (code, 5, colour) if isinstance(colour, int) else (code, 2, *colour)
    return f"\x1b[{';'.join(map(str, codes))}m"


def _characters(text: str) -> Iterator[Run]:
    """Yield the printable characters that a line of output leaves, with spaces for its tabs."""
    column = 0
    for cell, style in cells(last_redraw(simplified(text)), PLAIN, _apply_sgr):
        for char in cell:
            shown = " " * (TAB_CELLS - column % TAB_CELLS) if char == "\t" else _printable(char)
            if shown:
                column += cell_width(shown)
                yield shown, style


def _printable(char: str) -> str:
    if char.isprintable():
        return "" if _VARIATION.match(char) else char
    match unicodedata.category(char):
        case "Zs" | "Zl" | "Zp":
            return " "
        case "Cs" | "Co" | "Cn":
            return "�"
        case _:
            return ""


def _apply_sgr(style: Sgr, params: str) -> Sgr:
    # Truncated because int() rejects very long numbers. No real sequence comes near the limit.
    codes = [int(part) if part.isdecimal() else 0 for part in re.split("[;:]", params[:256])]
    while codes:
        code = codes.pop(0)
        if code == 0:
            style = PLAIN
        elif code in _FLAGS:
            style = style._replace(**{_FLAGS[code]: True})
        elif code in _RESETS:
            style = style._replace(**{name: Sgr._field_defaults[name] for name in _RESETS[code]})
        elif code in (38, 48):
            style = style._replace(**{"fore" if code == 38 else "back": _extended_colour(codes)})
        else:
            style = _basic_colour(style, code)
    return style


def _basic_colour(style: Sgr, code: int) -> Sgr:
    for base, name, first in ((30, "fore", 0), (40, "back", 0), (90, "fore", 8), (100, "back", 8)):
        if base <= code <= base + 7:
            return style._replace(**{name: code - base + first})
    return style


def _extended_colour(codes: list[int]) -> Colour:
    kind = codes.pop(0) if codes else 0
    if kind == 5 and codes:
        return min(codes.pop(0), 255)
    if kind == 2 and len(codes) >= 3:
        red, green, blue = (min(codes.pop(0), 255) for _ in range(3))
        return red, green, blue
    return None
