"""Turn the journals of machines into rows, which are kept apart from those of our own records.

A refresh continues at the last entry that it has read, its *bookmark*. If that line is no longer in
its place, the journal was shortened or edited, and is read again from its start.
"""

from __future__ import annotations

import time
from typing import NamedTuple

from preflight.events.types import timestamp
from preflight.history.changes.rows import (
    NO_CHANGE,
    Apply,
    Bookmark,
    ChangedTask,
    ChangeRow,
    describe_command,
)
from preflight.notes.journal import decode_entry
from preflight.notes.storage import JOURNAL_DAYS, JournalEntry

_END_UNKNOWN = "end unknown"
_TRIMMED_BYTES = 190 * 1024  # no journal is smaller after it has been trimmed


class JournalPart(NamedTuple):
    """The ``data`` of a machine's journal, from the place of the bookmark ``start`` on."""

    machine: str
    start: Bookmark
    data: bytes

    def read(self) -> tuple[list[ChangeRow], Bookmark]:
        """Return the rows of the entries, and the next bookmark."""
        mark, offset = self.start, self.start.offset
        damaged = mark.damaged_before
        entries: dict[object, JournalEntry] = {}
        for line in self.data.split(b"\n"):
            if entry := decode_entry(line.removeprefix(b"\xef\xbb\xbf")) if line else None:
                # Journals that were joined may have a run's opening line after its last one.
                if entry.tasks is not None or not _has_ended(entries.get((entry.run, entry.at))):
                    entries[entry.run, entry.at] = entry
                mark = Bookmark(offset, line, damaged_before=damaged)
            elif line.strip():
                damaged += 1
            offset += len(line) + 1
        oldest = time.time() - JOURNAL_DAYS * 86400
        kept = (entry for entry in entries.values() if entry.at.timestamp() >= oldest)
        rows = [row for entry in kept for row in _rows(self.machine, entry)]
        since = self.start.since or _complete_since([*entries.values()], len(self.data))
        since = since and max(since, timestamp(max(0, oldest)))
        return rows, mark._replace(damaged=damaged, since=since, read_at=timestamp())


def _has_ended(entry: JournalEntry | None) -> bool:
    return entry is not None and entry.tasks is not None


def _complete_since(entries: list[JournalEntry], size: int) -> str:
    """A journal that was trimmed may go further back for applies than for commands, or less far."""
    applies = [entry.at for entry in entries if entry.playbook]
    commands = [entry.at for entry in entries if not entry.playbook]
    starts = [min(times) for times in (applies, commands) if times]
    choose = max if size >= _TRIMMED_BYTES else min
    return timestamp(choose(starts).timestamp()) if starts else ""


def _rows(machine: str, entry: JournalEntry) -> list[ChangeRow]:
    began, at = timestamp(entry.at.timestamp()), timestamp(entry.written_at.timestamp())
    apply = Apply(entry.run, began, at, entry.playbook, entry.user, entry.commit, entry.has_edits)
    if entry.tasks is None:
        tasks = [ChangedTask("", "unknown tasks", "unknown", _END_UNKNOWN)]
    else:
        tasks = [ChangedTask(task.key, task.name, task.outcome, "") for task in entry.tasks]
    if not entry.playbook:
        tasks = [describe_command(entry.program, task.outcome) for task in tasks]
        if entry.tasks is None:
            tasks = [tasks[0]._replace(summary=f"{tasks[0].summary}; {_END_UNKNOWN}")]
    return [ChangeRow(at, machine, task, apply) for task in tasks or [NO_CHANGE]]
