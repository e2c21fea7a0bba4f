"""How ``history.json`` stores opening hours, so that it grows little with each added holiday.

Many machines share one long list of dates, which is edited now and then. So the file has each
distinct list once, in ``shared_lists``, and a machine's ``shared_hours`` refer to it by position.

Earlier releases also wrote a machine's ``hours`` or ``dated_hours`` in full. Both are still read.
"""

from __future__ import annotations

from typing import Annotated, NamedTuple, TypeAlias

from msgspec import Meta, convert

from preflight.parsing.periods import is_dated
from preflight.parsing.written_hours import read_hours
from preflight.project.watch import Hours

HoursEntries: TypeAlias = list[tuple[int, list[Hours]]]
"""Each entry has the time from which it applies."""

_Position = Annotated[int, Meta(ge=0)]


class SharedHours(NamedTuple):
    """``Hours``, with the positions of its lists. ``weekly`` and ``dated`` make up ``open``."""

    timezone: str
    weekly: _Position
    dated: _Position
    closed: _Position


SharedEntries: TypeAlias = list[tuple[int, list[SharedHours]]]


class HoursPacker:
    """Collects the ``lists`` of all machines."""

    def __init__(self) -> None:
        self._positions: dict[tuple[str, ...], int] = {}
        # Machines share their Hours, so each is taken apart once. Holding it keeps its ID unique.
        self._seen: dict[int, tuple[Hours, SharedHours]] = {}

    @property
    def lists(self) -> list[tuple[str, ...]]:
        return list(self._positions)

    def pack(self, entries: HoursEntries) -> SharedEntries:
        """Return a machine's ``shared_hours``."""
        return [(since, [self._take_apart(each) for each in entry]) for since, entry in entries]

    def _take_apart(self, hours: Hours) -> SharedHours:
        if id(hours) not in self._seen:
            weekly = tuple(period for period in hours.open if not is_dated(period))
            lists = (weekly, tuple(filter(is_dated, hours.open)), tuple(hours.closed))
            positions = (self._positions.setdefault(each, len(self._positions)) for each in lists)
            weekly_at, dated_at, closed_at = positions
            shared = SharedHours(hours.timezone, weekly_at, dated_at, closed_at)
            self._seen[id(hours)] = hours, shared
        return self._seen[id(hours)][1]


class HoursUnpacker:
    """Gives all machines with the same hours the same object."""

    def __init__(self, lists: list[list[str]]) -> None:
        self._lists = lists
        self._seen: dict[SharedHours, Hours] = {}

    def unpack(self, entries: SharedEntries) -> HoursEntries:
        """Raises ``ValueError`` if the file is damaged."""
        return [(since, [self._put_together(each) for each in entry]) for since, entry in entries]

    def _put_together(self, shared: SharedHours) -> Hours:
        if shared not in self._seen:
            positions = shared.weekly, shared.dated, shared.closed
            if max(positions) >= len(self._lists):
                raise ValueError("a machine's hours refer to a list that is missing")
            weekly, dated, closed = (self._lists[position] for position in positions)
            periods = read_hours(weekly + dated)
            fields = {"timezone": shared.timezone, "open": periods, "closed": closed}
            self._seen[shared] = convert(fields, Hours)  # which checks the closed dates
        return self._seen[shared]
