"""List, restart, stop and start the targets' apps, and open their logs.

Each job first asks the targets which apps they have. A change is an ordinary ``exec`` of
``preflight-app``, so it is recorded as a run.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from functools import partial
from typing import Literal, TypeAlias

from preflight.errors import EXIT_CANCELLED
from preflight.events import (
    Diagnostic,
    TargetFinished,
    TargetUnreachableEvent,
    TaskFinished,
    decode,
)
from preflight.records.apps import App
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.home.health import doubt_health, run_health_checks
from preflight_tui.console.home.job_keys import JobsDialog
from preflight_tui.console.home.launch import cautions, describe_targets, scope_line
from preflight_tui.console.home.log_viewer import LiveLogViewer
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.target_tools import TOOLS
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, Prompt, open_unasked
from preflight_tui.console.screens.picker import Choice, Picker
from preflight_tui.views.status.apps import app_table
from preflight_tui.views.text.parts import Parts

Verb: TypeAlias = Literal["restart", "stop", "start"]

_ASKING = "apps"
_DOING = {"restart": "restarting", "stop": "stopping", "start": "starting"}
_OTHER_FILE = "other"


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
    """Ask which app is meant, unless there is only one, and act on it after a confirmation."""
    owners: dict[str, list[str]] = {}

    def picked(apps: list[str] | None) -> None:
        for app in apps or ():
            _confirm(home, verb, app, owners[app], names)

    def choose() -> None:
        for name, app in _apps_on(home, names):
            owners.setdefault(app.name, []).append(name)
        if not owners:
            _show_table(home, names)
        elif len(owners) == 1:
            picked(list(owners))
        else:
            choices = [Choice(app, app, f"on {join_names(on)}") for app, on in owners.items()]
            home.app.push_screen(Picker(f"{verb.capitalize()} which app?", choices), picked)

    _after_asking(home, names, choose)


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
    for program, group in by_program.items():
        flags = ["--become", "--output=json", *home.target_args(group, by_name=True)]
        result = await home.jobs.run_command(
            ["exec", *flags, "--", program, verb, app], asks_for_sudo=True
        )
        if result.code == EXIT_CANCELLED:  # as at a password prompt; this ends the job
            raise asyncio.CancelledError
        if result.code:
            result = result._replace(output=_errors_in(result.output))
            home.jobs.show_failure(failure if len(names) == 1 else f"{failure} everywhere", result)
            has_worked = False
    return has_worked


def _errors_in(output: str) -> str:
    """Return one error for each target of a run's events, and the lines that are no events."""
    errors: dict[str, str] = {}
    others: list[str] = []
    for line in output.split("\n"):
        event = decode(line.encode())
        if isinstance(event, TaskFinished) and event.error:
            errors.setdefault(event.target, event.error)
        elif isinstance(event, TargetUnreachableEvent):
            errors.setdefault(event.target, event.reason)
        elif isinstance(event, TargetFinished) and event.status != "ok":
            errors.setdefault(event.target, event.message or event.status)
        elif isinstance(event, Diagnostic):
            others.append(event.summary)
        elif event is None:
            others.append(line)
    return "\n".join([*(f"{name}: {error}" for name, error in errors.items()), *others])


def read_log(home: Session, names: Sequence[str]) -> None:
    """Offer the logs of the apps that are known, or else ask for a path. Neither connects."""
    if _apps_on(home, names):
        _pick_log(home, names)
    else:
        _ask_path(home, names)


def _pick_log(home: Session, names: Sequence[str]) -> None:
    apps = sorted(_apps_on(home, names), key=lambda each: each[1].state == "healthy")

    def picked(values: list[str] | None) -> None:
        if values == [_OTHER_FILE]:
            _ask_path(home, names)
        elif values:
            _open_log(home, *apps[int(values[0])])

    choices = [
        Choice(str(index), f"{app.name} on {name}", app.log)
        for index, (name, app) in enumerate(apps)
    ]
    choices.append(Choice(_OTHER_FILE, "Another file", "by its path"))
    home.app.push_screen(Picker("Read a log", choices), picked)


def _open_log(home: Session, name: str, app: App) -> None:
    home.app.push_screen(LiveLogViewer(home, name, app.log, as_root=True))


def _open_app_log(home: Session, names: Sequence[str]) -> None:
    """Go on once the targets have been asked for their apps."""
    apps = _apps_on(home, names)
    if silent := _silent(home, names):
        home.app.notify(f"Could not ask {join_names(silent)} for apps.", severity="warning")
    elif not apps:
        home.app.notify(f"There is no app on {describe_targets(names)}: type the log's path.")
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
            _after_asking(home, names, partial(_open_app_log, home, names))

    hint = "enter for the app's log, or type a file, folder or pattern"
    home.app.push_screen(_PathPrompt(f"log on {describe_targets(names)}", hint), submitted)


class _PathPrompt(Prompt):
    def action_close(self) -> None:
        """Give None, since an empty path is an answer."""
        self.dismiss()
