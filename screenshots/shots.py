"""The screens of the snapshot tests: fixed scenes, on a frozen clock."""

from __future__ import annotations

from itertools import takewhile
from typing import NamedTuple

from textual.pilot import Pilot
from textual.worker import Worker

from preflight.events import TaskFinished, decode
from preflight.modules import BUILTINS
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.feed.feeds import MemoryFeed
from preflight_tui.console.feed.source import RunSource
from preflight_tui.console.home.log_viewer import LogViewer
from preflight_tui.console.interface import Options
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from screenshots.fleet_answers import fleet_answers
from screenshots.home_scenes import HOME_SCENES, FixedHome
from screenshots.large_grid import large_grid
from screenshots.silent_fleet import silent_fleet
from tests.support.kiosk_records import record_lines
from tests.support.waiting import eventually
from tests.tui.pilot import DeterministicPilot

Size = tuple[int, int]
SMALL: Size = (80, 24)
MEDIUM: Size = (120, 36)
WIDE: Size = (160, 45)
LARGE: Size = (200, 50)


class Shot(NamedTuple):
    """A scene at a given size after some key presses."""

    scene: str
    size: Size = SMALL
    keys: tuple[str, ...] = ()
    theme: str = ""
    ascii: bool = False
    until: str = ""  # a real record stops before the result of this task


_LARGE_SCENES = {"large-grid": large_grid, "silent-fleet": silent_fleet, "answers": fleet_answers}
_THREE_COLUMNS = ("C", "space", "down", "space", *"avail", "space", "enter")
_OPEN_LOG = ("F", *"unhealthy", "enter", "m", "l", "enter")
SHOTS: dict[str, Shot] = {
    "home": Shot("museum", (150, 40), ("down",) * 4),
    "home-wide": Shot("museum", (160, 45), ("s", "down", "enter", "down", "down")),
    "home-medium": Shot("museum", (120, 35), ("down", "down")),
    "home-wall-small": Shot("museum", SMALL, ("v",)),
    "home-wall-medium": Shot("museum", (120, 35), ("v", "right")),
    "home-wall-wide": Shot("museum", WIDE, ("v", "down")),
    "home-log-small": Shot("museum", SMALL, _OPEN_LOG),
    "home-log-medium": Shot("museum", (120, 35), (*_OPEN_LOG, "slash", *"memory", "enter")),
    "home-log-wide": Shot("museum", WIDE, _OPEN_LOG),
    "home-actions": Shot("museum", SMALL, ("space", "down", "space", "m")),
    "home-pick": Shot("museum", SMALL, ("2", "t", "down", "space", "down", "down", "space")),
    "home-palette": Shot("museum", SMALL, ("colon", *"site")),
    "home-help": Shot("museum", SMALL, ("question_mark",)),
    "home-small": Shot("museum", SMALL, ("space", "down")),
    "home-target": Shot("museum", SMALL, ("down", "down", "enter")),
    "home-sort": Shot("fleet-facts", SMALL, ("s", "down", "down")),
    "home-columns-pick": Shot("fleet-facts", SMALL, ("C", "space", "down", "space")),
    "home-columns": Shot("fleet-facts", SMALL, (*_THREE_COLUMNS, "s", *"disk", "enter")),
    "home-playbooks": Shot("museum", SMALL, ("2",)),
    "home-apply": Shot(
        "museum", SMALL, ("F", *"sig", "enter", "a", "F", *"nage-01", "enter", "2", "A")
    ),
    "home-plugins": Shot("museum", SMALL, ("3", "down")),
    "home-plugins-wide": Shot("museum", (160, 45), ("3",)),
    "home-action-list": Shot("museum", SMALL, ("5", "down")),
    "home-action-list-wide": Shot("museum", (160, 45), ("5", "down")),
    "home-add": Shot("museum", SMALL, ("n", *"shop-03", "down")),
    "home-runs": Shot("museum", SMALL, ("4",)),
    "home-changes": Shot("museum", SMALL, ("6",)),
    "home-changes-fleet": Shot("museum", SMALL, ("6", "6", "down", "down")),
    "home-commit": Shot("museum", SMALL, ("6", "enter")),
    "home-broken": Shot("broken-project"),
    "home-welcome": Shot("no-project", ascii=True),
    "run": Shot("running", MEDIUM),
    "run-wide": Shot("running", WIDE),
    "run-small": Shot("running"),
    "grid-80x24": Shot("large-grid"),
    "grid-120x35": Shot("large-grid", (120, 35)),
    "grid-160x45": Shot("large-grid", WIDE, ("n", "n", "n")),
    "run-filter": Shot("fleet", MEDIUM, ("F", *"failed", "enter", "space", "down")),
    "run-light": Shot("running", MEDIUM, theme="preflight-light"),
    "run-contrast": Shot("running", MEDIUM, theme="preflight-contrast"),
    "run-ansi": Shot("running", MEDIUM, theme="preflight-ansi"),
    "run-ascii": Shot("running", MEDIUM, ascii=True),
    "run-green": Shot("green"),
    "run-failures": Shot("failures", MEDIUM),
    "run-failures-small": Shot("failures", SMALL),
    "run-refused": Shot("failures", MEDIUM, ("N", "N")),
    "run-zoomed": Shot("running", SMALL, ("z",)),
    "run-too-small": Shot("running", (50, 12)),
    "output-find": Shot("running", MEDIUM, ("2", "slash", *"img", "enter")),
    "output-selection": Shot("running", SMALL, ("8", "v", "up", "shift+up", "shift+up")),
    "output-typing": Shot("running", SMALL, ("2", "slash", *"inactive|refused")),
    "output-filter": Shot("running", MEDIUM, ("2", "m", "ampersand", *"img !0001", "enter")),
    "output-filter-none": Shot("running", SMALL, ("2", "ampersand", *"err", "enter")),
    "output-hostile": Shot("hostile", MEDIUM, ("2", "tab", "g")),
    "output-unwrapped": Shot("hostile", SMALL, ("2", "w", "tab", "g")),
    "cancel": Shot("running", SMALL, ("c",)),
    "cancel-run": Shot("running", MEDIUM, ("C",)),
    "cancelling-matrix": Shot("stopping", MEDIUM),
    "killed": Shot("killed", MEDIUM, ("K",)),
    "finished-first": Shot("finished-first", SMALL, ("K",)),
    "lost": Shot("lost", SMALL, ("K",)),
    "quit": Shot("running", SMALL, ("q",)),
    "retry": Shot("failures", MEDIUM, ("r",)),
    "retry-all": Shot("failures", SMALL, ("R",)),
    "help": Shot("running", WIDE, ("question_mark", "a")),
    "help-small": Shot("running", SMALL, ("question_mark",)),
    "help-find": Shot("running", SMALL, ("question_mark", "slash", *"copy", "enter")),
    "plugins-none": Shot("no-plugins", SMALL, ("3",)),
    "plugins-none-wide": Shot("no-plugins", MEDIUM, ("3",)),
    "wire-large": Shot("wire", LARGE, ("5", "ampersand", *"signage", "enter", *["up"] * 7)),
    "wire-none": Shot("running", SMALL, ("5",)),
    "kiosk-first-review": Shot("kiosk/first-check", SMALL, ("7",)),
    "kiosk-running": Shot("kiosk/first-apply", SMALL, until="kiosk/start-the-session-afresh"),
    "kiosk-edit": Shot("kiosk/edit", SMALL, ("7", "space")),
    "kiosk-failure": Shot("kiosk/failure", SMALL, ("6",)),
    "signs-review": Shot("kiosk/signs-check", SMALL, ("7",)),
    "signs-finished": Shot("kiosk/signs-apply", SMALL, ("1",)),
    "signs-halt": Shot("kiosk/signs-halt", SMALL, ("6",)),
    "review": Shot("review", MEDIUM, ("7", "down", "down", "space")),
    "review-small": Shot("review", SMALL, ("7", "down", "down", "space")),
    "stream": Shot("running", MEDIUM, ("8",)),
    "answers": Shot("answers", SMALL, ("down",)),
    "answers-marked": Shot("answers", MEDIUM, ("U", "down", "down")),
    "summary": Shot("failures", SMALL, ("6",)),
    "summary-wide": Shot("killed", MEDIUM, ("6",)),
    "summary-silent": Shot("silent-fleet", SMALL, ("6",)),
    "summary-green": Shot("green", SMALL, ("6",)),
}
_PANES = {
    "output": ("running", ("2",)),
    "plugins": ("plugins", ("3", "down")),
    "capabilities": ("plugins", ("4", *["down"] * 4)),
    "wire": ("wire", ("5", *["up"] * 10)),
    "cancelling": ("stopping", ("K",)),
}
_PANE_SHOTS = {
    f"{pane}-{size[0]}x{size[1]}-{theme}": Shot(scene, size, keys, f"preflight-{theme}")
    for pane, (scene, keys) in _PANES.items()
    for size in (SMALL, WIDE)
    for theme in ("dark", "light")
}
SHOTS.update(_PANE_SHOTS)
SHOTS.update(
    (f"home-{scene}-{size[0]}x{size[1]}", Shot(scene, size))
    for scene in ("fleet-3", "fleet-24", "fleet-200", "plain-fleet")
    for size in (SMALL, (120, 35), WIDE)
)


def _record(shot: Shot) -> tuple[str, list[bytes]]:
    """Return the run's ID and its lines: those of a real kiosk, or of a scene."""
    if not shot.scene.startswith("kiosk/"):
        scene = (SCENES | _LARGE_SCENES)[shot.scene]()
        return scene.run_id, scene.lines

    def is_before_the_end(line: bytes) -> bool:
        event = decode(line)
        return not (isinstance(event, TaskFinished) and event.task == shot.until)

    name = shot.scene.removeprefix("kiosk/")
    return name, list(takewhile(is_before_the_end, record_lines(name)))


def create_app(shot: Shot) -> ConsoleApp:
    """Create the console for a shot, with its clock frozen at the end of the scene."""
    theme = shot.theme or "preflight-dark"
    if shot.scene in HOME_SCENES:
        return FixedHome(shot.scene, Options(theme=theme, ascii=shot.ascii))
    run_id, lines = _record(shot)
    feed = MemoryFeed([], live=True)
    store = Store(EngineClock(), builtins=frozenset(BUILTINS))
    # Feed all events at once, so that the cursor position does not depend on timing.
    for line in lines:
        feed.record.add(line)
    store.feed_all(lines)
    options = Options(theme=theme, ascii=shot.ascii, run_id=run_id)
    return ConsoleApp(RunSource(Bridge(store, feed, feed.record)), options)


def _is_loading(worker: Worker[object]) -> bool:
    """Return whether a worker is filling the preview or the palette."""
    return not isinstance(worker.node, ConsoleApp | LogViewer)


async def capture(pilot: Pilot[int], shot: Shot) -> str:
    """Press the shot's keys and return the screen as SVG."""
    app = pilot.app
    pilot = DeterministicPilot(app)
    for keys in ((), shot.keys):
        for key in keys:
            await pilot.press(key)
            # An arrow does nothing in a list that the previous key has yet to load.
            await eventually(lambda: not any(map(_is_loading, app.workers)))
            await pilot.pause()
        if isinstance(app, ConsoleApp) and app.view is not None:
            app.tick()
            app.view.scan(lambda: True)  # finish searching, however long it takes
            app.paint(None)
        await eventually(lambda: not any(map(_is_loading, app.workers)))
        await pilot.pause()
    return app.export_screenshot(title="preflight-tui")
