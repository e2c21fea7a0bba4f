"""Measure, pad and abbreviate text in terminal cells."""

from __future__ import annotations

from collections.abc import Sequence


def cell_width(text: str) -> int:
    """Return the width of sanitized text in terminal cells."""
    if text.isascii():
        return len(text)
    from rich.cells import cell_len  # imported lazily to keep command start-up fast

    return cell_len(text)


def padded(text: str, width: int) -> str:
    """Pad ``text`` to at least ``width`` cells."""
    return text + " " * (width - cell_width(text))


def fit_width(text: str, width: int) -> str:
    """Pad or truncate ``text`` to exactly ``width`` cells, marking a cut with an ellipsis."""
    if cell_width(text) > width:
        text = _head(text, width - 1) + "…" if width > 0 else ""
    return padded(text, width)


def aligned(names: Sequence[str], max_width: int) -> list[str]:
    """Pad or abbreviate names to a common width of at most ``max_width`` cells."""
    width = min(max(map(cell_width, names), default=0), max_width)
    return [padded(name, width) for name in abbreviate(names, width)]


def abbreviate(names: Sequence[str], width: int) -> list[str]:
    """Shorten names to ``width`` cells by replacing part of each with an ellipsis.

    All names are cut at the position that keeps the most of them distinct. Ties go to the position
    nearest the middle.
    """
    width = max(1, width)
    long = [name for name in names if cell_width(name) > width]
    if not long:
        return list(names)

    def distinct_count(head: int) -> int:
        return len({(name[:head], _tail(name, width - 1 - head)) for name in long})

    head = max(range(width), key=lambda head: (distinct_count(head), -abs(2 * head - width)))
    return [_without_middle(name, width, head) for name in names]


def _without_middle(name: str, width: int, head: int) -> str:
    if cell_width(name) <= width:
        return name
    tail = _tail(name, width - 1 - head)
    while tail and cell_width(tail) > width - 1 - head:
        tail = tail[1:]
    return f"{_head(name, head)}…{tail}"


def _head(text: str, width: int) -> str:
    text = text[: max(0, width)]
    while text and cell_width(text) > width:
        text = text[:-1]
    return text


def _tail(name: str, characters: int) -> str:
    return name[max(0, len(name) - characters) :]
