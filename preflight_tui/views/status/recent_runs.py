"""Word the results of past runs, and list what was last done on a target."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from heapq import merge
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from preflight.events import RunFinished, RunStarted, status_word
from preflight.history.target_history import Result
from preflight.records.run_folders import PastRun
from preflight.status.targets import TargetStatus
from preflight_tui.views.results.outcomes import (
    CANCELLED,
    FAILED,
    LEFT_ALONE,
    NO_LOGIN,
    OFFLINE,
    OK,
    REFUSED,
    UNHEALTHY,
    counted_outcomes,
)
from preflight_tui.views.status import fleet
from preflight_tui.views.text.clock import parse_timestamp
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain

_MAX_RUNS = 5
_LAUNCHER = re.compile(r"^! \S*preflight-app (?=(restart|stop|start|health) [\w.-]+$)")
_FOLLOW_UP_S = 120  # a restart waits for the app to stay up
_IMPLIED_BY = {
    "ok": (OK,),
    "failed": (FAILED, UNHEALTHY, REFUSED, NO_LOGIN, OFFLINE, LEFT_ALONE),
    "refused": (REFUSED,),
    "cancelled": (CANCELLED,),
}

Runs = Iterable[tuple[PastRun, bool]]
"""The project's runs, newest first, each with whether it is live."""


class RecentRun(NamedTuple):
    """A run's line in the list."""

    at: str
    run_id: str
    line: Parts


def run_name(started: RunStarted) -> str:
    """Return a run's name. A call of the launcher is shortened, as to "restart player"."""
    return _LAUNCHER.sub("", started.playbook)


def run_result(finished: RunFinished) -> Parts:
    """Count a past run's machines, as in "9 ok, 1 offline".

    The run's status comes first if the counts do not imply it.
    """
    counts = counted_outcomes(finished)
    parts: Parts = []
    for outcome, count in counts.items():
        parts += [(", ", "muted"), (f"{count} {outcome.word}", outcome.style)]
    parts = parts[1:] or [("no machines", "muted")]
    if finished.is_halted:
        return [("halted: ", "error"), *parts]
    if not counts.keys().isdisjoint(_IMPLIED_BY.get(finished.status, ())):
        return parts
    style = finished.status if finished.status in ("ok", "cancelled") else "error"
    return [(f"{plain(finished.status)}: ", style), *parts]


def change_note(run: PastRun) -> str:
    """Return what follows a run's result if it has made or found changes. A command cannot tell."""
    started, finished = run.started, run.finished
    if not (started and finished and finished.has_changes):
        return ""
    if started.playbook.startswith("!") and run.is_script:
        return ""
    return "; found changes" if started.mode == "check" else "; made changes"


def is_follow_up(run: PastRun, cause: PastRun) -> bool:
    """Return whether a run only confirmed the health of an app that ``cause`` had just moved."""
    started, earlier = run.started, cause.started
    if not (started and earlier and run.finished and run.finished.status == "ok"):
        return False
    is_check = started.health_only or _launcher_verb(started) == "health"
    return (
        is_check
        and _launcher_verb(earlier) in ("restart", "stop", "start")
        and set(started.targets) <= set(earlier.targets)
        and 0 <= parse_timestamp(started.ts) - parse_timestamp(earlier.ts) < _FOLLOW_UP_S
    )


def _launcher_verb(started: RunStarted) -> str:
    return match[1] if (match := _LAUNCHER.match(started.playbook)) else ""


def recent_runs(status: TargetStatus, runs: Runs, now: float) -> list[RecentRun]:
    """Return a target's latest runs of both kinds, newest first."""
    results = status.history.results[:_MAX_RUNS]
    applied = [RecentRun(each.at, each.run_id, _run_line(status, each, now)) for each in results]
    commands = recent_commands(status.host.name, runs, now)
    return list(merge(applied, commands, key=lambda each: each.at, reverse=True))[:_MAX_RUNS]


def recent_commands(target: str, runs: Runs, now: float) -> list[RecentRun]:
    """Return the latest one-off commands, which a target's history leaves out."""
    return list(islice(_commands(target, runs, now), _MAX_RUNS))


def _commands(target: str, runs: Runs, now: float) -> Iterator[RecentRun]:
    for run, is_live in runs:
        started = run.started  # judged by name, as ``is_script`` would read the disk
        if not (started and started.playbook.startswith("! ") and target in started.targets):
            continue
        command = run_name(started)
        if command.startswith("health "):  # it follows every restart
            continue
        result: Parts = [("running", "applying")] if is_live else _outcome(run.finished)
        age = f"{fleet.format_age(started.ts, now):>3}  "
        line = [(age, "muted"), ("exec   ", ""), *result, (f"  {one_line(command)}", "")]
        yield RecentRun(started.ts, run.run_id, line)


def _outcome(finished: RunFinished | None) -> Parts:
    """Leave out the count if the command ran on this target alone."""
    if finished is None:
        return [("incomplete", "warning")]
    counts = counted_outcomes(finished)
    if list(counts.values()) == [1]:
        return [(outcome.word, outcome.style) for outcome in counts]
    return run_result(finished)


def _run_line(status: TargetStatus, result: Result, now: float) -> Parts:
    changed = f"{result.changed_tasks} {status_word('changed', dry_run=result.mode == 'check')}"
    outcome = (changed, "would") if result.changed else ("no changes", "ok")
    if result.run_id == status.active_run:
        outcome = ("running", "applying")
    elif result.status != "ok" or (result.reason and result.mode == "apply"):
        outcome = fleet.shown_outcome(result)
    return [
        (f"{fleet.format_age(result.at, now):>3}  ", "muted"),
        (f"{plain(result.mode):<7}", ""),
        (f"{outcome[0]:<16}", outcome[1]),
        (plain(Path(result.playbook).as_posix()), "muted"),
    ]
