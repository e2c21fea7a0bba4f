"""Read the open halts from a check recorded before 0.9, which has times instead of notices."""

from __future__ import annotations

import re

from preflight.events import Event, NotedHalts, RunStarted, TargetFinished

_OLD_VERSION = re.compile(r"0\.[0-8]\.")


class OldHalts:
    """An event sink that ignores all other runs."""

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
