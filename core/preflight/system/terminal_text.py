"""Read the control sequences in a program's output, for the log and for errors.

A line is read in three steps, so that a caller can mask secrets between them:

1. :func:`simplified` leaves only colours, carriage returns, backspaces and erase marks.
2. :func:`last_redraw` drops what a carriage return has overwritten. Unlike in a terminal, a redraw
   replaces the whole line, as it does in the events. A short error thus gets no leftovers of a bar.
3. :func:`cells` applies the backspaces.

The SDK has a copy without colours in ``preflight_sdk/failed_output.py``. A test compares them.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Callable, Iterable
from typing import TypeVar

from preflight.system.patterns import lazy_pattern

Style = TypeVar("Style")

_ERASE = "\0"  # marks "erase to the end of the line" in simplified text, which has no other NUL

_COLOUR = lazy_pattern(r"(\x1b\[[0-9;:]*m)")
# Programs write these in the middle of a word, for example around each match of grep.
_DECORATION = lazy_pattern(
    r"\x1b\[[0-9;:]*[mK]|\x1b\[\?\d+[hl]|\x1b\]8;[^\x07\x1b\n]*(?:\x07|\x1b\\)"
)
_TO_FIRST_COLUMN = lazy_pattern(r"\x1b\[[01]?G")
_ERASE_LINE = lazy_pattern(r"\x1b\[[12]K")
# Erasing the rest has an effect only after the cursor has moved back. The mark is put directly
# behind that move, where it has the same effect and cannot split a secret.
_ERASE_REST = lazy_pattern(r"([\r\b])([^\r\b\n\v\f]*?)\x1b\[0?[KJ]")
_COLOUR_OR_IGNORED = lazy_pattern(
    r"(\x1b\[[0-9;:]*m)"
    r"|(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]"  # such as a movement of the cursor
    # Such as a link or a window's title:
    r"|(?:\x1b[\]PX^_]|[\x90\x98\x9d-\x9f])[^\x07\x1b\n\x90-\x9f]*(?:\x07|\x1b\\|\x9c)"
    r"|\x1b[ -/]*[0-Z\\^-~]"
    r"|[\x01-\x07\x0e-\x1f\x7f-\x9f]"
)


def without_colours(text: str) -> str:
    """Remove colours and other text attributes, and keep all other control sequences."""
    return _COLOUR.sub("", text) if "\x1b" in text else text


def without_decoration(text: str) -> str:
    """Remove colours, links and the like. No character of the text itself is lost."""
    return _DECORATION.sub("", text)


def without_sequences(text: str) -> str:
    """Remove all control sequences and invisible controls, without applying them."""
    return _COLOUR_OR_IGNORED.sub("", text)


def simplified(text: str) -> str:
    """Remove the controls, other than colours and those that overwrite, erase or end a line."""
    text = text.replace(_ERASE, "")
    if "\x1b" in text:
        text = _ERASE_LINE.sub(f"\r{_ERASE}", _TO_FIRST_COLUMN.sub("\r", text))
        text = _ERASE_REST.sub(rf"\1{_ERASE}\2", text)
    return _COLOUR_OR_IGNORED.sub(r"\1", text)


def last_redraw(line: str) -> str:
    """Return the last state of a simplified line, in the colours that earlier states have set."""
    if "\r" not in line:
        return line
    redraws = line.split("\r")
    last = shown_index(redraws)
    return "".join(_COLOUR.findall("".join(redraws[:last]))) + redraws[last]


def shown_index(redraws: Iterable[str]) -> int:
    """Return which simplified redraw stays visible. A short, blank one overwrites nothing."""
    shown = length = 0
    for index, redraw in enumerate(map(without_colours, redraws)):
        if redraw.strip() or len(redraw) >= length:  # enough spaces erase the line
            shown, length = index, len(redraw.rstrip())
    return shown


def cells(
    redraw: str, style: Style, restyle: Callable[[Style, str], Style]
) -> list[tuple[str, Style]]:
    """Return the text and style of each cell. The second cell of a wide character has no text.

    ``restyle`` applies the codes of a colour sequence, such as ``1;31``. A tab takes one cell.
    """
    row: list[tuple[str, Style]] = []
    blank, column = (" ", style), 0
    for index, piece in enumerate(_COLOUR.split(redraw)):
        if index % 2:
            style = restyle(style, piece[2:-1])
            continue
        for char in piece:
            if char == "\b":
                column = max(0, column - 1)
            elif char == _ERASE:
                del row[column:]
            elif column and unicodedata.category(char) in ("Mn", "Me", "Cf"):  # it has no width
                base = column - 1 if row[column - 1][0] else column - 2
                row[base] = (row[base][0] + char, row[base][1])
            else:
                is_wide = unicodedata.east_asian_width(char) in ("W", "F")
                end = column + (2 if is_wide else 1)
                # Overwriting one half of a wide character erases the other half.
                if column < len(row) and not row[column][0]:
                    row[column - 1] = blank
                if end < len(row) and not row[end][0]:
                    row[end] = blank
                row[column:end] = [(char, style), ("", style)] if is_wide else [(char, style)]
                column = end
    return row


def shown_text(line: str) -> str:
    """Return what a simplified line leaves on the screen, without its colours."""
    redraw = last_redraw(line)
    if "\b" not in redraw:
        return without_colours(redraw).replace(_ERASE, "")
    return "".join(text for text, _ in cells(redraw, None, lambda style, _: style))
