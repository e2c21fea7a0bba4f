"""Group the rows of the change list into the entries that an operator reads.

As in a run's report, a built-in action is one task, and the same change on many machines is one
entry, even if each machine has its own name in a path.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import NamedTuple

from preflight.grouping.own_names import OwnNames, Pattern
from preflight.history.changes.rows import SETTINGS_PREFIX, Apply, ChangeRow, Outcome

OUTCOME_NOTES: dict[Outcome, str] = {
    "changed": "",
    "failed": "failed, so this may not have happened",
    "cancelled": "cancelled, so this may not have happened",
    "interrupted": "its run died, so this may not have happened",
    "unknown": "",
}


class Entry(NamedTuple):
    """One change of one run, on one or more machines. Its texts are unsanitized.

    ``at`` is when the last machine made the change. ``task`` is the key of the task or, for a
    built-in action, of the step that says most. ``name`` and ``summary`` are the first machine's.
    """

    at: str
    machines: tuple[str, ...]
    task: str
    name: str
    outcome: Outcome
    summary: str
    apply: Apply


def group_changes(rows: Iterable[ChangeRow]) -> list[Entry]:
    """Return the entries for some rows, newest first."""
    tasks: dict[tuple[Apply, str], dict[str, list[ChangeRow]]] = {}
    for row in rows:
        machines = tasks.setdefault((row.apply, row.task.action or row.task.key), {})
        machines.setdefault(row.machine, []).append(row)
    entries: list[Entry] = []
    for machines in tasks.values():
        entries += _join_machines([_join_steps(machines[name]) for name in sorted(machines)])
    return sorted(entries, key=lambda entry: entry.at, reverse=True)


def _join_steps(rows: Sequence[ChangeRow]) -> Entry:
    """Return the entry for one task or built-in action on one machine."""
    steps = sorted(rows, key=lambda row: (not row.task.summary.startswith(SETTINGS_PREFIX), row.at))
    lead = next((row for row in steps if row.task.outcome != "changed"), steps[0])
    summaries = dict.fromkeys(row.task.summary for row in steps if row.task.summary)
    return Entry(
        at=max(row.at for row in steps),
        machines=(lead.machine,),
        task=lead.task.key,
        name=lead.task.action_name or lead.task.name,
        outcome=lead.task.outcome,
        summary="; ".join(summaries),
        apply=lead.apply,
    )


def _join_machines(entries: Sequence[Entry]) -> list[Entry]:
    """Join those entries of one task that are alike. Each has one machine."""
    texts = [(entry.machines[0], (entry.name, entry.summary)) for entry in entries]
    are_equal = len({lines for _, lines in texts}) == 1
    patterns = [list[Pattern]()] * len(entries) if are_equal else OwnNames().patterns(texts)
    groups: dict[Hashable, list[Entry]] = {}
    for entry, pattern in zip(entries, patterns, strict=True):
        groups.setdefault((entry.outcome, *pattern), []).append(entry)
    return [
        group[0]._replace(
            at=max(entry.at for entry in group),
            machines=tuple(entry.machines[0] for entry in group),
        )
        for group in groups.values()
    ]
