"""Open the demo fleet, and suggest what to try."""

from __future__ import annotations

import asyncio
from functools import partial

from preflight.errors import ConfigError
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home.session import Session
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.demo import fleet
from preflight_tui.views.parts import Parts

_SUGGESTIONS = (
    ("1", "targets", "See how two kiosks have drifted"),
    ("2", "playbooks", "Review site.yml, and pick the changes to apply"),
    ("3", "plugins", "Read why the projector's plugin fails"),
    ("5", "actions", "Browse the ready-made actions for real kiosks"),
)


def open_demo(home: Session) -> None:
    """Show the fleet while its first runs are made, then the suggestions."""

    async def prepare() -> None:
        folder = fleet.fleet_folder()
        try:
            if is_new := not await asyncio.to_thread(fleet.is_in_use, folder):
                await asyncio.to_thread(fleet.install, folder)
            await home.move_to(folder)
            if is_new:
                await fleet.make_history(folder)
        except ConfigError as exc:
            home.jobs.show_failure("The demo was not set up", ChildExit(1, str(exc)))
            return
        await home.reload()
        if home.app.at_home:
            suggestions(home).open(home.app)

    home.jobs.start("demo", "setting up the kiosks", prepare)


def suggestions(home: Session) -> ChoiceDialog:
    """Return the dialog that introduces the fleet."""
    lines: list[Parts] = [[("The kiosks are folders on this machine, so try anything.", "")]]
    slow = Answer(
        "s",
        f"Start a slow task; then {key_name('run.cancel', home.app.key_overrides)} cancels it",
        lambda: home.app.start_run(["apply", fleet.SLOW_PLAYBOOK]),
    )
    rows = {"playbooks": str(home.folder / "site.yml")}
    tabs = (
        Answer(key, text, partial(home.go, tab, rows.get(tab, "")))
        for key, tab, text in _SUGGESTIONS
    )
    return ChoiceDialog("The demo museum", lines, slow, *tabs, decline="Look around")
