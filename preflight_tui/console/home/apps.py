"""List, restart, stop and start the targets' apps, and open their logs.

Each job first asks the targets which apps they have, except for a restart where there are only
services. A change is an ordinary ``exec`` of ``preflight-app``, so it is recorded as a run. The
lists for a restart and for a log also have the targets' :mod:`.services`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Literal, TypeAlias

from preflight.records.apps import App
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.home.background_exec import exec_as_root
from preflight_tui.console.home.health import doubt_health, run_health_checks
from preflight_tui.console.home.job_keys import JobsDialog
from preflight_tui.console.home.launch import among_targets, cautions, describe_targets, scope_line
from preflight_tui.console.home.log_viewer import JournalViewer, LiveLogViewer
from preflight_tui.console.home.services import confirm_restart, services_on
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.target_tools import TOOLS
from preflight_tui.console.home.validation import Service
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, Prompt, open_unasked
from preflight_tui.console.screens.picker import Choice, Picker
from preflight_tui.views.status.apps import app_table
from preflight_tui.views.text.parts import Parts

Verb: TypeAlias = Literal["restart", "stop", "start"]

_ASKING = "apps"
_DOING = {"restart": "restarting", "stop": "stopping", "start": "starting"}
_Option: TypeAlias = tuple[str, str, Callable[[], object]]
"""A name and a note to display, and what picking them does."""


def _pick(home: Session, title: str, options: Sequence[_Option]) -> None:
    def picked(indexes: list[str] | None) -> None:
        for index in indexes or ():
            _, _, act = options[int(index)]
            act()

    choices = [Choice(str(index), name, note) for index, (name, note, _) in enumerate(options)]
    home.app.push_screen(Picker(title, choices), picked)


def _after_asking(home: Session, names: Sequence[str], then: Callable[[], object]) -> None:
    app = home.app
    was_at_home = app.at_home

    async def ask() -> None:
        if not was_at_home:  # a run's screens do not list the jobs
            app.notify(f"Asking {describe_targets(names)} for apps…")
        if await home.ask_for_apps(names) and app.at_home == was_at_home:
            app.call_later(open_unasked, app, then)

    if _ASKING in home.jobs.activities:
        home.jobs.say_busy("Machines are being asked for their apps.")
    else:
        home.jobs.start(_ASKING, f"asking {describe_targets(names)} for apps", ask)


def _apps_on(home: Session, names: Sequence[str]) -> list[tuple[str, App]]:
    return [(name, app) for name in names if name in home.apps for app in home.apps[name].apps]


def _silent(home: Session, names: Sequence[str]) -> list[str]:
    return [name for name in names if name not in home.apps or home.apps[name].error]


def _show_table(home: Session, names: Sequence[str]) -> None:
    answers = {name: home.apps[name] for name in names if name in home.apps}
    title, jobs = f"Apps on {describe_targets(names)}", {"home.log": ("log", read_log), **TOOLS}
    home.app.push_screen(JobsDialog(title, app_table(answers), home, names, jobs))
    doubt_health(home, [name for name, app in _apps_on(home, names) if not app.is_fine])


def list_apps(home: Session, names: Sequence[str]) -> None:
    """Show the current state of the targets' apps."""
    _after_asking(home, names, partial(_show_table, home, names))


def control_app(verb: Verb, home: Session, names: Sequence[str]) -> None:
    """Ask which app or service is meant, unless there is only one, and then confirm."""

    def choose() -> None:
        owners: dict[str, list[str]] = {}
        for name, app in _apps_on(home, names):
            owners.setdefault(app.name, []).append(name)
        options: list[_Option] = [
            (app, f"on {join_names(on)}", partial(_confirm, home, verb, app, on, names))
            for app, on in owners.items()
        ]
        services = services_on(home, names) if verb == "restart" else {}
        for service, on in services.items():
            confirm = partial(confirm_restart, home, service, on, names)
            options.append((service.label, f"on {join_names(on)}", confirm))
        if not options:
            _show_table(home, names)
        elif len(options) == 1:
            _, _, confirm = options[0]
            confirm()
        else:
            kind = "app or service" if services else "app"
            _pick(home, f"{verb.capitalize()} which {kind}?", options)

    def ask_if_needed() -> None:
        if not _has_only_services(home, names):
            _after_asking(home, names, choose)
        elif has_waited:
            open_unasked(home.app, choose)
        else:
            choose()

    if verb != "restart":
        _after_asking(home, names, choose)
    elif _apps_on(home, names):
        home.validate_playbooks()  # while the targets are asked
        _after_asking(home, names, partial(home.when_validated, choose))
    else:
        has_waited = False
        home.when_validated(ask_if_needed)  # calls it at once if the reports are current
        has_waited = True


def _has_only_services(home: Session, names: Sequence[str]) -> bool:
    """Return whether the playbooks give the targets a service, and certainly no app."""
    may_have_apps = any(
        report.errors or (report.has_apps and among_targets(home, path, names))
        for path, report in home.reports.items()
    )
    return not may_have_apps and bool(services_on(home, names))


def _confirm(home: Session, verb: Verb, app: str, names: list[str], asked: Sequence[str]) -> None:
    title, job = f"{verb.capitalize()} {app}", f"{verb} {app} {names}"
    lines: list[Parts] = [scope_line(home, title, names), *cautions(home, names)]
    if verb == "stop":
        lines.append([("It stays off until the next start or apply, even after a reboot.", "")])
    elif verb == "restart" and len(names) > 1:
        lines.append([("All at once, without waves.", "")])
    if silent := _silent(home, asked):
        lines.append([(f"Left out, could not be asked: {join_names(silent)}.", "warning")])
    if others := [name for name in asked if name not in names and name not in silent]:
        lines.append([(f"Left out, without this app: {join_names(others)}.", "muted")])
    subject = f"{app} on {describe_targets(names)}"

    async def work() -> None:
        has_worked = await _run_launcher(home, verb, app, names, f"Could not {verb} {app}")
        if has_worked and verb != "stop":
            home.jobs.describe(job, f"waiting for {subject} to stay up")
            has_worked = await _run_launcher(home, "health", app, names, f"{app} is not healthy")
        if has_worked:
            home.app.notify(f"{subject} is {'stopped' if verb == 'stop' else 'running'}.")
        home.jobs.describe(job, f"checking the health of {describe_targets(names)}")
        await home.ask_for_apps(names)
        await run_health_checks(home, names)

    start = partial(home.jobs.start, job, f"{_DOING[verb]} {subject}", work)
    answer = Answer("dialog.yes", f"{verb.capitalize()} it on {describe_targets(names)}", start)
    ChoiceDialog(title, lines, answer).open(home.app)


async def _run_launcher(home: Session, verb: str, app: str, names: list[str], failure: str) -> bool:
    """Run ``preflight-app``, and return whether it succeeded on every target."""
    by_program: dict[str, list[str]] = {}
    for name in names:
        by_program.setdefault(home.apps[name].program, []).append(name)
    has_worked = True
    title = failure if len(names) == 1 else f"{failure} everywhere"
    for program, group in by_program.items():
        has_worked &= await exec_as_root(home, group, ["--", program, verb, app], title)
    return has_worked


def read_log(home: Session, names: Sequence[str]) -> None:
    """Offer the logs of the known apps and services, or else ask for a path. Neither connects."""
    home.when_validated(partial(_pick_log, home, names))


def _pick_log(home: Session, names: Sequence[str]) -> None:
    apps = sorted(_apps_on(home, names), key=lambda each: each[1].state == "healthy")
    options: list[_Option] = [
        (f"{app.name} on {name}", app.log, partial(_open_log, home, name, app))
        for name, app in apps
    ]
    for service, owners in services_on(home, names).items():
        for name in owners:
            follow = partial(_open_journal, home, name, service)
            options.append((f"{service.label} on {name}", "its journal", follow))
    if not options:
        _ask_path(home, names)
        return
    if not apps and _silent(home, names):
        options.append(("An app's log", "lists the apps", partial(_find_app_log, home, names)))
    options.append(("Another file", "by its path", partial(_ask_path, home, names)))
    _pick(home, "Read a log", options)


def _open_journal(home: Session, name: str, service: Service) -> None:
    home.app.push_screen(JournalViewer(home, name, service))


def _find_app_log(home: Session, names: Sequence[str]) -> None:
    _after_asking(home, names, partial(_open_app_log, home, names))


def _open_log(home: Session, name: str, app: App) -> None:
    home.app.push_screen(LiveLogViewer(home, name, app.log, as_root=True))


def _open_app_log(home: Session, names: Sequence[str]) -> None:
    """Go on once the targets have been asked for their apps."""
    apps = _apps_on(home, names)
    if silent := _silent(home, names):
        home.app.notify(f"Could not ask {join_names(silent)} for apps.", severity="warning")
    elif not apps:
        advice = "" if services_on(home, names) else ": type the log's path"
        home.app.notify(f"There is no app on {describe_targets(names)}{advice}.")
    if len(apps) == 1:
        _open_log(home, *apps[0])
    else:
        read_log(home, names)


def _ask_path(home: Session, names: Sequence[str]) -> None:
    def open_on(path: str, chosen: Sequence[str] | None) -> None:
        if chosen and len(chosen) > 1:
            picker = Picker("Read the log on", [Choice(name, name) for name in chosen])
            home.app.push_screen(picker, partial(open_on, path))
        elif chosen:
            home.app.push_screen(LiveLogViewer(home, chosen[0], path))

    def submitted(text: str | None) -> None:
        if text is None:
            return
        if path := text.strip().strip("\"'"):  # Explorer copies a path with quotes
            open_on(path, names)
        else:
            _find_app_log(home, names)

    hint = "enter for the app's log, or type a file, folder or pattern"
    home.app.push_screen(_PathPrompt(f"log on {describe_targets(names)}", hint), submitted)


class _PathPrompt(Prompt):
    def action_close(self) -> None:
        """Give None, since an empty path is an answer."""
        self.dismiss()
