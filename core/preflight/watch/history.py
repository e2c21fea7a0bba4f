"""What the passes of 400 days have found, in ``.preflight/watch/history.json``.

A line for each machine and pass would take gigabytes. So two things are stored apart:

- *What* was found. A machine gets an entry only when its verdict or its opening hours change.
- *When* it was watched. Passes that follow each other closely make one *stretch*, which is shared
  by all machines of those passes. A nightly pause therefore costs one entry for the whole fleet.

A verdict counts only within a stretch. ``downtime.py`` puts the two together again. All times are
Unix times, in whole seconds.

Any one pass may have a wrong clock, so its time is trusted only once a later pass has followed.
Until then it can be taken back, and it makes nothing old enough to be forgotten.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Mapping
from contextlib import suppress
from operator import itemgetter
from pathlib import Path
from typing import NamedTuple

import msgspec

from preflight.parsing.written_hours import read_hours
from preflight.project.watch import Hours
from preflight.watch.reserve import read_json, reserve_of, write_with_reserve
from preflight.watch.stored_hours import HoursEntries, HoursPacker, HoursUnpacker, SharedEntries

KEPT_DAYS = 400
DAY_S = 86400
MIN_HOLD_S = 90 * 60

UP, NOT_KNOWN, CLOSED = "up", "unknown", "closed"
"""``CLOSED`` is by a kiosk's ``screen_hours``. Every other verdict is the cause of an outage."""


class Stretch(NamedTuple):
    """The first and last of some passes. A verdict of theirs holds for at most ``hold_s``."""

    first: int
    last: int
    hold_s: int

    @property
    def end(self) -> int:
        return self.last + self.hold_s


class Watched(msgspec.Struct):
    """The stretches in which the passes had exactly these machines."""

    names: frozenset[str]
    stretches: list[Stretch] = []


class Machine(msgspec.Struct):
    """Each entry has the time from which it applies. Without any ``Hours``, it is always open."""

    verdicts: list[tuple[int, str]] = []
    hours: HoursEntries = []
    # Only the file has these. ``DowntimeHistory`` moves them to ``hours``; see ``stored_hours.py``.
    shared_hours: SharedEntries = []
    dated_hours: HoursEntries = []  # as 0.14.0 stored them: in full, for each machine

    def __post_init__(self) -> None:
        for _, entry in self.dated_hours or self.hours:
            for hours in entry:
                read_hours(hours.open)  # raises if the file is damaged

    def record_hours(self, now: int, hours: list[Hours]) -> None:
        if not self.hours or self.hours[-1][1] != hours:
            self.hours.append((now, hours))


class Undo(NamedTuple):
    """What the last pass has replaced. Without a ``stretch``, it has extended none."""

    same_hold: Stretch
    stretch: Stretch | None = None


class DowntimeHistory(msgspec.Struct):
    format: int = 1
    same_hold: Stretch = Stretch(0, 0, 0)  # the passes since ``--every`` last changed the hold
    watched: list[Watched] = []
    machines: dict[str, Machine] = {}
    # Release 0.11.0 ignores these two, and drops them when it writes.
    undo: Undo | None = None
    serial: int = 0
    shared_lists: list[list[str]] = []  # only in the file

    def __post_init__(self) -> None:
        unpacker = HoursUnpacker(self.shared_lists)
        for each in self.machines.values():
            each.hours = unpacker.unpack(each.shared_hours) or each.dated_hours or each.hours
            each.shared_hours, each.dated_hours = [], []
        self.shared_lists = []

    @property
    def version(self) -> int:
        """Grows with each pass, even if the clock goes back."""
        return self.serial or self.last_pass_at

    @property
    def last_pass_at(self) -> int:
        return self.same_hold.last

    def is_up(self, name: str, now: int) -> bool:
        holds = any(name in each.names and now <= each.stretches[-1].end for each in self.watched)
        return holds and self.machines[name].verdicts[-1][1] == UP

    def make_room_for(self, now: int) -> bool:
        """Return whether a pass can be added, since entries must stay in order.

        If only the last pass lies after ``now``, its clock was fast, and it is taken back.
        If more do, the present clock is taken to be slow.
        """
        if now >= self.last_pass_at:
            return True
        undo = self.undo
        if undo is None or now < undo.same_hold.last:
            return False
        for each in self.watched:
            if each.stretches[-1].last > now:
                each.stretches[-1:] = [undo.stretch] if undo.stretch else []
        self.watched = [each for each in self.watched if each.stretches]
        for machine in self.machines.values():
            for entries in (machine.verdicts, machine.hours):
                del entries[bisect_right(entries, now, key=itemgetter(0)) :]
        self.serial = self.version
        self.same_hold, self.undo = undo.same_hold, None
        return True

    def add_pass(
        self,
        now: int,
        verdicts: Mapping[str, str],
        hours: Mapping[str, list[Hours]],
        every_s: float | None = None,
    ) -> None:
        """Add the latest pass. ``hours`` has all machines, and ``verdicts`` those that it saw."""
        hold_s = max(MIN_HOLD_S, round(2 * (every_s or 0)))
        since = self.same_hold.first if hold_s == self.same_hold.hold_s else now
        self.serial = max(self.version + 1, now)
        before, self.same_hold = self.same_hold, Stretch(since, now, hold_s)
        for name, own_hours in hours.items():
            self.machines.setdefault(name, Machine()).record_hours(now, own_hours)
        for name, verdict in verdicts.items():
            entries = self.machines[name].verdicts
            if not entries or entries[-1][1] != verdict:
                entries.append((now, verdict))
        self.undo = Undo(before, self._extend_stretch(frozenset(verdicts)) if verdicts else None)
        self._forget_before(before.last - KEPT_DAYS * DAY_S, set(hours))

    def _extend_stretch(self, names: frozenset[str]) -> Stretch | None:
        """Return the stretch as it was, unless a new one begins."""
        since, now, hold_s = self.same_hold
        watched = next((each for each in self.watched if each.names == names), None)
        if watched is None:
            self.watched.append(watched := Watched(names))
        stretches = watched.stretches
        goes_on = stretches and since <= stretches[-1].last and now <= stretches[-1].end
        replaced = stretches.pop() if goes_on else None
        stretches.append(Stretch(replaced.first if replaced else now, now, hold_s))
        return replaced

    def _forget_before(self, oldest: int, inventory: set[str]) -> None:
        for each in self.watched:
            each.stretches = [stretch for stretch in each.stretches if stretch.end > oldest]
        self.watched = [each for each in self.watched if each.stretches]
        kept = inventory.union(*(each.names for each in self.watched))
        self.machines = {name: each for name, each in self.machines.items() if name in kept}
        for machine in self.machines.values():
            for entries in (machine.verdicts, machine.hours):
                older = bisect_left(entries, oldest, key=itemgetter(0))
                del entries[: max(0, older - 1)]  # the last of them still applies


def history_path(project: Path) -> Path:
    return project / ".preflight" / "watch" / "history.json"


def read_history(project: Path) -> DowntimeHistory:
    """Raises ``OSError``, or ``ValueError`` if the file is damaged."""
    path = history_path(project)
    try:
        history = _read(path)
    except (FileNotFoundError, NotADirectoryError):
        return DowntimeHistory()
    with suppress(OSError, ValueError):
        if (reserve := _read(reserve_of(path))).version > history.version:
            return reserve
    return history


def _read(path: Path) -> DowntimeHistory:
    history = read_json(path, DowntimeHistory)
    if history.undo is None:  # a last pass of 0.11.0 can be taken back if it extended no stretch
        stretches = (stretch for each in history.watched for stretch in each.stretches)
        before = max((it.last for it in stretches if it.first < history.last_pass_at), default=0)
        history.undo = Undo(Stretch(before, before, 0))
    return history


def write_history(project: Path, history: DowntimeHistory) -> OSError | None:
    packer = HoursPacker()
    machines = {
        name: {"verdicts": machine.verdicts, "shared_hours": packer.pack(machine.hours)}
        for name, machine in history.machines.items()
    }
    stored = msgspec.structs.asdict(history) | {"machines": machines, "shared_lists": packer.lists}
    return write_with_reserve(history_path(project), msgspec.json.encode(stored))
