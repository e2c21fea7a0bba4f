"""The menu of what can be done with some targets, from the list or from the wall."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from preflight_tui.console.home import apps, fetch_files, out_of_service, target_tools
from preflight_tui.console.home.health import check_health
from preflight_tui.console.home.job_keys import Job
from preflight_tui.console.home.launch import Verb, describe_targets, run_on_targets, scope_line
from preflight_tui.console.home.session import Session
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.views.text.cells import cell_width

_LINE_WIDTH = 60


def _playbook(verb: Verb) -> Job:
    return lambda home, names: run_on_targets(home, verb, names)


_JOBS: Sequence[tuple[str, str, Job]] = (
    ("home.check", "Check: show what would change", _playbook("check")),
    ("home.review_target", "Review: check, then pick the changes", _playbook("review")),
    ("home.apply_target", "Apply: change everything that differs", _playbook("apply")),
    ("home.health", "Health: run the health checks", check_health),
    ("home.log", "Read a log, or a service's journal", apps.read_log),
    ("home.apps", "List the apps", apps.list_apps),
    ("home.restart_app", "Restart an app or a service", partial(apps.control_app, "restart")),
    ("home.stop_app", "Stop an app", partial(apps.control_app, "stop")),
    ("home.start_app", "Start an app", partial(apps.control_app, "start")),
    ("home.reboot", "Reboot", target_tools.ask_reboot),
    ("run.command", "Run a script", target_tools.ask_command),
    ("home.doctor", "Doctor: diagnose the connection", target_tools.run_doctor),
    ("home.fetch", "Fetch logs or other files", fetch_files.ask_path),
    ("home.shell", "Open a shell", target_tools.open_shell),
    ("home.edit", "Edit the inventory", target_tools.edit_inventory),
)


class Menu(ChoiceDialog):
    """Its answers fill a screen of 24 lines, so the question has one line, and they can scroll."""

    DEFAULT_CSS = "Menu #answers { max-height: 80vh; }"

    def __init__(self, home: Session, names: Sequence[str], *answers: Answer) -> None:
        scope = scope_line(home, "Act", names)
        if sum(cell_width(part[0]) for part in scope) > _LINE_WIDTH:
            scope = scope_line(home, "Act", [describe_targets(names)])
        super().__init__("Menu", [scope], *answers)


def jobs_for(home: Session, names: Sequence[str]) -> list[tuple[str, str, Job]]:
    """Return the ID of the key, the label and the function of each job for ``names``."""
    if all(status.host.out_of_service for status in home.statuses(names)):
        label, job = "Put back in service", out_of_service.put_back
    else:
        label, job = "Take out of service", out_of_service.take_out
    return [*_JOBS, ("home.out_of_service", label, job)]


def open_menu(home: Session, names: Sequence[str], *more: Answer) -> None:
    """Offer the jobs for ``names``, followed by the screen's own."""
    home.validate_playbooks()  # most jobs need the reports, so start on them while the menu is read
    jobs = jobs_for(home, names)
    answers = [Answer(key, label, partial(job, home, names)) for key, label, job in jobs]
    Menu(home, names, *answers, *more).open(home.app)
