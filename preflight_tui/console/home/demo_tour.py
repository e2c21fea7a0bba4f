"""Open the demo fleet, with one line that suggests the next step.

The tour presses no key and blocks none. It has three parts: the run that opens the museum, the
rollout of a bad exhibit, and the wall of screens. The line follows from what is on the screen.
"""

from __future__ import annotations

import asyncio
import re
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.history.past_runs import demo_fleet_folder
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.home.session import Session
from preflight_tui.console.interface import Console
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.screens.frame import BaseScreen
from preflight_tui.demo import fleet
from preflight_tui.views.parts import Parts

_OPENING, _EXHIBIT, _SLOW_KIOSK = "site.yml", "exhibit.yml", "lobby-1"
_GO_HOME = "{screen.home} leads home."
_PANES = {
    "run": "Each row is a kiosk at work. {screen.next} opens the next tab.",
    "output": "A plugin's output arrives live. {screen.next} shows the plugins.",
    "plugins": "A plugin that cannot start says why. {screen.next} shows what each can do.",
    "capabilities": "What each plugin agreed to, and used. {screen.next} shows their messages.",
    "wire": "The handshake and the last messages. {screen.run} returns to the grid.",
}


class Tour:
    """Remembers how far the operator has come, and words the line for the open screen."""

    def __init__(self, app: Console) -> None:
        self._app = app
        self._has_seen_panes = False
        self._has_halted = False

    def line(self) -> Parts:
        part, text = self._tip()
        line: Parts = [(f" Tour {part}/3 ", "hit-now"), (" ", "")]
        for index, piece in enumerate(re.split(r"\{(.+?)\}", text)):
            is_key = index % 2 == 1
            line.append(
                (key_name(piece, self._app.key_overrides), "key") if is_key else (piece, "")
            )
        return line

    def _tip(self) -> tuple[int, str]:
        """Return the part of the tour, and a text in which ``{ID}`` stands for a key."""
        app, run = self._app, self._app.store.grid.run
        screens = [screen for screen in app.screen_stack if isinstance(screen, BaseScreen)]
        if not screens or run is None:
            return 1, f"The 24 kiosks are folders on this machine. {_OPENING} sets them up."
        screen, playbook = screens[-1], Path(run.path).name
        self._has_halted |= playbook == _EXHIBIT and app.store.waves.is_halted
        part = 3 if self._has_halted else 2
        if isinstance(screen, HomeScreen):
            if app.active:
                return 1 if playbook == _OPENING else 2, "{home.last_run} returns to the run."
            return part, self._on_wall() or self._at_home(screen)
        if playbook == _OPENING and not app.store.is_check:
            return 1, self._opening(screen.TAB)
        if playbook == _EXHIBIT:
            return 2, (self._reviewing if app.store.is_check else self._rolling_out)(screen.TAB)
        return part, f"The tour goes on at home. {_GO_HOME}"

    def _opening(self, tab: str) -> str:
        app, grid = self._app, self._app.store.grid
        self._has_seen_panes |= tab in ("capabilities", "wire")
        if tab != "run" or not (self._has_seen_panes or app.over):
            return _PANES.get(tab, "{screen.run} returns to the grid.")
        slow = grid.locate(_SLOW_KIOSK)[0]
        if slow >= 0 and grid.running(slow):
            action = "{run.cancel} cancels its download." if app.cursor[0] == slow else "Select it."
            return f"{_SLOW_KIOSK} is on a slow line. {action}"
        if not app.over:
            return "The other kiosks go on."
        if app.store.cancels.rows:
            return f"Its later tasks were skipped: no half film goes live. {_GO_HOME}"
        return f"The run has ended. {_GO_HOME}"

    def _reviewing(self, tab: str) -> str:
        if not self._app.over:
            return "Each machine is checked first, and only what differs is changed."
        if not self._app.store.differences.groups():
            return f"Nothing differs here. {_GO_HOME}"
        if tab != "review":
            return "A check changes nothing. {screen.review} shows what an apply would do."
        return "Nothing has changed yet. {review.all} selects all, then {review.apply} applies."

    def _rolling_out(self, tab: str) -> str:
        if not self._app.over:
            return "One screen gets the change first, and has to stay healthy."
        if not self._app.store.waves.is_halted:
            return f"No wave has failed. {_GO_HOME}"
        if tab != "waves":
            return "The rollout stopped by itself. {screen.waves} shows where and why."
        return f"One screen went black, so the others stay untouched. {_GO_HOME}"

    def _at_home(self, screen: HomeScreen) -> str:
        if self._has_halted:
            if screen.TAB != "targets":
                return "What do visitors see now? {home.targets} opens the targets."
            return "What do visitors see now? {home.screens} shows the screens."
        if screen.TAB != "playbooks":
            return "A new exhibit is ready. {home.playbooks} opens the playbooks."
        if Path(screen.selected).name != _EXHIBIT:
            return f"A new exhibit is ready. Select {_EXHIBIT} in the list."
        return "A new exhibit is ready. {home.review} reviews what would change."

    def _on_wall(self) -> str:
        from preflight_tui.console.home.wall import WallScreen  # slow import

        wall = self._app.screen
        if not isinstance(wall, WallScreen):
            return ""
        if not self._has_halted:
            return "This is what visitors see. {wall.back} goes back to the tour."
        if "flat" not in wall.statuses:
            return "This is what visitors see now."
        return "The mistake reached one screen, and no other. That was the tour."


def open_demo(home: Session, *, is_installed: bool = False) -> None:
    """Start the fleet's first run and the tour, and fill the wall of screens meanwhile."""

    async def prepare() -> None:
        folder = demo_fleet_folder()
        if not is_installed:
            try:
                await asyncio.to_thread(fleet.install, folder)
            except ConfigError as exc:
                home.jobs.show_failure("The demo was not set up", ChildExit(1, str(exc)))
                return
            await home.move_to(folder)
        home.app.tip = Tour(home.app).line
        if run := fleet.live_run(folder):
            home.app.show_run(run)
            return
        await home.jobs.run_command(["plugin", "list"])  # so that validation knows their params
        with suppress(OSError):  # the run reports a disk that is full
            fleet.tamper(folder)
        home.app.start_run(["apply", _OPENING])
        await home.jobs.run_command(["screenshot"])
        home.read_gallery()

    home.jobs.start("demo", "setting up the kiosks", prepare)
