"""Derive what an earlier release did not record, where that takes several events of a record.

``codec.decode`` completes each line by itself. The classes here follow one record as it is read,
and never hold an event back.
"""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path
from typing import TypeVar

from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events.codec import decode
from preflight.events.types import (
    Counts,
    Event,
    ItemFinished,
    NotedHalts,
    RunFinished,
    RunStarted,
    TargetFinished,
    TaskFinished,
)

E = TypeVar("E", bound=Event)

_BEFORE_HALT_NOTICES = re.compile(r"0\.[0-8]\.")
_SKIPS_REFUSED_TASKS = re.compile(r"0\.[0-4]\.")
_RESULTS = (b'{"type":"task_finished"', b'{"type":"target_finished"')


class RecordUpgrade:
    """Returns each event of one record as today's engine would have written it.

    Pass ``started`` if the reading begins after the record's first event.

    Releases up to 0.4 skipped a task that differed from its review, and called its target ok.
    ``codec.decode`` turns such a task into a failure, and this class corrects the totals.
    """

    def __init__(self, started: RunStarted | None = None) -> None:
        self._started = started
        self._refused_tasks = Counter[str]()  # by target
        self._refused_targets = 0  # that were recorded as ok

    def __call__(self, event: E) -> E:
        if isinstance(event, RunStarted):
            self._started = event
        elif self._started and isinstance(event, TaskFinished | ItemFinished):
            is_refused = isinstance(event, TaskFinished) and event.reason == Reason.NOT_AS_REVIEWED
            if is_refused and _SKIPS_REFUSED_TASKS.match(self._started.version):
                self._refused_tasks[event.target] += 1
            if self._started.format == 1 and event.needs_restart is None:
                from preflight.events.from_text.messages import restart_in_format_1  # rarely needed

                return replace(event, needs_restart=restart_in_format_1(event, self._started.mode))
        elif isinstance(event, TargetFinished) and event.target in self._refused_tasks:
            counts = _counted_as_failed(event.counts, self._refused_tasks[event.target])
            if event.status != "ok":
                return replace(event, counts=counts)
            self._refused_targets += 1
            return replace(event, counts=counts, status="failed", reason=Reason.NOT_AS_REVIEWED)
        elif isinstance(event, RunFinished) and self._refused_tasks:
            stored, moved = event.targets, self._refused_targets
            return replace(
                event,
                tasks=_counted_as_failed(event.tasks, self._refused_tasks.total()),
                targets=replace(stored, ok=stored.ok - moved, refused=stored.refused + moved),
            )
        return event


def _counted_as_failed(counts: Counts, skipped: int) -> Counts:
    return replace(counts, skipped=counts.skipped - skipped, failed=counts.failed + skipped)


def upgraded_end(record: Path, started: RunStarted, finished: RunFinished) -> RunFinished:
    """Return a record's last event with today's totals. Raises ``OSError``.

    The record is read only if a review may have refused one of its tasks.
    """
    if finished.status == "ok" or not _SKIPS_REFUSED_TASKS.match(started.version):
        return finished
    upgrade = RecordUpgrade(started)
    with record.open("rb") as lines:
        for line in lines:
            if line.startswith(_RESULTS) and (event := decode(line)):
                upgrade(event)
    return upgrade(finished)


class OldHalts:
    """An event sink for a check from before 0.9, which has times instead of halt notices.

    The times tell where a halt is open, but lack the rollout and the tasks that a notice names.
    """

    def __init__(self) -> None:
        self._run: RunStarted | None = None
        self._notes: dict[str, NotedHalts] = {}
        self._offline: set[str] = set()
        self._stopped_at: list[str] | None = None  # None if it must be computed again

    def __call__(self, event: Event) -> None:
        if isinstance(event, RunStarted):
            if event.mode == "check" and _BEFORE_HALT_NOTICES.match(event.version):
                self._run = event
        elif self._run and isinstance(event, TargetFinished):
            self._stopped_at = None
            if event.noted_halts is not None:
                self._notes[event.target] = event.noted_halts
            elif event.status == "unreachable":
                self._offline.add(event.target)

    @property
    def stopped_at(self) -> list[str]:
        """The machines with an open halt, the selected ones first."""
        if self._run and self._stopped_at is None:
            halted = self._halted(self._run)
            selected = [name for name in self._run.targets if name in halted]
            self._stopped_at = [*selected, *sorted(halted.difference(selected))]
        return self._stopped_at or []

    def _halted(self, run: RunStarted) -> set[str]:
        """A machine that answered spoke for itself, and any later pass closed a halt."""
        answered = set(run.targets) - self._offline
        last_pass = max((note.passed_at for note in self._notes.values()), default="")
        noted = {
            name
            for keeper, note in self._notes.items()
            for name, broken_at in note.broken_at.items()
            if broken_at >= last_pass and (name == keeper or name not in answered)
        }
        settled = {name for name, note in self._notes.items() if note.has_later_apply}
        return noted | (set(run.halted_at) - settled)
