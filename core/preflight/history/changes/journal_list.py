"""Match the applies of the machines' journals with those that this checkout knows otherwise.

A record says more than a journal, and a journal says more than a last-change file. They are matched
for each machine, because a record may be incomplete, and a journal may not have been read.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from preflight.history.changes.database import listed_applies, machines_of, read_bookmarks
from preflight.history.changes.rows import Apply, ChangeRow


class JournalList:
    """The journals that a ``project`` has read. ``folders`` have the lists of its own records.

    The constructor and the methods raise ``ChangeListError``.
    """

    def __init__(self, project: Path, folders: Sequence[Path]) -> None:
        self._project = project
        self._bookmarks = read_bookmarks(project)
        self._runs: dict[tuple[str, str], list[Apply]] = {}
        applies = listed_applies(project, of_journals=True)
        for apply in applies:
            self._runs.setdefault((apply.run_id, apply.user), []).append(apply)
        self._recorded: dict[Apply, set[str]] = {}
        if applies:
            for folder in folders:
                own = {it: same for it in listed_applies(folder) if (same := self._find(it))}
                for apply, machines in machines_of(folder, own).items():
                    self._recorded.setdefault(own[apply], set()).update(machines)
        self.foreign_applies = [apply for apply in applies if apply not in self._recorded]

    def recorded(self, apply: Apply) -> set[str]:
        """Return the machines for which this checkout's own record of a run has changes."""
        return self._recorded.get(apply, set())

    def read_at(self, machine: str) -> str:
        """Return when a machine's journal was last read, or ""."""
        return self._bookmarks[machine].read_at if machine in self._bookmarks else ""

    def without_listed(self, rows: Sequence[ChangeRow]) -> list[ChangeRow]:
        """Leave out the rows whose run is in the journal of their machine."""
        same = {row: found for row in rows if (found := self._find(row.apply))}
        machines = machines_of(self._project, set(same.values()), of_journals=True)
        return [row for row in rows if row not in same or row.machine not in machines[same[row]]]

    def _find(self, apply: Apply) -> Apply | None:
        """IDs can be reused. A journal's run begins a little before its record, on one clock."""
        candidates = self._runs.get((apply.run_id, apply.user), ())
        return next((c for c in candidates if c.started_at <= apply.started_at <= c.ended_at), None)
