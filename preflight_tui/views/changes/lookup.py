"""Answer questions from the change lists of a project, for the command and for the console."""

from __future__ import annotations

from collections.abc import Collection, Generator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from preflight.errors import ConfigError
from preflight.events.types import timestamp
from preflight.history.changes.filling import NO_SQLITE, refresh_change_list
from preflight.history.changes.rows import Apply, ChangedTask, ChangeListError, ChangeRow
from preflight.history.past_runs import bundles_folder, is_own_project
from preflight.records.last_seen import read_found_applies
from preflight.records.run_folders import has_unreadable_runs, list_runs
from preflight_tui.views.text.clock import parse_timestamp
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import join_names

_UNKNOWN_TASKS = ChangedTask(
    "", "unknown tasks", "unknown", "applied from elsewhere, so its tasks are not known here"
)


class ChangeLists:
    """The lists of a project and of its bundles, which the constructor brings up to date.

    ``problems`` say why changes may be missing. If a list cannot be read at all, the constructor
    and the methods raise :class:`ConfigError`.
    """

    def __init__(self, project: Path) -> None:
        self.folders = [project, *_bundle_folders(project)]
        self.problems = [problem for problem in map(refresh_change_list, self.folders) if problem]
        if has_unreadable_runs(project):
            self.problems.append("some runs belong to another account, such as root")
        with _as_config_error():
            from preflight.history.changes.database import listed_applies  # imports sqlite3
            from preflight.history.changes.journal_list import JournalList

            self.applies: list[Apply] = [a for each in self.folders for a in listed_applies(each)]
            self._journals = JournalList(project, self.folders)
            stubs = _foreign_rows(project, self.applies)
            self._foreign_rows = self._journals.without_listed(stubs)
        self.journal_applies = self._journals.foreign_applies
        self.applies += self.journal_applies
        self.applies += dict.fromkeys(row.apply for row in self._foreign_rows)

    def machines(self) -> set[str]:
        """Return the names of all machines that have a change."""
        from preflight.history.changes.database import listed_machines

        with _as_config_error():
            names = {name for folder in self.folders for name in listed_machines(folder)}
            names.update(listed_machines(self.folders[0], of_journals=True))
        return names.union(row.machine for row in self._foreign_rows)

    def query(
        self,
        *,
        machines: Collection[str] | None = None,
        since: str = "",
        until: str = "",
        words: Sequence[str] = (),
        limit: int | None = None,
        with_journals: bool = True,
    ) -> list[ChangeRow]:
        """Return the rows that ``database.query_changes`` finds in each list, newest first.

        The applies of other checkouts match all ``words``, because they may have changed anything.
        """
        from preflight.history.changes.database import query_changes

        wanted = None if machines is None else set(machines)
        rows = [
            row
            for row in self._foreign_rows
            if since <= row.at <= (until or "9") and (wanted is None or row.machine in wanted)
        ]
        query = partial(
            query_changes, machines=machines, since=since, until=until, words=words, limit=limit
        )
        with _as_config_error():
            for folder in self.folders:
                rows += query(folder)
            if with_journals:
                rows += query(self.folders[0], of_journals=True, leave_out=self._journals.recorded)
        rows.sort(key=lambda row: row.at, reverse=True)
        newest = set(list(dict.fromkeys(row.apply for row in rows))[:limit])
        return [row for row in rows if row.apply in newest]

    def unread(self, rows: Sequence[ChangeRow]) -> dict[Apply, set[str]]:
        """Return the applies among ``rows`` whose tasks may be in these machines' journals."""
        machines: dict[Apply, set[str]] = {}
        for row in rows:
            if row.task is _UNKNOWN_TASKS and row.at > self._journals.read_at(row.machine):
                machines.setdefault(row.apply, set()).add(row.machine)
        return machines

    def has_journal_rows(self, rows: Sequence[ChangeRow]) -> bool:
        """Return whether any of ``rows`` is from a journal, and so matches all words."""
        return not set(self.journal_applies).isdisjoint(row.apply for row in rows)

    def search_note(
        self, words: Sequence[str], machines: Collection[str] | None, since: str, until: str
    ) -> str:
        """Return why a search may have missed a path, or "" if it cannot have."""
        if not words:
            return ""
        rows = self.query(
            machines=machines,
            since=since,
            until=until,
            words=["and ", " more"],
            with_journals=False,
        )
        tasks = dict.fromkeys(
            row.task.action_name or row.task.name
            for row in rows
            if row.task.lacks_paths and not row.task.matches(words)
        )
        if not tasks:
            return ""
        return plain(
            "some entries have more paths than the list keeps, so this search may have missed a "
            f"file. To see those entries, search for their task: {join_names(list(tasks), 3)}"
        )


def _foreign_rows(project: Path, listed: Sequence[Apply]) -> list[ChangeRow]:
    """Return a row for each apply of another checkout that a machine's last-change file named."""
    own = {(apply.run_id, apply.user) for apply in listed}
    for past in list_runs(project):
        if past.started:
            own.add((past.run_id, past.started.by.rpartition("@")[0]))
    rows: dict[tuple[str, str, str], ChangeRow] = {}  # a run may correct its own file
    for machine, it in read_found_applies(project):
        if (it.run_id, it.user) not in own:
            at = timestamp(parse_timestamp(it.at))
            apply = Apply(it.run_id, at, at, it.playbook, it.user, it.commit, it.has_edits)
            rows[machine, it.run_id, at] = ChangeRow(at, machine, _UNKNOWN_TASKS, apply)
    return list(rows.values())


@contextmanager
def _as_config_error() -> Generator[None]:
    try:
        yield
    except ChangeListError as exc:
        raise ConfigError(str(exc)) from exc
    except ImportError as exc:
        raise ConfigError(NO_SQLITE) from exc


def _bundle_folders(project: Path) -> list[Path]:
    """Return where this computer records the applies of bundles, for the project's machines.

    A machine that gets bundles rarely has a project, so outside a project all bundles count.
    """
    folders = sorted(path.parent for path in bundles_folder().glob("*/.preflight"))
    if folders and is_own_project(project):
        from preflight.project.inventory.loader import find_project
        from preflight.project.playbook.task_keys import slug

        names = {slug(host.name) for host in find_project(project).hosts}
        return [folder for folder in folders if folder.name in names]
    return [folder for folder in folders if folder != project]
