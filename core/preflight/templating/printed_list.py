"""Remember that a string is nothing but a list that a template has printed.

``{% if live %}{{ files }}{% endif %}`` gives a string, which is right for a file's content. Where a
list is expected, that string must not pass for one entry. Its text alone cannot tell, because a
pattern such as ``[abc]``, or JSON for a command, looks the same.
"""

from __future__ import annotations

from typing import Self


class PrintedList(str):
    """The text of a list with these ``entries``. It exists only while a value is rendered."""

    entries: list[object]

    def __new__(cls, text: str, entries: list[object]) -> Self:
        printed = super().__new__(cls, text)
        printed.entries = entries
        return printed

    def __str__(self) -> str:
        return self  # Jinja calls str() on everything that it prints


def as_printed(text: str, pieces: list[str]) -> str:
    """Return a template's output, as a :class:`PrintedList` if its ``pieces`` are only lists."""
    lists = [piece for piece in pieces if isinstance(piece, PrintedList)]
    if lists and len(lists) == sum(1 for piece in pieces if piece.strip()):
        return PrintedList(text, [entry for each in lists for entry in each.entries])
    return text
