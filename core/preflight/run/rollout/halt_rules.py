"""Decide which halts are open, and when a rollout closes one.

``docs/guides/waves.md`` has the rule, and ``notes/__init__.py`` defines the terms. An apply
without waves asks :func:`known_halts` about one machine's note (``run/target/halt_guard.py``), and
a rollout asks about the notes of all machines that have answered (:class:`RolloutHalts`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from msgspec.structs import replace

from preflight.events import HaltNotice
from preflight.notes.answers import EarlierRollouts
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Run


def known_halts(notes: Collection[EarlierRollouts], recorded: Iterable[Halt]) -> list[Halt]:
    """Merge the copies of each halt in these notes and in the records, the oldest first.

    One closed copy closes all copies. A halt that only the records have counts until a note shows
    that its machine has passed a later rollout.
    """
    merged: dict[tuple[Run, str], Halt] = {}
    for halt in (halt for note in notes for halt in note.halts):
        first = merged.setdefault(halt.key, halt)
        if not first.is_closed:
            merged[halt.key] = replace(halt, suspects=first.suspects | halt.suspects)
    last_pass = max((note.last_pass for note in notes), default="")
    for halt in recorded:
        # A record's time can be a moment later than the time of the same run in a note.
        copies = [
            each
            for each in merged.values()
            if (each.run.id, each.target) == (halt.run.id, halt.target)
            and each.run.started_at <= halt.run.started_at
        ]
        if not copies:
            merged[halt.key] = replace(halt, has_gone_on=last_pass > halt.run.started_at)
        elif halt.is_closed:
            merged |= {e.key: replace(e, is_repaired=True) for e in copies if not e.is_closed}
    return sorted(merged.values(), key=lambda halt: halt.run.started_at)


def is_bypassed(halt: Halt, settings: NoteSettings) -> bool:
    """Return whether a run neither heeds nor closes a halt.

    The test is for skipped tasks, and not for selected ones, so that a renamed task stays blocked.
    """
    return settings.is_bypass or halt.suspects <= settings.skipped_tasks


class RolloutHalts:
    """The halts that one rollout meets. The driver finds them, and the engine stores them."""

    def __init__(self) -> None:
        self._settings = NoteSettings()
        self.notes: Mapping[str, EarlierRollouts] = {}  # by machine, as its first check found it
        self.open: list[Halt] = []
        self.closed: list[Halt] = []  # by this rollout, or earlier but with a copy left open
        self.passed: set[str] = set()  # the machines that have passed their soak
        self.has_succeeded = False
        # What ``run_finished`` reports. Without a rollout, or without notes, it reports nothing.
        self.open_notices: list[HaltNotice] | None = None
        self.closed_notices: list[HaltNotice] = []

    def recall(self, notes: Mapping[str, EarlierRollouts], settings: NoteSettings) -> None:
        """Find the open halts, given the notes of the machines that have answered so far."""
        self._settings, self.notes = settings, notes
        known = known_halts(notes.values(), settings.recorded_halts)
        copies = (*settings.recorded_halts, *(h for note in notes.values() for h in note.halts))
        closed = [halt for halt in known if halt.is_closed]
        left_open = {halt.key for halt in copies if halt.is_open}
        self.open = [halt for halt in known if halt.is_open]
        self.closed = [halt for halt in closed if halt.key in left_open]
        for halt in settings.recorded_halts:  # its time may differ from that in the notes
            if halt.is_open and _is_among(halt, closed) and not _is_among(halt, self.closed):
                self.closed.append(replace(halt, is_repaired=True))

        # A cancelled rollout writes no entries, so only the machine's own note has its soak.
        for name, note in notes.items():
            if note.unproven_run and goes_first(name, notes):
                tasks = note.unproven_tasks or settings.changing_tasks
                suspects = tasks.difference(settings.handlers) or tasks
                run = note.unproven_run
                soak = Halt(run=run, target=name, tasks=tasks, digest="", suspects=suspects)
                if not _is_among(soak, known):
                    self.open.append(soak)

    @property
    def awaited(self) -> set[str]:
        """The machines that must pass their soak before any other machine is changed."""
        return self._heeded & self._settings.awaitable

    @property
    def not_awaited(self) -> set[str]:
        """The machines whose halts this rollout bypasses, or which it is told are closed."""
        notes = self.notes
        closed = {h.target for h in self.closed if h.target in notes} - {
            name for name in notes if goes_first(name, notes)
        }
        return (closed | {halt.target for halt in self.open}) - self._heeded

    @property
    def _heeded(self) -> set[str]:
        settings = self._settings
        halts = self.open if settings.is_rollout else ()
        return {halt.target for halt in halts if not is_bypassed(halt, settings)}

    def close(self, not_approved: Mapping[str, set[str]]) -> None:
        """Close the halts that are over, given each machine's tasks that a review left out."""
        settings = self._settings
        for name in sorted(self._heeded):
            halts = [halt for halt in self.open if halt.target == name]
            if name in self.passed:
                left_out = not_approved.get(name, set())
                closed = [replace(halt, is_repaired=True) for halt in halts]
            elif name not in settings.awaitable and self.has_succeeded:
                left_out = set[str]().union(*not_approved.values())
                closed = [replace(halt, has_gone_on=True) for halt in halts]
            else:
                continue
            # A blank replacement would pass without the bad task. That task may also have a new
            # name, so a partial run must have every suspect under its old one.
            has_run = settings.changing_tasks - settings.skipped_tasks - left_out
            is_partial = settings.has_tags or left_out
            if not is_partial or all(halt.suspects <= has_run for halt in halts):
                self.open = [halt for halt in self.open if halt.target != name]
                self.closed += closed

    def add(self, new: Iterable[Halt]) -> None:
        """Open halts. What broke a machine earlier may still be on it, so it stays a suspect."""
        for halt in new:
            earlier = (each.suspects for each in self.open if each.target == halt.target)
            self.open.append(replace(halt, suspects=halt.suspects.union(*earlier)))


def _is_among(halt: Halt, halts: Iterable[Halt]) -> bool:
    return any((each.run.id, each.target) == (halt.run.id, halt.target) for each in halts)


def goes_first(name: str, notes: Mapping[str, EarlierRollouts]) -> bool:
    """Return whether a rollout begins with ``name``, because its note says that it is not proven.

    This applies until the others have gone on without it, even if it has no open halt, as after a
    failure in the last wave. ``notes`` has the note of each machine that answered.
    """
    own = notes[name]
    if not (own.broken_at or own.unproven_at):
        return False
    if entries := entries_about(name, notes):
        return not any(halt.has_gone_on for halt in entries)
    if not own.broken_at:  # a cancel leaves no trace on the others, so only clocks can tell
        return all(note.last_pass <= own.unproven_at for note in notes.values())
    # It broke in the last wave, so the others have had that rollout. Have they passed a later one?
    return all(own.suspect_runs.isdisjoint(note.overtaken_runs) for note in notes.values())


def entries_about(name: str, notes: Mapping[str, EarlierRollouts]) -> list[Halt]:
    """Return what the machines have noted of the runs that left one in its present state."""
    entries = (halt for note in notes.values() for halt in note.halts)
    return [h for h in entries if h.target == name and h.run in notes[name].suspect_runs]
