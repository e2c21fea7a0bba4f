"""``runs``: list the past runs of the current project."""

from __future__ import annotations

import sys
import time
from argparse import ArgumentParser, Namespace
from collections import Counter
from collections.abc import Sequence
from heapq import merge
from pathlib import Path
from typing import NamedTuple

from preflight.events import LastChange, RunStarted
from preflight.history.past_runs import demo_folder, is_own_project, project_runs
from preflight.project.root import project_folder
from preflight.records.last_seen import read_last_seen
from preflight.records.run_folders import PastRun, has_unreadable_runs, list_runs
from preflight.run.link.protocol import exited_cleanly, is_listening
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import (
    print_error,
    print_records,
    print_table,
    terminal_width,
)
from preflight_tui.views.status.fleet import format_age
from preflight_tui.views.status.recent_runs import change_note, run_result
from preflight_tui.views.text.cells import fit_width
from preflight_tui.views.text.commits import short_commit
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize

_MAX_PLAYBOOK_WIDTH = 16
_WIDE_TERMINAL = 100  # has room for the columns "commit" and "user"


class _Row(NamedTuple):
    """A run as a terminal shows it. A pipe gets the columns that scripts know."""

    run: str
    at: str = ""
    mode: str = ""
    playbook: str = ""
    commit: str = ""
    user: str = ""
    result: str = ""


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """List the project's runs, newest first. Outside a project, fall back to the demo's runs."""
    runs = project_runs(Path.cwd())
    project = project_folder(Path.cwd())
    has_unreadable = has_unreadable_runs(project)
    is_terminal = args.output != "json" and sys.stdout.isatty()
    elsewhere = _applies_without_record(project, runs) if is_terminal else []
    if has_unreadable:
        print_error("some runs are not listed: they belong to another account, such as root")
    has_own = runs or elsewhere or has_unreadable or is_own_project(project)
    if not has_own and (runs := list_runs(demo_folder())):
        print_error("no runs in this folder yet; showing the demo's runs")
    if is_terminal and (runs or elsewhere):
        _print_rows([*merge(map(_brief, runs), elsewhere, key=lambda row: row.at, reverse=True)])
        return 0
    rows = [_fields(run) for run in runs]
    if args.output != "json":
        for row in rows:
            row["status"] = row.pop("now") or row["status"]
            row["commit"] = short_commit(str(row["commit"]), has_edits=bool(row.pop("has_edits")))
            row["halted"] = "halted" if row["halted"] else ""
    if rows or args.output == "json":
        print_records(rows, args)
    elif not has_unreadable:
        print_error("no runs yet; try: preflight-tui demo")
    return 0


def _print_rows(rows: Sequence[_Row]) -> None:
    is_wide, now = terminal_width() >= _WIDE_TERMINAL, time.time()
    table: list[list[str]] = []
    for row in rows:
        playbook = fit_width(plain(row.playbook), _MAX_PLAYBOOK_WIDTH).rstrip()
        cells = [row.run, format_age(row.at, now) if row.at else "", row.mode, playbook]
        if is_wide:
            cells += [row.commit, row.user, row.result]
        elif row.commit and row.mode in ("apply", "retry"):
            cells.append(f"{row.result}; {row.commit} by {row.user or 'somebody'}")
        else:
            cells.append(row.result)
        table.append(cells)
    origin = ["commit", "user"] if is_wide else []
    print_table(["run", "age", "mode", "playbook", *origin, "result"], table, wrap=True)


def _applies_without_record(project: Path, runs: Sequence[PastRun]) -> list[_Row]:
    """Return the applies that only the targets remember, such as a colleague's, newest first."""
    recorded = {run.run_id for run in runs}
    changes = (sighting.last_change for sighting in read_last_seen(project).values())
    counts = Counter(change for change in changes if change and change.run_id not in recorded)
    rows = [_remembered(change, count) for change, count in counts.items()]
    return sorted(rows, key=lambda row: row.at, reverse=True)


def _remembered(change: LastChange, target_count: int) -> _Row:
    commit = short_commit(change.commit, has_edits=change.has_edits)
    result = f"the last change of {pluralize(target_count, 'machine')}"
    return _Row(
        "(no record here)", change.at, "apply", change.playbook, commit, change.user, result
    )


def _user(started: RunStarted) -> str:
    return started.by.rpartition("@")[0]


def _has_edits(run: PastRun) -> bool:
    return any(event.has_edits for event in (run.started, run.finished) if event)


def _brief(run: PastRun) -> _Row:
    started, finished = run.started, run.finished
    if started is None:
        return _Row(run.run_id, result=_unfinished_status(run))
    if run.is_script and started.playbook.startswith("!"):
        mode = "exec"
    elif started.health_only:
        mode = "health"
    else:
        mode = "retry" if started.retry_of else started.mode
    result = text_of(run_result(finished)) if finished else _unfinished_status(run)
    result += change_note(run)
    commit = short_commit(started.commit, has_edits=_has_edits(run))
    return _Row(run.run_id, started.ts, mode, started.playbook, commit, _user(started), result)


def _mode(started: RunStarted) -> str:
    """Return the mode for scripts, in which only a run that may change machines is an apply."""
    if started.health_only:
        return "health"
    return "exec" if started.read_only else started.mode


def _fields(run: PastRun) -> dict[str, object]:
    """Return a run's table row. Its record may be empty or truncated."""
    started, finished = run.started, run.finished
    return {
        "run": run.run_id,
        "started": started.ts if started else None,
        "mode": started and _mode(started),
        "playbook": started.playbook if started else None,
        "targets": len(started.targets) if started else None,
        "status": finished.status if finished else "unfinished",
        "now": None if finished else _unfinished_status(run),
        "exit": finished.exit_code if finished else None,
        "retry_of": started.retry_of if started else "",
        "commit": started.commit if started else "",
        "has_edits": _has_edits(run),
        "user": _user(started) if started else "",
        "halted": finished.is_halted if finished else False,
    }


def _unfinished_status(run: PastRun) -> str:
    """Classify a run whose record has no final event."""
    if is_listening(run.folder):
        return "running"
    return "incomplete" if exited_cleanly(run.folder) else "died"
