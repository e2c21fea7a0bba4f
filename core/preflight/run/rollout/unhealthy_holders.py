"""Rule 2 across rollouts: a change that only unhealthy targets have goes to no other target.

A broken target has the bad change, so it looks up to date. This rule needs no notes and no records,
so it also protects a fleet on which no halt could be stored.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from preflight.run.rollout.gate import TaskChange
from preflight.run.rollout.members import Member, Members, State
from preflight.run.rollout.versions import Version, Versions

Held: TypeAlias = Mapping[str, set[Member]]
"""The keys of the tasks whose change is held, each with the broken targets that have it."""
_Wanted: TypeAlias = Mapping[Member, Sequence[TaskChange]]


class _Need(NamedTuple):
    """A change that some target with these health checks needs."""

    version: Version
    checks: frozenset[str]
    only_deletes: bool


class UnhealthyHolders:
    """Finds the changes that a rollout must hold back. Without ``is_required``, there are none."""

    def __init__(self, members: Members, versions: Versions, *, is_required: bool) -> None:
        self._members = members
        self._versions = versions
        self._is_required = is_required

    def among(self, wanted: _Wanted) -> Held:
        """Return which of the changes that some targets want to make are held."""
        held: defaultdict[str, set[Member]] = defaultdict(set)
        for task, member in self._held_by_unhealthy(wanted):
            held[task].add(member)
        return dict(held)

    def _held_by_unhealthy(self, wanted: _Wanted) -> Iterator[tuple[str, Member]]:
        """Yield each wanted task with the unhealthy targets that its change may have broken."""
        if not self._is_required or not any(member.is_unhealthy for member in self._members):
            return
        holders = self._holders()
        needs = {
            _Need(version, member.check_keys, change.only_deletes)
            for member, changes in wanted.items()
            for change in changes
            for version in self._versions.of(change)
        }
        for need in needs:
            task = need.version.task
            having = holders[need.version] + holders[task] or self._having_a_part(need.version)
            yield from ((task, member) for member in _broken_by(need, having))

    def _holders(self) -> defaultdict[Version | str, list[Member]]:
        """Map each version of a change to its *holders*, the targets that already have it.

        A task's key stands in where the version is not known.
        """
        holders: defaultdict[Version | str, list[Member]] = defaultdict(list)
        for member in self._members:
            found = member.first_check
            received = found.needs if member.state is State.PASSED else []
            handlers = found.earlier.breaking_handlers if member.is_resumed else ()
            for key in (*self._versions.of(*found.has, *received), *found.done, *handlers):
                holders[key].append(member)
        return holders

    def _having_a_part(self, version: Version) -> list[Member]:
        """Return the targets that already have some files of a change which all healthy ones lack.

        That is what a broken target looks like after someone has edited another file of its folder.
        """
        lacking = {
            member: change.files
            for member in self._members.having(State.QUEUED)
            for change in member.first_check.needs
            if change.files and change.task == version.task and version in self._versions.of(change)
        }
        usual = {files for member, files in lacking.items() if not member.is_unhealthy_or_unknown}
        return [m for m, files in lacking.items() if usual and all(files < each for each in usual)]


def _broken_by(need: _Need, holders: Sequence[Member]) -> Iterator[Member]:
    """Yield the holders of a change whose bad health may be its fault."""
    healthy = [m for m in holders if not m.is_unhealthy_or_unknown or m.state is State.PASSED]
    passed_checks = {key for m in healthy for key in m.check_keys | m.first_check.checks}
    for holder in holders:
        works_elsewhere = bool(healthy) and holder.check_keys & need.checks <= passed_checks
        # A target may lack a file that no rollout has deleted: a crashed app leaves no cache. If it
        # still needs other changes, that is more likely than that it has had this one.
        never_had_the_file = need.only_deletes and bool(holder.first_check.needs)
        if holder.is_unhealthy and not works_elsewhere and not never_had_the_file:
            yield holder


def free_to_change(queue: Sequence[Member], held: Held) -> list[Member]:
    """Return the targets of ``queue`` that may get their changes, although some are ``held``."""
    blockers = {
        member: {each for change in member.first_check.needs for each in held.get(change.task, ())}
        for member in queue
    }
    # A target that the last rollout broke has nothing to lose, and it is the one to test a fix.
    if free := [m for m in queue if not blockers[m] or (m.is_resumed and m.is_unhealthy)]:
        return free
    # Unhealthy targets may block each other, as new machines do that each lack another part. They
    # have nothing to lose either. So such a target goes on if all its blockers are waiting too.
    blocking = {member for members in held.values() for member in members}
    return [m for m in queue if m in blocking and blockers[m] <= blockers.keys()]
