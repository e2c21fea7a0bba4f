"""The state of the output pane, in small objects that know nothing about painting.

There are three systems of coordinates:

- An :data:`Origin` numbers the lines of the *reader*, the object that fetches a log from the run's
  record. Everything in this file stores origins, because they survive a change of the filter.
- A :data:`Line` numbers the lines that pass the filter. Without a filter, it equals the origin.
  ``Lines.origin`` and ``Lines.nearest`` convert between the two. The viewport and searches use it.
- A :data:`Y` numbers the rows of the pane. A wrapped line has a *piece* on each of its rows, and
  ``Viewport.shown[y]`` is the line and the piece on a row.

Nothing moves the view unless the operator asks for it. Before a change of the filter, the size or
the wrapping, the pane therefore chooses an *anchor*, and afterwards it scrolls the anchor back to
its row. :class:`Placement` has the states of that process::

    FREE ──hold, aim──▶ PENDING ──settle──▶ SETTLED
     ▲                   │   ▲                │ │
     │                   │   └───hold, aim────┘ │
     └──────release──────┴──────────────────────┘
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import Any, NamedTuple, Protocol, TypeAlias, TypeVar

from textual.geometry import Size

from preflight_tui.console.panes.output_selection import SelectedLines
from preflight_tui.console.panes.viewport import Position
from preflight_tui.views.logs.cause import CauseSearch
from preflight_tui.views.logs.log import Lines, LogReader
from preflight_tui.views.logs.search import Filter, Search

Origin: TypeAlias = int
Line: TypeAlias = int
Y: TypeAlias = int
Pane_contra = TypeVar("Pane_contra", contravariant=True)

NOWHERE = -1
"""Stands for a missing origin or line."""


class Placement(Enum):
    """How the view relates to its anchor."""

    FREE = auto()
    """There is no anchor: the view is where the operator scrolled it, or it follows the end."""
    PENDING = auto()
    """The view has yet to scroll to the anchor. It may be waiting for the filter, or for a size."""
    SETTLED = auto()
    """The anchor is on its row. It stays until the operator moves, so an undo restores the view."""


class Anchor(NamedTuple):
    """A piece of a line, and the row at which to show it. Without a row, it is centred."""

    origin: Origin
    piece: int = 0
    y: Y | None = None
    was_following: bool = False


@dataclass
class Place:
    """What keeps the operator's place while the lines or the pane change."""

    placement: Placement = Placement.FREE
    anchor: Anchor | None = None
    size: Size = field(default_factory=Size)
    """The size of the pane for which the rows were last computed."""
    x_offset: int = 0
    """The cells that are scrolled out to the left, if lines are not wrapped."""

    @property
    def pending(self) -> Anchor | None:
        """The anchor, if the view has yet to scroll to it."""
        return self.anchor if self.placement is Placement.PENDING else None

    def hold(
        self, rows: Sequence[tuple[Origin, int]], last_selected: Origin, *, is_following: bool
    ) -> None:
        """Anchor the line that was last selected if it is in view, or else a paused view's top.

        ``rows`` has the origin and the piece on each row. A following view may need no anchor.
        """
        anchor, origins = self.anchor, [origin for origin, _ in rows]
        if last_selected in origins:
            if anchor is None or anchor.origin != last_selected:
                y = origins.index(last_selected)
                origin, piece = rows[y]
                anchor = Anchor(origin, piece, y, is_following)
        elif rows and anchor is None and not is_following:
            origin, piece = rows[0]
            anchor = Anchor(origin, piece, y=0)
        if anchor is not None:
            self.aim(anchor)

    def aim(self, anchor: Anchor) -> None:
        """Ask for the view to scroll to an anchor."""
        self.placement, self.anchor = Placement.PENDING, anchor

    def settle(self, anchor: Anchor) -> None:
        """Record that the view has scrolled to the anchor."""
        self.placement, self.anchor = Placement.SETTLED, anchor._replace(was_following=False)

    def release(self) -> None:
        """Forget the anchor, because the operator has moved."""
        self.placement, self.anchor = Placement.FREE, None


class WiderSearch(Protocol[Pane_contra]):
    """A search that goes beyond the pane's lines, and so counts and steps in its place."""

    @property
    def is_ready(self) -> bool: ...

    def label(self, pane: Pane_contra) -> str: ...

    def step(self, pane: Pane_contra, direction: int) -> None: ...


@dataclass
class Finding:
    """The search, if there is one, and its current match."""

    search: Search | None = None
    wider: WiderSearch[Any] | None = None
    hit: Origin = NOWHERE
    is_seeking: bool = False
    """Whether a new search has yet to show its first match."""


@dataclass
class Selecting:
    """The selected lines, and what is remembered about them."""

    origins: SelectedLines | None = None
    last: Origin = NOWHERE
    """The line that was last selected. It outlasts the selection, which Escape ends first."""
    followed_at: Sequence[Position] = ()
    """The rows that were shown when the selection stopped the view from following."""

    def move_to(self, cursor: Origin, *, extend: bool) -> None:
        """Select a line, or all lines up to it."""
        start = self.origins.anchor if self.origins and extend else cursor
        self.origins, self.last = SelectedLines(start, cursor), cursor

    def forget(self) -> None:
        """End the selection, and do not keep its line in view."""
        self.origins, self.last = None, NOWHERE


@dataclass
class WaitingKeys:
    """The keys that were pressed before a scan could tell where they lead."""

    hit_steps: list[int] = field(default_factory=list[int])
    """The direction of each step to another match."""
    next_mark: bool = False


@dataclass
class ViewState:
    """What the operator is looking at, apart from the scroll position."""

    reader: LogReader | None = None
    filter: Filter | None = None
    place: Place = field(default_factory=Place)
    finding: Finding = field(default_factory=Finding)
    selecting: Selecting = field(default_factory=Selecting)
    last_mark: Origin = NOWHERE
    """The mark that was last set or visited."""
    cause: CauseSearch | None = None
    """In the log of a task that has failed, the search for the origin that its error quotes."""

    @property
    def lines(self) -> Lines | None:
        """The lines to display, after any filter."""
        return self.filter if self.filter is not None else self.reader

    @property
    def filter_text(self) -> str:
        return self.filter.text if self.filter is not None else ""

    @property
    def is_filtering(self) -> bool:
        """Whether a filter has lines left to scan."""
        return self.filter is not None and not self.filter.done

    @property
    def awaits_filter(self) -> bool:
        """Whether the filter has yet to reach the anchor. Until then, no line is shown."""
        anchor = self.place.pending
        if anchor is None or self.filter is None:
            return False
        return self.is_filtering and self.filter.scanned_lines <= anchor.origin

    def shows(self, origin: Origin) -> bool:
        """Return whether a line passes the filter."""
        return origin != NOWHERE and (self.filter is None or self.filter.shows(origin))

    def set_filter(self, text: str) -> None:
        """Replace the filter, and keep as much of the selection and the search as still applies."""
        if self.reader is None:
            return
        self.filter = Filter(self.reader, text) if text else None
        selecting, finding = self.selecting, self.finding
        if selecting.origins is not None:  # a range would gain or lose lines
            cursor = selecting.origins.cursor
            selecting.origins = SelectedLines(cursor, cursor) if self.shows(cursor) else None
        selecting.followed_at = ()
        lines = self.reader if self.filter is None else self.filter
        self.finding = Finding(
            search=None if finding.search is None else Search(lines, finding.search.needle),
            hit=finding.hit if self.shows(finding.hit) else NOWHERE,
        )

    def copy(self) -> ViewState:
        """Return a state that later moves do not change. The scans are shared."""
        return replace(
            self, place=copy(self.place), finding=copy(self.finding), selecting=copy(self.selecting)
        )
