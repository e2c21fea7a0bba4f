"""Answer questions from the change lists of a project, for the command and for the console."""

from __future__ import annotations

from collections.abc import Collection, Generator, Sequence
from contextlib import contextmanager
from pathlib import Path

from preflight.errors import ConfigError
from preflight.events import LastChange
from preflight.events.types import timestamp
from preflight.history.changes.filling import NO_SQLITE, refresh_change_list
from preflight.history.changes.rows import Apply, ChangeListError, ChangeRow
from preflight.history.past_runs import bundles_folder, is_own_project
from preflight.records.last_seen import read_last_seen
from preflight.records.run_folders import has_unreadable_runs, list_runs
from preflight_tui.views.text.clock import parse_timestamp


class ChangeLists:
    """The lists of a project and of its bundles, which the constructor brings up to date.

    ``problems`` say why changes may be missing. If a list cannot be read at all, the constructor
    and the methods raise :class:`ConfigError`.
    """

    def __init__(self, project: Path) -> None:
        self._project = project
        self.folders = [project, *_bundle_folders(project)]
        self.problems = [problem for problem in map(refresh_change_list, self.folders) if problem]
        if has_unreadable_runs(project):
            self.problems.append("some runs belong to another account, such as root")
        with _as_config_error():
            from preflight.history.changes.database import listed_applies  # imports sqlite3

            self.applies: list[Apply] = [a for each in self.folders for a in listed_applies(each)]

    def machines(self) -> set[str]:
        """Return the names of all machines that have a change."""
        from preflight.history.changes.database import listed_machines

        with _as_config_error():
            return {name for folder in self.folders for name in listed_machines(folder)}

    def query(
        self,
        *,
        machines: Collection[str] | None = None,
        since: str = "",
        until: str = "",
        words: Sequence[str] = (),
        limit: int | None = None,
    ) -> list[ChangeRow]:
        """Return the rows that ``database.query_changes`` finds in each list, newest first."""
        from preflight.history.changes.database import query_changes

        rows: list[ChangeRow] = []
        with _as_config_error():
            for folder in self.folders:
                rows += query_changes(
                    folder, machines=machines, since=since, until=until, words=words, limit=limit
                )
        return sorted(rows, key=lambda row: row.at, reverse=True)

    def unlisted_applies(
        self, machines: Collection[str] | None, since: str = "", until: str = ""
    ) -> dict[LastChange, list[str]]:
        """Return the applies that only last-change files know, newest first, with their machines.

        Those files are as they were at the last contact.
        """
        own = {(apply.run_id, apply.user) for apply in self.applies}
        for past in list_runs(self._project):
            if past.started:
                own.add((past.run_id, past.started.by.rpartition("@")[0]))
        unlisted: dict[LastChange, list[str]] = {}
        for name, sighting in sorted(read_last_seen(self._project).items()):
            change = sighting.last_change
            if change is None or (change.run_id, change.user) in own:
                continue
            is_in_period = since <= timestamp(parse_timestamp(change.at)) <= (until or "9")
            if is_in_period and (machines is None or name in machines):
                unlisted.setdefault(change, []).append(name)
        return dict(sorted(unlisted.items(), key=lambda pair: pair[0].at, reverse=True))


@contextmanager
def _as_config_error() -> Generator[None]:
    try:
        yield
    except ChangeListError as exc:
        raise ConfigError(str(exc)) from exc
    except ModuleNotFoundError as exc:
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
