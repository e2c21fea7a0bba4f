"""The menu of a machine, opened from a run. Its jobs need the project's inventory."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from preflight.records.run_folders import runs_folder
from preflight.request import stored_request
from preflight_tui.console.actions import script
from preflight_tui.console.actions.targets import join_names, marked_or_selected
from preflight_tui.console.home.job_keys import Job
from preflight_tui.console.home.menu import Menu, jobs_for
from preflight_tui.console.home.session import Session
from preflight_tui.console.interface import Console
from preflight_tui.console.screens.dialogs import Answer

_IN_PLACE = ("home.log", "home.shell")  # the other jobs show their progress on the home screen


async def open_run_menu(app: Console, load_home: Callable[[], Session]) -> None:
    """Offer the jobs for the marked or selected machines, or say why there are none."""
    if not app.options.record:
        app.notify("A recorded scenario has no machines to work on.")
        return
    if not (names := marked_or_selected(app)):
        return
    home = load_home()
    await home.reload(force=False)
    if problem := _problem(home, names):
        app.notify(problem)
        return

    def start(key: str, job: Job) -> None:
        if key == "run.command":  # with the run's variables
            script.ask(app)
            return
        if key not in _IN_PLACE:
            app.action_home_screen()
        app.call_later(job, home, names)

    jobs = jobs_for(home, names)
    answers = [Answer(key, label, partial(start, key, job)) for key, label, job in jobs]
    Menu(home, names, *answers).open(app)


def _problem(home: Session, names: Sequence[str]) -> str:
    """Say why the names may not stand for the same machines in the project's inventory."""
    folder = home.app.options.run_folder
    if folder.parent.resolve() != runs_folder(home.folder).resolve():
        return "This run is not from the project in this folder, so its machines are unknown here."
    if (request := stored_request(folder)) and request.bundle:
        return "This run used a bundle, which has its own inventory."
    if home.overview.problems:
        return "The inventory has errors, which the home screen lists."
    known = {status.host.name for status in home.statuses(names)}
    if missing := [name for name in names if name not in known]:
        return f"The inventory does not have {join_names(missing)}."
    return ""
