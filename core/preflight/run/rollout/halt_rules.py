"""What a halt means for later runs. These functions are pure.

When a rollout halts, each machine that was still to get the bad change notes it as *held*. Only a
rollout gives a machine a held change. An edit or a revert makes it another change, which is not
held. ``notes/__init__.py`` defines the other terms.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Literal, NamedTuple

from preflight.notes.answers import EarlierRollouts
from preflight.notes.storage import Halt


class Decision(NamedTuple):
    """What a run does about one entry of a machine's note.

    ``kind`` says whether the halted change is still the same. The ``response`` ``object`` is a
    warning that the project can turn into an error, which is not possible for ``advise``.
    """

    kind: Literal["held", "edited"]
    response: Literal["none", "advise", "object"]


def decide(
    halt: Halt, changes: Collection[str], *, is_edited: bool, has_waves: bool, has_fleet: bool
) -> Decision | None:
    """Decide about one entry of a machine's note, given the tasks that would change the machine.

    Return ``None`` if none of these ``changes`` is a suspect. ``has_waves`` means that the run is a
    rollout, and ``has_fleet`` that it has several machines and so could be one.
    """
    if halt.suspects.isdisjoint(changes):
        return None
    if has_waves:
        return Decision("edited" if is_edited else "held", "none")
    if is_edited:
        return Decision("edited", "advise" if has_fleet else "none")
    return Decision("held", "object" if has_fleet else "advise")


def goes_first(name: str, notes: Mapping[str, EarlierRollouts]) -> bool:
    """Return whether an earlier rollout stopped at ``name``, so that this one begins there.

    This is rule 5 of a rollout. It applies if the machine is broken or unproven, and the others
    have not gone on without it. ``notes`` has the note of each machine that answered, including
    ``name``.
    """
    own = notes[name]
    if not (own.broken_at or own.unproven_at):
        return False
    if entries := entries_about(name, notes):
        return not any(halt.has_gone_on for halt in entries)
    if not own.broken_at:  # a cancel leaves no trace on the others, so only clocks can tell
        return all(note.unproven_at or note.passed_at <= own.unproven_at for note in notes.values())
    # It broke in the last wave, so the others have had that rollout. Have they passed a later one?
    return all(notes[name].suspect_runs.isdisjoint(note.overtaken_runs) for note in notes.values())


def open_entries(notes: Mapping[str, EarlierRollouts]) -> list[Halt]:
    """Return the entries that still have suspects, and still wait for their broken machine.

    Each waiting machine has a copy of an entry. If any copy is marked as gone on or as repaired,
    the wait is over for all of them.
    """
    entries = [halt for note in notes.values() for halt in note.halts]
    ended = {halt.key for halt in entries if halt.has_gone_on or halt.is_repaired}
    return [halt for halt in entries if halt.suspects and halt.key not in ended]


def entries_about(name: str, notes: Mapping[str, EarlierRollouts]) -> list[Halt]:
    """Return what the others have noted of the runs that left a machine in its present state."""
    entries = (halt for note in notes.values() for halt in note.halts)
    return [h for h in entries if h.target == name and h.run in notes[name].suspect_runs]
