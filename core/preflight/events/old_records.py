"""Derive what an earlier release did not record, where that takes several events of a record.

``codec.decode`` completes each line by itself. The classes here follow one record as it is read,
and never hold an event back.
"""

from __future__ import annotations

import re

from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events.types import (
    Event,
    ItemFinished,
    NotedHalts,
    RunFinished,
    RunStarted,
    TargetFinished,
    TaskFinished,
)

_OLD_VERSION = re.compile(r"0\.[0-8]\.")


class RecordUpgrade:
    """Returns each event of one record as today's engine would have written it.

    Pass ``started`` if the reading begins after the record's first event.
    """

    def __init__(self, started: RunStarted | None = None) -> None:
        self._started = started
        self._differing: set[str] = set()  # from their review
        self.refused_but_ok = 0
        """The number of targets that were recorded as ok, although the review refused a task.

        Earlier releases skipped such a task. Today it fails, and so its target is never ok.
        """

    def __call__(self, event: Event) -> Event:
        if isinstance(event, TaskFinished | ItemFinished):
            if event.reason == Reason.NOT_AS_REVIEWED and isinstance(event, TaskFinished):
                self._differing.add(event.target)
            if self._started and self._started.format == 1 and event.needs_restart is None:
                from preflight.events.from_text.messages import restart_in_format_1  # rarely needed

                return replace(event, needs_restart=restart_in_format_1(event, self._started.mode))
        elif isinstance(event, RunStarted):
            self._started = event
        elif isinstance(event, TargetFinished):
            if event.status == "ok" and event.target in self._differing:
                self.refused_but_ok += 1
        elif isinstance(event, RunFinished) and (count := self.refused_but_ok):
            stored = event.targets
            targets = replace(stored, ok=stored.ok - count, refused=stored.refused + count)
            return replace(event, targets=targets)
        return event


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
            if event.mode == "check" and _OLD_VERSION.match(event.version):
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
