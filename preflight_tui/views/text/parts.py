"""Styled text: a line is a list of (text, style name) pairs."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple, TypeAlias, overload

Part: TypeAlias = "tuple[str, str]"
"""Sanitized text and its style name, which is empty for the default style."""

Parts: TypeAlias = "list[Part]"


class Item(NamedTuple):
    """An element of a bar. If space is short, the highest ``rank`` is dropped first; 0 never is.

    An ``elastic`` item is truncated if dropping the others is not enough.
    """

    parts: Parts
    rank: int = 0
    elastic: bool = False


class LazyLines(Sequence[Parts]):
    """A sequence of lines that are built on access, for long lists that are mostly off screen."""

    def __init__(self, count: int, line: Callable[[int], Parts]) -> None:
        self._count = count
        self._line = line

    def __len__(self) -> int:
        return self._count

    @overload
    def __getitem__(self, index: int) -> Parts: ...
    @overload
    def __getitem__(self, index: slice) -> list[Parts]: ...
    def __getitem__(self, index: int | slice) -> Parts | list[Parts]:
        if isinstance(index, slice):
            return [self._line(at) for at in range(*index.indices(self._count))]
        return self._line(range(self._count)[index])


def text_of(parts: Parts) -> str:
    """Return a line's text without styles."""
    return "".join(text for text, _ in parts)


def clickable(text: str, style: str, *keys: str) -> Part:
    """Return a part on which a click presses ``keys``: action IDs, or fixed keys such as enter."""
    return text, f"{style}@{' '.join(keys)}"


def label(name: str, parts: Parts, width: int = 10) -> Parts:
    """Prefix a line with a muted label."""
    return [(name.ljust(width) + " ", "muted"), *parts]
