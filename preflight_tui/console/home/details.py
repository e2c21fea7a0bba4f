"""A target's details, and the keys that help when it is unhealthy."""

from __future__ import annotations

from preflight.project.inventory.loader import layers_of
from preflight.project.variables import explain
from preflight.status.answers import Condition, condition_of
from preflight.status.targets import TargetStatus
from preflight_tui.console.home.job_keys import JobsDialog
from preflight_tui.console.home.menu import jobs_for, open_menu
from preflight_tui.console.home.services import services_on
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.target_tools import TOOLS
from preflight_tui.console.keys.table import key_name
from preflight_tui.views.status.recent_runs import recent_commands
from preflight_tui.views.status.target_facts import cause_lines, detail_lines
from preflight_tui.views.text.parts import Parts, clickable, label

_LABELS = {
    "home.log": "log",
    "home.restart_app": "restart",
    "home.start_app": "start app",
    "home.health": "health",
    "home.actions": "menu",
}


def with_remedies(
    lines: list[Parts], home: Session, status: TargetStatus, opener: str = ""
) -> list[Parts]:
    """Name the keys to try below an unhealthy target's errors, each after the key ``opener``."""
    if condition_of(status) not in (Condition.UNHEALTHY, Condition.APP_DOWN):
        return lines
    if status.has_current_apps and status.apps is not None and not status.apps.apps:
        home.validate_playbooks()  # it redraws once the services are known
        if not services_on(home, [status.host.name]):
            return lines
    is_stopped = any(health.is_app_stopped for health in status.verdicts)
    is_stopped |= (app := status.app_that_is_down) is not None and app.state == "stopped"
    keys: Parts = []
    for name in ("home.log", "home.start_app" if is_stopped else "home.restart_app"):
        is_in_list = name == "home.log" and not home.choices.marked
        ids = [opener, name] if opener and not is_in_list else [name]
        key = " then ".join(key_name(each, home.app.key_overrides) for each in ids)
        keys += [("  " if keys else "", "")]
        keys += [clickable(key, "key", *ids), clickable(f" {_LABELS[name]}", "", *ids)]
    end = len(cause_lines(status, home.now()))
    return [*lines[:end], label("try", keys), *lines[end:]]


class DetailsDialog(JobsDialog):
    """Shows all that is known of one target. Its keys act on that target, whatever is marked."""

    def __init__(self, title: str, home: Session, status: TargetStatus) -> None:
        target = status.host.name
        variables, now = explain(layers_of(home.overview.project, status.host)), home.now()
        details = detail_lines(status, variables, home.overview.project.facts, now)
        lines = with_remedies(details, home, status)
        if commands := recent_commands(target, home.overview.runs, now):
            lines += [[], [("Commands", "title")], *(run.line for run in commands)]
        menu = {name: job for name, _, job in jobs_for(home, [target])}
        menu["home.actions"] = open_menu
        jobs = {name: (text, menu[name]) for name, text in _LABELS.items()}
        jobs |= {name: ("", job) for name, (_, job) in TOOLS.items()}  # no room for their labels
        super().__init__(title, lines, home, [target], jobs, indent=11)
