"""The screens that the operator came through, which Escape retraces."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple


class Place(NamedTuple):
    """A screen of a run. A recorded scenario has no folder."""

    folder: Path | None
    screen: str


class Trail:
    """The way from the first screen of a run to the current one. Home lies before its start.

    A screen that is visited again moves to the end, so that switching between two tabs does not
    make the way back longer. The first screen also keeps its place.
    """

    def __init__(self, first: Place) -> None:
        self._places = [first]

    @property
    def current(self) -> Place:
        """The displayed screen."""
        return self._places[-1]

    @property
    def is_at_start(self) -> bool:
        """Whether the next step back leads home."""
        return len(self._places) == 1

    def visit(self, place: Place) -> None:
        """Go on to a screen."""
        first, *later = self._places
        others = [earlier for earlier in later if earlier != place]
        self._places = [first]
        for step in [*others, place]:
            if step != self.current:
                self._places.append(step)

    def replace(self, place: Place) -> None:
        """Put a screen in the place of the displayed one."""
        self._places[-1] = place

    def back(self) -> Place | None:
        """Return to the previous screen and return it, or return None at the start."""
        if self.is_at_start:
            return None
        self._places.pop()
        return self.current
