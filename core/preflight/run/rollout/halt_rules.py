"""What a halt means for later runs. These functions are pure.

When a rollout halts, each machine that was still to get the bad change notes it as *held*. Only a
rollout gives a machine a held change. An edit or a revert makes it another change, which is not
held.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Literal, NamedTuple

from preflight.notes.answers import EarlierRollouts
from preflight.notes.storage import Halt


class Decision(NamedTuple):
    """To ``object`` is to give a warning that the project can make an error, unlike ``advise``."""

    kind: Literal["held", "edited"]
    response: Literal["none", "advise", "object"]


def decide(
    halt: Halt, changes: Collection[str], *, is_edited: bool, has_waves: bool, has_fleet: bool
) -> Decision | None:
    """Decide about one entry of a machine's note, given the tasks that would change the machine."""
    if halt.suspects.isdisjoint(changes):
        return None
    if has_waves:
        return Decision("edited" if is_edited else "held", "none")
    if is_edited:
        return Decision("edited", "advise" if has_fleet else "none")
    return Decision("held", "object" if has_fleet else "advise")


def goes_first(name: str, notes: Mapping[str, EarlierRollouts]) -> bool:
    """Rule 5: return whether a machine is broken or unproven, and the others have not gone on."""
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
    """Return the entries whose broken machine is still awaited. One copy can end that for all."""
    entries = [halt for note in notes.values() for halt in note.halts]
    ended = {halt.key for halt in entries if halt.has_gone_on or halt.is_repaired}
    return [halt for halt in entries if halt.suspects and halt.key not in ended]


def entries_about(name: str, notes: Mapping[str, EarlierRollouts]) -> list[Halt]:
    """Return what the others have noted of the runs that left a machine in its present state."""
    entries = (halt for note in notes.values() for halt in note.halts)
    return [h for h in entries if h.target == name and h.run in notes[name].suspect_runs]
