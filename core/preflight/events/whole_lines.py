"""Put together the lines that a command wrote in parts, or redrew with carriage returns."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from operator import attrgetter

from preflight.events.types import Line, LinePart, Stream
from preflight.system.terminal_text import shown_index, simplified


class PartText(str):
    """The text of a ``part`` of a line, on its way through the callbacks that take lines.

    Most of them need only the text. One that edits it and passes it on uses :func:`edited`.
    """

    part: LinePart

    def __new__(cls, text: str, part: LinePart) -> PartText:
        self = super().__new__(cls, text)
        self.part = part
        return self


def edited(original: str, text: str) -> str:
    """Return ``text`` as the same part of a line as ``original``, if that is one."""
    return PartText(text, original.part) if isinstance(original, PartText) else text


def as_line(stream: Stream, text: str) -> Line:
    """Return what a callback was given in the form that events carry."""
    return Line(stream, str(text), text.part) if isinstance(text, PartText) else Line(stream, text)


def has_parts(lines: Sequence[Line]) -> bool:
    """Return whether any line is a part. Few are, so this guards the slower paths."""
    return any(map(attrgetter("part"), lines))


def last_state(text: str) -> str:
    """Drop what a line's last redraw has overwritten. A blank redraw overwrites nothing yet."""
    if "\r" not in text:
        return text
    redraws = text.split("\r")
    shown = shown_index(simplified(f"\r{redraw}")[1:] for redraw in redraws)
    if shown == len(redraws) - 1:
        return redraws[shown]
    # The blank redraw is kept, because the line's next part may continue it.
    return f"{redraws[shown]}\r{redraws[-1]}"


def continued(text: str, line: Line) -> str:
    """Return what ``text`` becomes with its next part, ``line``."""
    if line.part is not None and line.part.redraws:
        text += "\r" + line.part.indent
    return last_state(text + line.text)


class LineTail:
    """The last whole lines of one task's output. Without a ``limit``, it keeps all."""

    def __init__(self, limit: int | None) -> None:
        self._texts: deque[str] = deque(maxlen=limit)
        self._count = 0  # including the lines that were dropped
        self._in_parts: dict[int, tuple[int, str]] = {}  # position and text, by ``LinePart.line``

    def __len__(self) -> int:
        return len(self._texts)

    def __iter__(self) -> Iterator[str]:
        return (last_state(text).removesuffix("\r") for text in self._texts)

    def extend(self, lines: Sequence[Line]) -> None:
        """Add lines. One that is continued after it was dropped returns as the last."""
        texts = self._texts
        if texts.maxlen and len(lines) > texts.maxlen and not has_parts(lines):
            lines = lines[-texts.maxlen :]  # these push out all others
        for line in lines:
            text = line.text
            if line.part is not None:
                position, before = self._in_parts.get(line.part.line, (-1, ""))
                text = continued(before, line)
                if position >= self._count - len(texts):
                    self._in_parts[line.part.line] = position, text
                    texts[position - self._count] = text
                    continue
                self._in_parts[line.part.line] = self._count, text
            texts.append(text)
            self._count += 1
