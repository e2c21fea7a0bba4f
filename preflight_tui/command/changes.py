"""``changes``: list what applies have changed on which machine."""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from datetime import datetime
from pathlib import Path

from msgspec.structs import replace

from preflight.history.changes.period import period, run_ends
from preflight.history.changes.rows import Apply, ChangeRow
from preflight.project.root import project_folder
from preflight.records.run_folders import list_runs
from preflight_tui.command.shared.flags import (
    add_output_flags,
    add_secret_variable_flag,
    add_target_flag,
)
from preflight_tui.command.shared.formats.spreadsheet import print_csv
from preflight_tui.command.shared.terminal.printing import print_error, print_json, terminal_width
from preflight_tui.views.changes.entries import group_changes
from preflight_tui.views.changes.entry_text import entry_lines
from preflight_tui.views.changes.lookup import ChangeLists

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
    parser.add_argument(
        "--refresh",
        action="store_true",
        help="first read the journals on the targets, which have everybody's applies",
    )
    add_secret_variable_flag(parser)
    add_output_flags(parser, outputs=("text", "json", "csv"))


def run(args: Namespace) -> int:
    """Print the changes, newest first. The exit code is 1 if the list may lack some."""
    project = project_folder(Path.cwd())
    problems: list[str] = []
    if args.refresh:
        from preflight_tui.command.shared.journals import refresh  # imports the engine

        problems = refresh(project, args, _select(project, args.target, ChangeLists(project)))
        if args.engine_ready_fd >= 0:  # the console reads the list itself
            _print_problems(problems)
            return 1 if problems else 0
    lists = ChangeLists(project)
    _print_changes(project, lists, args)
    _print_problems([*problems, *lists.problems])
    return 1 if problems or lists.problems else 0


def _print_problems(problems: Sequence[str]) -> None:
    for problem in problems:
        print_error(f"changes may be missing from this list: {problem}")


def _print_changes(project: Path, lists: ChangeLists, args: Namespace) -> None:
    applies = lists.applies
    since, until = period(args.since, args.until, run_ends(applies, list_runs(*lists.folders)))
    machines = _select(project, args.target, lists)
    is_text = args.output not in ("json", "csv")
    is_cut = is_text and sys.stdout.isatty() and not since
    limit = _RUNS_ON_TERMINAL + 1 if is_cut else None
    rows = lists.query(machines=machines, since=since, until=until, words=args.words, limit=limit)
    note = lists.search_note(args.words, machines, since, until)

    if args.output == "json":
        print_json([_fields(row, row.at) for row in rows])
    elif args.output == "csv":
        print_csv(_COLUMNS, (_fields(row, datetime.fromisoformat(row.at)) for row in rows))
    elif rows:
        _print_entries(rows, is_cut=is_cut, is_search=bool(args.words))
    elif note:
        print_error("no name or path in the list matches")
    elif applies:
        print_error(f"no change matches; the list begins on {_first_day(applies)}")
    elif args.refresh:
        print_error("no changes yet")
    else:
        print_error("no changes yet: add --refresh for the applies that were not run from here")
    if note:
        print_error(note)
    if args.words and lists.has_journal_rows(rows):
        print_error(
            "journals have no paths, so the search could not be applied to their entries: "
            "all of them are listed"
        )
    if not args.refresh and (unread := len(lists.unread(rows))):
        applies_text = "1 apply" if unread == 1 else f"{unread} applies"
        print_error(f"the tasks of {applies_text} from elsewhere are missing: add --refresh")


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


def _select(folder: Path, selectors: Sequence[str], lists: ChangeLists) -> list[str] | None:
    """Select like any other command, as if the listed machines were still in the inventory."""
    if not selectors:
        return None
    from preflight.project.inventory.hosts import Host
    from preflight.project.inventory.loader import find_project, select  # slow import

    project = find_project(folder)
    removed = sorted(lists.machines().difference(host.name for host in project.hosts))
    if removed:
        hosts = [*project.hosts, *(Host(name=name) for name in removed)]
        project = replace(project, hosts=hosts, has_inventory=True)
    return [host.name for host in select(project, selectors, allow_empty=True)]
