"""``changes``: list what applies have changed on which machine, without contacting any."""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Collection, Sequence
from datetime import datetime
from pathlib import Path

from msgspec.structs import replace

from preflight.errors import ConfigError
from preflight.events import LastChange
from preflight.events.types import timestamp
from preflight.history.changes.filling import NO_SQLITE, refresh_change_list
from preflight.history.changes.period import period, run_ends
from preflight.history.changes.rows import Apply, ChangeListError, ChangeRow
from preflight.history.past_runs import bundles_folder, is_own_project
from preflight.project.root import project_folder
from preflight.records.last_seen import read_last_seen
from preflight.records.run_folders import has_unreadable_runs, list_runs
from preflight_tui.command.shared.flags import add_output_flags, add_target_flag
from preflight_tui.command.shared.formats.spreadsheet import print_csv
from preflight_tui.command.shared.terminal.printing import print_error, print_json, terminal_width
from preflight_tui.views.changes.entries import group_changes
from preflight_tui.views.changes.entry_text import entry_lines, unlisted_apply_note
from preflight_tui.views.text.clock import parse_timestamp

_RUNS_ON_TERMINAL = 10  # without --since
_COLUMNS = (
    *("at", "target", "playbook", "action", "task", "task_key", "outcome", "summary"),
    *("user", "commit", "has_edits", "run"),
)


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "words",
        nargs="*",
        metavar="WORD",
        help="only changes with all these words in the task's name or the summary",
    )
    add_target_flag(parser, "only these targets and groups, also targets that were removed")
    parser.add_argument(
        "--since",
        metavar="WHEN",
        help="from a date (2027-01-31), for a duration (7d), or after the run with this ID",
    )
    parser.add_argument(
        "--until", metavar="WHEN", help="up to and including a date or a run, or until 7d ago"
    )
    add_output_flags(parser, outputs=("text", "json", "csv"))


def run(args: Namespace) -> int:
    """Print the changes, newest first. The exit code is 1 if the list may lack some."""
    project = project_folder(Path.cwd())
    folders = [project, *_bundle_folders(project)]
    problems = [problem for problem in map(refresh_change_list, folders) if problem]
    try:
        _print_changes(project, folders, args)
    except ChangeListError as exc:
        raise ConfigError(str(exc)) from exc
    except ModuleNotFoundError as exc:
        raise ConfigError(NO_SQLITE) from exc
    if has_unreadable_runs(project):
        problems.append("some runs belong to another account, such as root")
    for problem in problems:
        print_error(f"changes may be missing from this list: {problem}")
    return 1 if problems else 0


def _print_changes(project: Path, folders: Sequence[Path], args: Namespace) -> None:
    from preflight.history.changes import database  # imports sqlite3

    applies = [apply for folder in folders for apply in database.listed_applies(folder)]
    since, until = period(args.since, args.until, run_ends(applies, list_runs(*folders)))
    machines = None
    if args.target:
        listed = {name for folder in folders for name in database.listed_machines(folder)}
        machines = _select(project, args.target, listed)
    is_text = args.output not in ("json", "csv")
    is_cut = is_text and sys.stdout.isatty() and not since
    rows: list[ChangeRow] = []
    for folder in folders:
        rows += database.query_changes(
            folder,
            machines=machines,
            since=since,
            until=until,
            words=args.words,
            limit=_RUNS_ON_TERMINAL + 1 if is_cut else None,
        )
    rows.sort(key=lambda row: row.at, reverse=True)

    if args.output == "json":
        print_json([_fields(row, row.at) for row in rows])
    elif args.output == "csv":
        print_csv(_COLUMNS, (_fields(row, datetime.fromisoformat(row.at)) for row in rows))
    elif rows:
        _print_entries(rows, is_cut=is_cut, is_search=bool(args.words))
    elif applies:
        print_error(f"no change matches; the list begins on {_first_day(applies)}")
    else:
        print_error("no changes yet: the list has only the applies that were run from here")
    _note_unlisted_applies(project, applies, machines, since, until)


def _print_entries(rows: Sequence[ChangeRow], *, is_cut: bool, is_search: bool) -> None:
    runs = list(dict.fromkeys(row.apply for row in rows))
    shown = set(runs[:_RUNS_ON_TERMINAL] if is_cut else runs)
    entries = group_changes(row for row in rows if row.apply in shown)
    print("\n".join(entry_lines(entries, terminal_width(), is_search=is_search)), flush=True)
    if len(shown) < len(runs):
        print_error(f"these are the newest {len(shown)} runs; for more, add e.g. --since 90d")


def _first_day(applies: Sequence[Apply]) -> str:
    first = min(apply.started_at for apply in applies)
    return str(datetime.fromisoformat(first).astimezone().date())


def _fields(row: ChangeRow, at: str | datetime) -> dict[str, object]:
    task, apply = row.task, row.apply
    values = (
        *(at, row.machine, apply.playbook, task.action_name, task.name, task.key, task.outcome),
        *(task.summary, apply.user, apply.commit, apply.has_edits, apply.run_id),
    )
    return dict(zip(_COLUMNS, values, strict=True))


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


def _select(folder: Path, selectors: Sequence[str], listed: Collection[str]) -> list[str]:
    """Select like any other command, as if the ``listed`` machines were still in the inventory."""
    from preflight.project.inventory.hosts import Host
    from preflight.project.inventory.loader import find_project, select  # slow import

    project = find_project(folder)
    removed = sorted(set(listed).difference(host.name for host in project.hosts))
    if removed:
        hosts = [*project.hosts, *(Host(name=name) for name in removed)]
        project = replace(project, hosts=hosts, has_inventory=True)
    return [host.name for host in select(project, selectors, allow_empty=True)]


def _note_unlisted_applies(
    project: Path, applies: Sequence[Apply], machines: Sequence[str] | None, since: str, until: str
) -> None:
    """Report the applies that only the machines' last-change files know, as of the last contact."""
    own = {(apply.run_id, apply.user) for apply in applies}
    for past in list_runs(project):
        if past.started:
            own.add((past.run_id, past.started.by.rpartition("@")[0]))
    unlisted: dict[LastChange, list[str]] = {}
    for name, sighting in sorted(read_last_seen(project).items()):
        change = sighting.last_change
        if change is None or (change.run_id, change.user) in own:
            continue
        is_in_period = since <= timestamp(parse_timestamp(change.at)) <= (until or "9")
        if is_in_period and (machines is None or name in machines):
            unlisted.setdefault(change, []).append(name)
    for change in sorted(unlisted, key=lambda change: change.at, reverse=True):
        print_error(unlisted_apply_note(change, unlisted[change]))
