"""Open the demo fleet, with a tour that suggests the next step.

The tour presses no key and blocks none. It tells one story in three parts:

1. A new exhibit rolls out. The first screen goes black, because its video is missing.
2. A plugin downloads the video. This run shows the tabs and the cancel.
3. A restart brings the picture back, and the rollout goes on.

The text follows from what is on the screen and from the kiosks' files, so steps can be skipped.

:func:`open_demo` sets up the kiosks and starts the first rollout. After that, the screens call
:meth:`Tour.line` whenever they draw. The *step* is what the exhibit needs next, and ``tab`` is the
open screen. In a text, ``{ID}`` stands for the key with that ID in ``keys/table.py``.

Each text has an explanation, a line break, and then what to press. Each half has to fit into 69
cells, for a terminal of 80 columns. The wall shows both halves on one line of that length.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Literal, TypeAlias

from preflight.errors import ConfigError, Reason
from preflight.history.past_runs import demo_fleet_folder
from preflight.records.run_folders import runs_folder
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.home.session import Session
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.screens.frame import TIP_BREAK, BaseScreen
from preflight_tui.demo import fleet
from preflight_tui.demo.launcher import Player
from preflight_tui.views.text.parts import Parts, clickable

if TYPE_CHECKING:
    from preflight_tui.console.home.wall import WallScreen

_Step: TypeAlias = Literal["download", "restart", "health", "rollout", "done"]

_EXHIBIT, _FILMS = "exhibit.yml", "films.yml"
_EXHIBIT_KIOSKS = [f"{room}-{number}" for room in ("fossils", "ocean") for number in range(1, 5)]
_ROLLOUT_ID = "new-exhibit"
_FIRST_LOOK_S = 2.0  # at the wall, before the rollout changes it
_CAPTURE_S = 10.0  # for the first pictures, unless they fail
_POLL_S = 0.1
_SLOW_KIOSK, _BLACK_KIOSK = "lobby-1", _EXHIBIT_KIOSKS[0]
_GO_HOME = "{screen.home} opens the home screen."
_TARGETS = "{home.targets} opens the machines."
_PLAYBOOKS = "{home.playbooks} opens the playbooks, which are lists of tasks."
_CLEAR = "{nav.back} clears a filter or the marks."
_LEAVE_WALL = "{wall.back} leaves the wall."
_TO_GRID = "{screen.run} returns to the grid."
_TO_CAPABILITIES = "{screen.capabilities} shows what each plugin can do."
_SELECT = "The {nav.up} and {nav.down} keys select"
_START = "A new exhibit is rolling out in waves (groups of kiosks).\nJust watch."
_STAGED = "The demo breaks the projectors and one screen on purpose."
_OWN_KIOSKS = "For your own kiosks, run preflight init"
_END = f"The exhibit is open, and the tour is over.\n{{app.quit}} quits. {_OWN_KIOSKS}"
_PANES = {
    "run": "Each row is a kiosk that gets the video. Some fail on purpose.\n"
    "{screen.output} shows the output.",
    "output": "A plugin (an add-on) downloads the video. Its output arrives live.\n"
    "{screen.plugins} shows the plugins.",
    "plugins": f"Each plugin starts on first use.\n{_TO_CAPABILITIES}",
    "capabilities": "Capabilities are the optional features that a plugin supports.\n"
    "{screen.wire} shows the plugins' messages.",
    "wire": f"These are the messages between preflight and its plugins.\n{_TO_GRID}",
}
_FAILED_START = (
    f"One plugin cannot start: the demo unplugs its projectors on purpose.\n{_TO_CAPABILITIES}"
)
_ON_WALL: dict[_Step, str] = {
    "download": "We broke a screen on purpose, so the rollout stopped.\n{wall.back} shows why.",
    "restart": f"{_BLACK_KIOSK} is still black.\n{{wall.menu}} on it, then "
    "{wall.menu home.restart_app}, restarts its player.",
    "health": "The player runs again.\nWait for its health checks.",
    "rollout": f"The video is playing on {_BLACK_KIOSK}.\n{{wall.back}} leads on to the others.",
    "done": f"The rollout has reached the last screens.\n{_LEAVE_WALL}",
}


class Tour:
    """Remembers how far the operator has come, and words the step for the open screen."""

    def __init__(self, home: Session) -> None:
        self._home, self._app = home, home.app
        self.has_rolled_out = False
        self._has_seen_panes = False

    def line(self) -> Parts:
        """Return what is happening, and after ``TIP_BREAK`` what to press next."""
        part, text = self._tip()
        explanation, _, action = text.partition("\n")
        label: Parts = [(f" Tour {part}/3 ", "hit-now"), (" ", "")]
        return [*label, *self._with_keys(explanation), TIP_BREAK, *self._with_keys(action)]

    def _with_keys(self, text: str) -> Parts:
        line: Parts = []
        # The split puts the text at even positions, and the IDs of keys at odd ones.
        for index, piece in enumerate(re.split(r"\{(.+?)\}", text)):
            if index % 2:
                keys = piece.split()
                line.append(clickable(key_name(keys[-1], self._app.key_overrides), "key", *keys))
            else:
                line.append((piece, ""))
        return line

    def _tip(self) -> tuple[int, str]:
        """Return the part of the tour, and a text in which ``{ID}`` stands for a key.

        ``{MENU ID}`` is a key in a menu, which a click has to open first.
        """
        app, run = self._app, self._app.store.grid.run
        screens = [screen for screen in app.screen_stack if isinstance(screen, BaseScreen)]
        if not self.has_rolled_out:
            return 1, _START
        playbook = Path(run.path).name if run else ""
        tab = screens[-1].TAB if screens else ""
        if not app.at_home and playbook == _FILMS and not app.store.is_check:
            return 2, self._downloading(tab)
        step = self._next_step()
        part = 1 if step == "download" else 3
        wall = _open_wall(self._home)
        if step == "done" and not app.active:
            return part, _END if wall is None else f"Done.\n{_LEAVE_WALL} {_OWN_KIOSKS}"
        # The way to the next step depends on where the operator is: the wall, home or a run.
        if wall is not None:
            return part, self._on_wall(wall, step)
        if screens and isinstance(screens[-1], HomeScreen):
            if app.active:
                text = "The run goes on in the background.\n{home.last_run} returns to the run."
                return 2 if playbook == _FILMS else part, text
            if self._is_narrowed:
                way = _CLEAR if tab == "targets" else _TARGETS
                return part, f"The tour needs all kiosks.\n{way}"
            return _at_home(screens[-1], step)
        if playbook == _EXHIBIT and not app.store.is_check:
            return part, self._rolling_out(tab)
        if playbook == _EXHIBIT and step == "rollout":
            return part, self._reviewing(tab)
        return part, f"The tour continues.\n{_GO_HOME}"

    @property
    def _is_narrowed(self) -> bool:
        """Whether home's keys act on only some of the kiosks."""
        return len(self._home.chosen_names()) < len(self._home.overview.targets)

    @property
    def _lists_failed_start(self) -> bool:
        """Whether a row of the run's plugin list says why that plugin did not start."""
        plugins = self._app.store.plugins
        return any(plugins.of(name)[0].reason == Reason.PLUGIN_START for name in plugins.used)

    def _on_wall(self, wall: WallScreen, step: _Step) -> str:
        if step == "restart" and wall.selected != _BLACK_KIOSK:
            arrows = "Keys {nav.left}, {nav.right}, {nav.up} and {nav.down} select it."
            way = _LEAVE_WALL if self._is_narrowed else arrows
            return f"{_BLACK_KIOSK} is still black.\n{way}"
        return _ON_WALL[step]

    def _downloading(self, tab: str) -> str:
        """Guide through part 2: first the run's tabs, and then the cancel of the slow download."""
        app, grid = self._app, self._app.store.grid
        self._has_seen_panes |= tab in ("capabilities", "wire")
        if tab == "plugins" and self._lists_failed_start:
            return _FAILED_START
        if tab != "run" or not (self._has_seen_panes or app.over):
            return _PANES.get(tab, f"The tour continues.\n{_TO_GRID}")
        slow = grid.locate(_SLOW_KIOSK)[0]
        if slow >= 0 and grid.running(slow):
            action = f"{_SELECT} it."
            if app.cursor[0] == slow:
                action = "{run.cancel} cancels its download, and y confirms."
            if app.marked and app.marked != {_SLOW_KIOSK}:  # a cancel acts on the marks
                action = _CLEAR
            return f"{_SLOW_KIOSK} has a slow connection, on purpose.\n{action}"
        if not app.over:
            return "The other kiosks go on.\nWait until the run has finished."
        if any(row.state == "cancelled" for row in app.store.cancels.rows.values()):
            return f"{_STAGED}\n{{run.cancelling}} shows how the download was stopped. {_GO_HOME}"
        return f"{_STAGED}\n{_GO_HOME}"

    def _reviewing(self, tab: str) -> str:
        if not self._app.over:
            return "A check is a dry run: it finds what differs.\nWait until it has finished."
        if not self._app.store.differences.groups():
            return f"Nothing differs here.\n{_GO_HOME}"
        if tab != "review":
            action = "{screen.review} shows what an apply would do."
            return f"A check is a dry run, and changes nothing.\n{action}"
        keys = "{review.all} selects all or none, {review.apply} applies, and y confirms."
        return f"An open halt is a stopped rollout. Its changes wait for your review.\n{keys}"

    def _rolling_out(self, tab: str) -> str:
        if not self._app.over:
            return (
                "Each wave (group of kiosks) has to soak: stay healthy for a while.\n"
                "Wait for the last wave. {screen.waves} shows the waves."
            )
        if not self._app.store.waves.is_halted:
            return f"No wave has failed.\n{_GO_HOME}"
        if tab != "waves":
            return "The rollout halted: it stopped by itself.\n{screen.waves} shows where and why."
        return (
            "A wave is a group of kiosks. In wave 1, a screen check failed\n"
            f"on purpose, so no other kiosk changed. {_GO_HOME}"
        )

    def _next_step(self) -> _Step:
        """Return what the exhibit needs next."""
        kiosks = self._home.folder / "kiosks"
        if not (kiosks / _BLACK_KIOSK / fleet.NEW_FILM).exists():
            return "download"
        try:
            if Player(kiosks / _BLACK_KIOSK).status()["state"] != "healthy":
                return "restart"
            films = {Player(kiosks / name).film() for name in _EXHIBIT_KIOSKS}
        except OSError:  # another demo is replacing the folder
            return "download"
        if not all((kiosks / name / fleet.NEW_FILM).exists() for name in _EXHIBIT_KIOSKS):
            return "download"
        if films == {fleet.NEW_FILM}:
            return "done"
        verdicts = [status.verdict for status in self._home.statuses([_BLACK_KIOSK])]
        return "health" if "unhealthy" in verdicts else "rollout"


def _at_home(screen: HomeScreen, step: _Step) -> tuple[int, str]:
    """Return the part of the tour, and how to take the next step from the home screen."""
    if step == "download" and screen.TAB == "targets":
        if (screen.home.folder / "kiosks" / _BLACK_KIOSK / fleet.NEW_FILM).exists():
            return 2, f"Some kiosks do not have the video yet.\n{_PLAYBOOKS}"
        if screen.selected != _BLACK_KIOSK:
            return 1, f"The log of {_BLACK_KIOSK} says why it went black.\n{_SELECT} it."
        return (
            1,
            f"The log says that the video is missing. That is on purpose.\n{_PLAYBOOKS}",
        )
    if step == "download":
        way = _way_to(screen, _FILMS) or "{home.apply} applies it, and y confirms."
        return 2, f"The playbook {_FILMS} downloads the missing video.\n{way}"
    if step == "restart":
        way = "{home.screens} shows the screens." if screen.TAB == "targets" else _TARGETS
        return 3, f"{_BLACK_KIOSK} has the video, and needs a restart.\n{way}"
    if step == "health":
        check = "{home.actions}, then {home.actions home.health}, can check its health."
        way = _way_to(screen, _BLACK_KIOSK) or check
        return 3, f"The player runs again.\n{way}"
    way = _way_to(screen, _EXHIBIT) or "{home.review} reviews what would change."
    return 3, f"Now the rollout can go on.\n{way}"


def _open_wall(home: Session) -> WallScreen | None:
    from preflight_tui.console.home.wall import WallScreen  # slow import

    return next((each for each in home.app.screen_stack if isinstance(each, WallScreen)), None)


async def _until(condition: Callable[[], bool], limit_s: float | None) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(limit_s):
            while not condition():  # noqa: ASYNC110  # screens and the gallery have no events
                await asyncio.sleep(_POLL_S)


def _way_to(screen: HomeScreen, name: str) -> str:
    """Return the next step towards a playbook or a kiosk, or nothing once it is selected."""
    tab, step = ("playbooks", _PLAYBOOKS) if name in (_EXHIBIT, _FILMS) else ("targets", _TARGETS)
    if tab != screen.TAB:
        return step
    return "" if Path(screen.selected).name == name else f"{_SELECT} {name}."


def open_demo(home: Session, *, is_installed: bool = False) -> None:
    """Open the wall, and roll out the exhibit whose film is missing."""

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
            tour.has_rolled_out = True
            home.app.show_run(run)
            return
        home.app.push_screen(WallScreen(home, names))
        await asyncio.gather(
            home.jobs.run_command(["health", _FILMS]),  # so that every kiosk has a verdict
            _until(lambda: bool(home.shots) or _open_wall(home) is None, _CAPTURE_S),
        )
        await home.reload(force=False)
        listing = home.jobs.run_command(["plugin", "list"])  # so that validation knows their params
        await asyncio.gather(listing, asyncio.sleep(_FIRST_LOOK_S))
        home.jobs.describe("demo", "rolling out a new exhibit")
        await home.jobs.run_command(["apply", _EXHIBIT, "--run-id", _ROLLOUT_ID])
        await home.reload(force=False)
        await asyncio.gather(home.assessed(), home.ask_for_apps(names))  # and their logs
        tour.has_rolled_out = True
        home.app.run_worker(go_on(folder, names))

    async def go_on(folder: Path, names: list[str]) -> None:
        """Explain the halt once the wall is closed, and set the scene for the other parts."""
        await _until(lambda: _open_wall(home) is None, None)
        with suppress(OSError):  # the next run reports a disk that is full
            fleet.unplug_projectors(folder)
        if home.is_visible:
            home.app.show_run(runs_folder(folder) / _ROLLOUT_ID, tab="waves")
        home.live.start(names)

    home.jobs.start("demo", "setting up the kiosks", prepare)
