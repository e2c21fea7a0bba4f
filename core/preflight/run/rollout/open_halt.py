"""Work out at which machines an earlier rollout has stopped, and nobody has gone on since.

This checkout's record names some. A machine's note names the machine itself if a rollout broke it,
or another one whose bad change it has yet to get. A machine that answers speaks for itself, and a
halt is closed once a later rollout has left any machine healthy.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from preflight.events import Event, NotedHalts, RunStarted, TargetFinished


def stopped_at(
    recorded: Collection[str], notes: Mapping[str, NotedHalts], answered: Collection[str]
) -> set[str]:
    """Return the machines with an open halt, given the ``notes`` of those that have one."""
    last_pass = max((note.passed_at for note in notes.values()), default="")
    noted = {
        name
        for keeper, note in notes.items()
        for name, broken_at in note.broken_at.items()
        if broken_at >= last_pass and (name == keeper or name not in answered)
    }
    settled = {name for name, note in notes.items() if note.has_later_apply}
    return noted | (set(recorded) - settled)


class OpenHalt:
    """Applies :func:`stopped_at` to the events of a run without waves."""

    def __init__(self) -> None:
        self._selected: list[str] = []
        self._recorded: list[str] = []
        self._notes: dict[str, NotedHalts] = {}
        self._offline: set[str] = set()
        self.unfinished: set[str] = set()
        self._targets: list[str] | None = []  # None if it must be computed again

    def update(self, event: Event) -> None:
        if isinstance(event, RunStarted):
            self._selected, self._recorded, self._targets = event.targets, event.halted_at, None
            self.unfinished = set(event.targets)
        elif isinstance(event, TargetFinished):
            self.unfinished.discard(event.target)
            if event.noted_halts is not None:
                self._notes[event.target], self._targets = event.noted_halts, None
            elif event.status == "unreachable":
                self._offline.add(event.target)
                self._targets = None

    @property
    def targets(self) -> list[str]:
        """The targets with which the next rollout would begin, then the unselected ones."""
        if self._targets is None:
            halted = stopped_at(self._recorded, self._notes, set(self._selected) - self._offline)
            unselected = sorted(halted.difference(self._selected))
            self._targets = [*(name for name in self._selected if name in halted), *unselected]
        return self._targets
