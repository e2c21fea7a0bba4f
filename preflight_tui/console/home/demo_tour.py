"""Open the demo fleet, with one line that suggests the next step.

The tour presses no key and blocks none. It has three parts: the rollout of a bad exhibit, seen on
the wall; the run that opens the museum; and the repair of a crashed player. The line follows from
what is on the screen and from the state of the kiosks, so steps can be skipped.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.history.past_runs import demo_fleet_folder
from preflight.records.run_folders import runs_folder
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.home.session import Session
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.screens.frame import BaseScreen
from preflight_tui.demo import fleet
from preflight_tui.demo.launcher import Player
from preflight_tui.views.parts import Parts

_OPENING, _FIX, _EXHIBIT = "site.yml", "fix.yml", "exhibit.yml"
_PARTS = {_EXHIBIT: 1, _OPENING: 2, _FIX: 3}
_ROLLOUT_ID = "new-exhibit"
_FIRST_LOOK_S = 2.0  # at the wall, before the rollout changes it
_CAPTURE_S = 10.0  # for the first pictures, unless they fail
_POLL_S = 0.1
_SLOW_KIOSK, _CRASHED = "lobby-1", fleet.CRASHED_KIOSK
_GO_HOME = "{screen.home} leads home."
_TARGETS = "{home.targets} opens the machines."
_PLAYBOOKS = "{home.playbooks} opens the playbooks."
_END = "All four ocean kiosks have the fix. That was the tour."
_PANES = {
    "run": "Each row is a kiosk at work. {screen.next} opens the next tab.",
    "output": "A plugin's output arrives live. {screen.next} shows the plugins.",
    "plugins": "A plugin that cannot start says why. {screen.next} shows what each can do.",
    "capabilities": "What each plugin agreed to, and used. {screen.next} shows their messages.",
    "wire": "The handshake and the last messages. {screen.run} returns to the grid.",
}


class Tour:
    """Remembers how far the operator has come, and words the line for the open screen."""

    def __init__(self, home: Session) -> None:
        self._home, self._app = home, home.app
        self.has_rolled_out = False
        self._has_seen_wall = False
        self._has_seen_panes = False
        self._has_opened = False
        self._has_ended = False

    def line(self) -> Parts:
        """Return the next step. Going home after the last one removes the line."""
        if self._has_ended and self._app.at_home:
            self._app.tip = None
            self._app.call_later(self._app.redraw)
            return []
        part, text = (3, _END) if self._has_ended else self._tip()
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
        playbook = Path(run.path).name if run else _EXHIBIT
        self._has_opened |= playbook == _OPENING and not app.store.is_check
        if not screens or run is None:
            if self.has_rolled_out:
                return 1, "One screen went black, so the rollout stopped. {wall.back} shows why."
            return 1, "A new exhibit is rolling out to these kiosks, one screen first."
        screen, repair = screens[-1], self._next_repair()
        part = 3 if self._has_opened else 2
        if isinstance(screen, HomeScreen):
            if app.active:
                return _PARTS.get(playbook, part), "{home.last_run} returns to the run."
            return part, self._on_wall(repair) or self._at_home(screen, repair)
        if playbook == _EXHIBIT and not app.store.is_check:
            return 1, self._rolling_out(screen.TAB)
        if playbook == _OPENING and not app.store.is_check:
            return 2, self._opening(screen.TAB)
        if playbook == _FIX and app.store.is_check:
            return 3, self._reviewing(screen.TAB)
        if playbook == _FIX and not app.over:
            return 3, "One kiosk gets the fix first. The others follow if it stays healthy."
        if playbook == _FIX and not repair:
            self._has_ended = True
            return 3, _END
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
        if any(row.state == "cancelled" for row in app.store.cancels.rows.values()):
            return f"Its process on the kiosk is gone: {{run.cancelling}} shows how. {_GO_HOME}"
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

    def _next_repair(self) -> str:
        """Return what the crashed kiosk needs next: restart, health, fix, or nothing."""
        try:
            player = Player(self._home.folder / "kiosks" / _CRASHED).status()
        except OSError:  # another demo is replacing the folder
            return ""
        if player["state"] == "unhealthy":
            return "restart"
        if player["build"] != fleet.CRASHING_BUILD:
            return ""
        verdicts = [status.verdict for status in self._home.statuses([_CRASHED])]
        return "health" if "unhealthy" in verdicts else "fix"

    def _at_home(self, screen: HomeScreen, repair: str) -> str:
        if not self._has_opened:
            step = _way_to(screen, _OPENING) or "{home.apply} applies it."
            return f"Next, the museum opens. {step}"
        if repair == "restart" and not self._has_seen_wall:
            step = "{home.screens} shows the screens." if screen.TAB == "targets" else _TARGETS
            return f"What do visitors see now? {step}"
        if repair in ("fix", ""):
            step = _way_to(screen, _FIX) or "{home.review} reviews what would change."
            return f"Healthy for now. Player 1.5 fixes the cause. {step}"
        if repair == "health":
            step = _way_to(screen, _CRASHED) or "{home.actions} can check its health."
            return f"The player runs again. {step}"
        step = _way_to(screen, _CRASHED) or "{home.actions} has its log, and restarts it."
        return f"A player has crashed. {step}"

    def _on_wall(self, repair: str) -> str:
        if not _is_on_wall(self._home):
            return ""
        if not (self._has_opened and repair):
            return "This is what visitors see. {wall.back} goes back to the tour."
        self._has_seen_wall = True
        if repair == "restart":
            return f"{_CRASHED} is black too. {{wall.menu}} on it has its log, and restarts it."
        if repair == "health":
            return "The player runs again. Its health checks come next."
        return f"{_CRASHED} is healthy again. {{wall.back}} goes back, to fix the cause."


def _is_on_wall(home: Session) -> bool:
    from preflight_tui.console.home.wall import WallScreen  # slow import

    return any(isinstance(screen, WallScreen) for screen in home.app.screen_stack)


async def _until(condition: Callable[[], bool], limit_s: float | None) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(limit_s):
            while not condition():  # noqa: ASYNC110  # screens and the gallery have no events
                await asyncio.sleep(_POLL_S)


def _way_to(screen: HomeScreen, name: str) -> str:
    """Return the next step towards a playbook or a kiosk, or nothing once it is selected."""
    tab, step = ("playbooks", _PLAYBOOKS) if name in _PARTS else ("targets", _TARGETS)
    if tab != screen.TAB:
        return step
    return "" if Path(screen.selected).name == name else f"Select {name}."


def open_demo(home: Session, *, is_installed: bool = False) -> None:
    """Open the wall, and roll out the bad exhibit on it."""

    async def prepare() -> None:
        folder = demo_fleet_folder()
        if not is_installed:
            try:
                await asyncio.to_thread(fleet.install, folder)
            except ConfigError as exc:
                home.jobs.show_failure("The demo was not set up", ChildExit(1, str(exc)))
                return
            await home.move_to(folder)
        from preflight_tui.console.home.wall import WallScreen  # slow import

        tour, names = Tour(home), [status.host.name for status in home.overview.targets]
        home.app.tip = tour.line
        if run := fleet.live_run(folder):
            home.app.show_run(run)
            return
        home.app.push_screen(WallScreen(home, names))
        await _until(lambda: bool(home.shots) or not _is_on_wall(home), _CAPTURE_S)
        listing = home.jobs.run_command(["plugin", "list"])  # so that validation knows their params
        await asyncio.gather(listing, asyncio.sleep(_FIRST_LOOK_S))
        home.jobs.describe("demo", "rolling out a new exhibit")
        await home.jobs.run_command(["apply", _EXHIBIT, "--run-id", _ROLLOUT_ID])
        await home.reload(force=False)
        await home.assessed()
        tour.has_rolled_out = True
        home.app.run_worker(go_on(folder, names))

    async def go_on(folder: Path, names: list[str]) -> None:
        """Explain the halt once the wall is closed, and set the scene for the other parts."""
        await _until(lambda: not _is_on_wall(home), None)
        with suppress(OSError):  # the next run reports a disk that is full
            fleet.tamper(folder)
        if home.is_visible:
            home.app.show_run(runs_folder(folder) / _ROLLOUT_ID)
        home.live.start(names)

    home.jobs.start("demo", "setting up the kiosks", prepare)
