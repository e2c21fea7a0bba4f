"""Turn the outcomes of a pass into verdicts, and add them to the history."""

from __future__ import annotations

from collections.abc import Mapping

from preflight.project.inventory.loader import Project
from preflight.system.atomic import replace
from preflight.watch.history import (
    CLOSED,
    NOT_KNOWN,
    UP,
    DowntimeHistory,
    history_path,
    read_history,
    write_history,
)
from preflight.watch.schedule import Outcome


def record_pass(
    project: Project, outcomes: Mapping[str, Outcome], now: int, every_s: float | None
) -> str:
    """Return an error, or "". It is not raised, since the alerts must go on."""
    path = history_path(project.folder)
    try:
        history, error = _read_or_set_aside(project)
        if not history.make_room_for(now):
            return ""
        hours = {h.name: project.watch.hours_of(h.name, h.groups) for h in project.hosts}
        verdicts = {
            name: verdict_of(outcome, was_up=history.is_up(name, now))
            for name, outcome in outcomes.items()
            if outcome.status != "closed"
        }
        unlisted = {name: project.watch.hours_of(name, ()) for name in verdicts.keys() - hours}
        history.add_pass(now, verdicts, hours | unlisted, every_s)
        if failure := write_history(project.folder, history):
            raise failure
    except OSError as exc:
        return f"cannot save {path}: {exc.strerror or exc}"
    return error


def verdict_of(outcome: Outcome, *, was_up: bool) -> str:
    """A cause leaves out what the check printed, which may differ in every pass."""
    kinds = {problem.kind for problem in outcome.problems}
    if "offline" in kinds:
        return NOT_KNOWN if outcome.no_network else "offline"
    if "unhealthy" in kinds:
        return f'check "{outcome.failed_check}" failed'
    if outcome.is_display_down:
        return "display absent, off or frozen"
    was_not_judged = outcome.status in ("busy", "not_set_up", "cancelled", "out_of_service")
    if kinds & {"no_login", "unknown"} or was_not_judged:
        return NOT_KNOWN
    if outcome.is_dark:
        return CLOSED
    return UP if was_up or outcome.status != "checking" else NOT_KNOWN


def _read_or_set_aside(project: Project) -> tuple[DowntimeHistory, str]:
    try:
        return read_history(project.folder), ""
    except ValueError:
        path = history_path(project.folder)
        replace(path, kept := path.with_suffix(".damaged"))
        return DowntimeHistory(), f"{kept} is damaged: the history of downtime begins again"
