"""``runs``: list the past runs of the current project."""

from __future__ import annotations

import sys
import time
from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.events import RunFinished
from preflight.history.past_runs import demo_folder, project_runs
from preflight.project.root import project_folder
from preflight.records.run_folders import PastRun, has_unreadable_runs, list_runs
from preflight.run.link.protocol import exited_cleanly, is_listening
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.printing import print_error, print_records, print_table
from preflight_tui.views.cells import fit_width
from preflight_tui.views.fleet import format_age
from preflight_tui.views.sanitize import plain

_MAX_PLAYBOOK_WIDTH = 16


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """List the project's runs, newest first, or the demo's if there are none."""
    runs = project_runs(Path.cwd())
    has_unreadable = has_unreadable_runs(project_folder(Path.cwd()))
    if has_unreadable:
        print_error("some runs are not listed: they belong to another account, such as root")
    if not runs and not has_unreadable and (runs := list_runs(demo_folder())):
        print_error("no runs in this folder yet; showing the demo's runs")
    if runs and args.output != "json" and sys.stdout.isatty():
        print_table(["run", "age", "mode", "playbook", "result"], map(_brief, runs), wrap=True)
        return 0
    rows = [_fields(run) for run in runs]
    if args.output != "json":
        for row in rows:
            row["status"] = row.pop("now") or row["status"]
    if rows or args.output == "json":
        print_records(rows, args)
    elif not has_unreadable:
        print_error("no runs yet; try: preflight-tui demo")
    return 0


def _brief(run: PastRun) -> list[str]:
    """Return a run's row for a terminal. A pipe gets the columns that scripts know."""
    started, finished = run.started, run.finished
    if started is None:
        return [run.run_id, "", "", "", _unfinished_status(run)]
    if run.is_script and started.playbook.startswith("!"):
        mode = "exec"
    elif started.health_only:
        mode = "health"
    else:
        mode = "retry" if started.retry_of else started.mode
    result = _outcome(finished) if finished else _unfinished_status(run)
    if finished and finished.tasks.changed and mode != "exec":
        result += "; found changes" if started.mode == "check" else "; made changes"
    playbook = fit_width(plain(started.playbook), _MAX_PLAYBOOK_WIDTH).rstrip()
    return [run.run_id, format_age(started.ts, time.time()), mode, playbook, result]


def _outcome(finished: RunFinished) -> str:
    """Count a run's targets by outcome, after its own status unless they imply it."""
    targets = finished.targets
    counts = {name: getattr(targets, name) for name in targets.__struct_fields__}
    text = ", ".join(f"{count} {name.replace('_', ' ')}" for name, count in counts.items() if count)
    is_implied = counts.get(finished.status) or (
        finished.status == "failed" and targets.unreachable
    )
    return text if is_implied else f"{finished.status}: {text or 'no targets'}"


def _fields(run: PastRun) -> dict[str, object]:
    """Return a run's table row. Its record may be empty or truncated."""
    started, finished = run.started, run.finished
    return {
        "run": run.run_id,
        "started": started.ts if started else None,
        "mode": started and ("health" if started.health_only else started.mode),
        "playbook": started.playbook if started else None,
        "targets": len(started.targets) if started else None,
        "status": finished.status if finished else "unfinished",
        "now": None if finished else _unfinished_status(run),
        "exit": finished.exit_code if finished else None,
        "retry_of": started.retry_of if started else "",
    }


def _unfinished_status(run: PastRun) -> str:
    """Classify a run whose record has no final event."""
    if is_listening(run.folder):
        return "running"
    return "incomplete" if exited_cleanly(run.folder) else "died"
