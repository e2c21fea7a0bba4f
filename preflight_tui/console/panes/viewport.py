"""The scroll position of a pane whose lines wrap onto several rows."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

Position: TypeAlias = "tuple[int, int]"
"""A line number and the index of one of its wrapped rows."""


class Viewport:
    """Tracks the visible rows. ``row_count`` returns the number of rows that a line wraps to."""

    def __init__(self, row_count: Callable[[int], int]) -> None:
        self.follow = True
        self.shown: list[Position] = []
        self._row_count = row_count
        self._top: Position = (0, 0)
        self._pinned = False

    @property
    def first(self) -> int:
        """The first visible line."""
        return self.shown[0][0] if self.shown else 0

    @property
    def last(self) -> int:
        """The last visible line, or -1."""
        return self.shown[-1][0] if self.shown else -1

    def assume(self, other: Viewport) -> None:
        """Take the position of another viewport, which may belong to another pane."""
        self.follow, self.shown = other.follow, other.shown
        self._top, self._pinned = other._top, other._pinned

    def fit(self, length: int, height: int) -> None:
        """Compute the visible rows for ``length`` lines in a pane of ``height`` rows."""
        if not length or not height:
            self.shown = []
            return
        if not self.follow:
            self._top = (min(self._top[0], length - 1), self._top[1])
            self.shown = self._downwards(length, height)
            if len(self.shown) == height or self._top == (0, 0):
                return
            self.follow = self.last + 1 >= length and not self._pinned
        shown: list[Position] = []
        line = length - 1
        while line >= 0 and len(shown) < height:
            shown += [(line, row) for row in reversed(range(self._row_count(line)))]
            line -= 1
        self.shown = shown[:height][::-1]
        if not self.follow:
            self._top = self.shown[0]

    def go_to(self, line: int, row: int = 0, *, above: int = 0) -> None:
        """Scroll to a position, with ``above`` rows of context before it.

        Following stays off even near the end, so new output cannot push it out of view.
        """
        self.follow, self._pinned = False, True
        self._top = self._moved((max(0, line), row), -above, line + 1)

    def reveal(self, line: int, height: int) -> None:
        """Scroll no further than is needed to show a line, and stay there."""
        rows = self._row_count(line)
        if (line, 0) in self.shown and (line, rows - 1) in self.shown:
            self.go_to(*self.shown[0])
        else:
            self.go_to(line, above=0 if line <= self.first else max(0, height - rows))

    def edge(self, *, at_end: bool) -> None:
        """Show the first lines, or the last ones and follow."""
        self.follow = at_end
        self._top = (0, 0)

    def toggle_follow(self) -> None:
        """Start or stop following the end."""
        if self.follow and self.shown:
            self._top = self.shown[0]
        self.follow = not self.follow

    def scroll(self, by: int, length: int) -> None:
        """Scroll down by ``by`` rows, or up if it is negative."""
        if not self.shown:
            return
        self._top = self._moved(self.shown[0], by, length)
        self.follow = self._pinned = False

    def _moved(self, position: Position, by: int, length: int) -> Position:
        """Return the position ``by`` rows away, clamped to the content."""
        line, row = position
        step = 1 if by > 0 else -1
        for _ in range(abs(by)):
            row += step
            if row < 0:
                if line == 0:
                    return 0, 0
                line -= 1
                row = self._row_count(line) - 1
            elif row >= self._row_count(line):
                if line + 1 >= length:
                    return line, row - 1
                line, row = line + 1, 0
        return line, row

    def _downwards(self, length: int, height: int) -> list[Position]:
        line, row = self._top
        shown: list[Position] = []
        while line < length and len(shown) < height:
            shown += [(line, index) for index in range(row, self._row_count(line))]
            line, row = line + 1, 0
        return shown[:height]
