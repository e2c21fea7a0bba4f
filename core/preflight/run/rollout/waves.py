"""Form waves. :func:`fill_wave` is the one rule for which targets an entry of ``--waves`` takes.

The plan in ``run_started`` applies it to all selected targets. The rollout applies it to those that
need a change: the resumed targets first, then the healthy ones, then the others (rules 5 and 3). It
fills each wave when that begins, so that a target which comes online late finds its place.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from preflight.events import PlannedWave, RolloutPlan
from preflight.project.rollout import REST, amount
from preflight.run.rollout.members import Member
from preflight.run.rollout.outcome import failed_checks


def fill_wave(
    entry: PlannedWave, names: Sequence[str], entries: Sequence[PlannedWave], total: int
) -> PlannedWave:
    """Return the wave that ``entry`` takes from ``names``.

    A group keeps its targets from the other ``entries``. A percentage is a share of ``total``.
    """
    if entry.kind == "group":
        members = set(entry.targets)
        return replace(entry, targets=[name for name in names if name in members])
    reserved = {name for group in entries if group.kind == "group" for name in group.targets}
    free = [name for name in names if name not in reserved]
    if entry.kind == "rest":
        return replace(entry, targets=free)
    size = amount(entry.name, total) or 1
    return replace(entry, size=size, targets=free[:size])


def repeated_entry(entries: Sequence[PlannedWave]) -> PlannedWave:
    """Return the entry for the targets that are left after all ``entries``."""
    if entries and entries[-1].kind == "size":
        return entries[-1]
    return PlannedWave(name=REST, kind="rest", targets=[])


def is_all_at_once(plan: RolloutPlan) -> bool:
    """Return whether the plan is one wave of all targets, without a soak."""
    return [wave.kind for wave in plan.waves] == ["rest"] and not plan.soak_ms


def _how_broken(member: Member) -> tuple[bool, int]:
    """Put a target that a rollout broke last, since the others may only await the change."""
    faults = failed_checks(member.health)
    return bool(faults and member.first_check.earlier.broken_at), len(faults)


class WaveFormer:
    """Hands out one wave after another. A percentage is a share of ``total`` targets."""

    def __init__(self, plan: RolloutPlan, total: int) -> None:
        self._entries = [entry for entry in plan.waves if entry.kind != "resumed"]
        self._is_all_at_once = is_all_at_once(plan)
        self._total = total
        self._last = repeated_entry(self._entries)

    def next_wave(self, queue: Sequence[Member]) -> PlannedWave:
        """Use up the first entry that has a target of ``queue``, which must not be empty."""
        if resumed := [member for member in queue if member.is_resumed]:
            # The broken ones go first, since a wrong fix harms them least.
            resumed.sort(key=lambda member: not member.is_unhealthy_or_unknown)
            return PlannedWave(name="resumed", kind="resumed", targets=[m.name for m in resumed])
        names = [member.name for member in queue if not member.is_unhealthy_or_unknown]
        if not names or self._is_all_at_once:
            names = [m.name for m in sorted(queue, key=_how_broken)]
        return self.next_wave_of(names)

    def next_wave_of(self, names: Sequence[str]) -> PlannedWave:
        """Use up the first entry that has one of ``names``, which must not be empty."""
        for entry in self._entries:
            if (wave := self._fill(entry, names)).targets:
                self._entries.remove(entry)
                return wave
        return self._fill(self._last, names)

    def all_waves(self, queue: Sequence[Member]) -> list[PlannedWave]:
        """Return the waves as they will be if nothing intervenes."""
        waves: list[PlannedWave] = []
        while queue:
            waves.append(self.next_wave(queue))
            taken = set(waves[-1].targets)
            queue = [member for member in queue if member.name not in taken]
        return waves

    def _fill(self, entry: PlannedWave, names: Sequence[str]) -> PlannedWave:
        wave = fill_wave(entry, names, self._entries, self._total)
        if entry.kind != "size" or entry.targets:
            return wave
        # The groups left no target for this size in the plan, so it is meant to take from them.
        groups = (each for each in self._entries if each.kind == "group")
        grouped = [name for group in groups for name in self._fill(group, names).targets]
        return replace(wave, targets=[*wave.targets, *grouped][: wave.size])


def narrowed(plan: RolloutPlan, to_change: Sequence[str]) -> RolloutPlan:
    """Return the waves as they will be if only these targets need a change, and all are healthy."""
    waves = [wave for wave in plan.waves if wave.kind == "resumed"]
    taken = {name for wave in waves for name in wave.targets}
    former = WaveFormer(plan, len(taken.union(to_change)))
    while to_change := [name for name in to_change if name not in taken]:
        waves.append(former.next_wave_of(to_change))
        taken = set(waves[-1].targets)
    return replace(plan, waves=waves)
