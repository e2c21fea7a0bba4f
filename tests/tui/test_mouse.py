"""No click, drag, scroll or resize ends the console, on any screen.

The input goes to the application as a terminal's does, without waiting for the redraws in between.
Textual's pilot waits for them, and so never hits a widget that is being replaced.
"""

import random
from contextlib import nullcontext

import pytest
from rich.style import Style
from textual import events
from textual.geometry import Offset, Size
from textual.screen import ModalScreen
from textual.selection import Selection

from preflight.errors import ConfigError
from preflight_tui.console.interface import Options
from preflight_tui.console.screens.sudo import SudoDialog
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.run_screens.sudo_question import QuestionText
from screenshots.home_scenes import FixedHome
from tests.support.waiting import yield_to_loop
from tests.tui.harness import open_app, open_console
from tests.tui.test_waves import halted

SIZES = [(80, 24), (120, 35), (61, 17), (200, 16), (60, 60), (30, 8), (5, 40), (90, 2), (1, 1)]
BURSTS, GESTURES = 5, 6
SEEDS = [0, 1]
RUN = {
    "RunScreen": (SCENES["failures"], "1"),
    "OutputScreen": (SCENES["hostile"], "2"),
    "PluginsScreen": (SCENES["plugins"], "3"),
    "CapabilitiesScreen": (SCENES["plugins"], "4"),
    "WireScreen": (SCENES["wire"], "5"),
    "SummaryScreen": (SCENES["failures"], "6"),
    "ReviewScreen": (SCENES["review"], "7"),
    "StreamScreen": (SCENES["running"], "8"),
    "WavesScreen": (halted, "9"),
    "RunsScreen": (SCENES["running"], "0"),
    "ChoiceDialog": (SCENES["running"], "1 C"),
    "CancelProgress": (SCENES["stopping"], "1 K"),
    "Prompt": (SCENES["running"], "2 /"),
}


@pytest.fixture(autouse=True)
def _no_effects(tmp_path, monkeypatch):
    """A click can hit any key in the footer, but must start no program and contact no machine."""

    def refuse_program(*_args, **_options):
        raise OSError("not in this test")

    def refuse_demo(_folder):
        raise ConfigError("not in this test")

    monkeypatch.chdir(tmp_path)
    (tmp_path / "preflight.yml").write_text("project: empty")
    monkeypatch.setattr("subprocess.Popen", refuse_program)
    monkeypatch.setattr("preflight_tui.console.actions.jobs.Child", refuse_program)
    monkeypatch.setattr("preflight_tui.demo.fleet.install", refuse_demo)


def mouse(kind, x, y, button=1):
    return kind(None, x, y, 0, 0, button, False, False, False)


def gesture(chance, size):
    """Return a gesture's events. Some lie outside the terminal, as right after it has shrunk."""

    def place():
        return [int(chance.triangular(0, length + 2)) for length in size]

    anywhere = [chance.randrange(length + 1) for length in size]
    start, end, button = chance.choice([place(), anywhere]), place(), chance.choice([1, 1, 1, 2, 3])
    down, up = events.MouseDown, events.MouseUp
    click = [(down, start), (up, start)]
    drag = [(down, start), (events.MouseMove, place()), (events.MouseMove, end), (up, end)]
    wheel = chance.choice([events.MouseScrollUp, events.MouseScrollDown, events.MouseScrollRight])
    steps = chance.choice([click, click * 2, click * 3, drag, drag[:2], [(wheel, start)] * 3])
    return [mouse(kind, *at, button) for kind, at in steps]


async def reopen(ui, name, keys):
    """Return to the screen under test, which a click may have left."""
    await ui.pilot.resize_terminal(100, 30)
    while isinstance(ui.app.screen, ModalScreen):
        await ui.app.pop_screen()
    await ui.press(*keys.split())
    if name == "SudoDialog":
        text = QuestionText("sudo needs a password.", "", offers_login=True)
        await ui.app.push_screen(SudoDialog(lambda: text, can_store=True))


async def rattle(ui, name, keys, chance, send_news):
    app = ui.app
    app.finish = lambda *_: None  # the footer has "quit"
    app.suspend = nullcontext
    for burst in range(BURSTS):
        await reopen(ui, name, keys)
        if burst == 0:
            assert name.split()[0] in [each.__name__ for each in type(app.screen).__mro__]
        for _ in range(GESTURES):
            send_news()
            if chance.random() < 0.2:
                app.notify("A toast covers the top right corner. " * 9)
            for event in gesture(chance, app.size):
                app.post_message(event)
                if chance.random() < 0.06:
                    ui.pilot.begin_resize(*chance.choice(SIZES))
                await yield_to_loop(chance.choice([0, 1, 3, 8, 20]))
            if chance.random() < 0.4:
                await ui.pilot.pause()
        await ui.pilot.pause()
        app.screen.get_selected_text()  # as the key that copies does
        assert app.return_code is None


@pytest.mark.full_except("StreamScreen-0")
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", RUN)
async def test_a_run_survives_the_mouse(name, seed):
    (scene, keys), chance = RUN[name], random.Random(f"{name} {seed}")
    lines = scene().lines
    held_back = 1 if name == "CancelProgress" else min(len(lines) // 2, BURSTS * GESTURES)
    later = lines[-held_back:]
    async with open_console(lines[:-held_back], size=(100, 30)) as ui:

        def send_event():
            if later:
                ui.feed.push([later.pop(0)])
            ui.app.call_later(ui.app.tick)

        await rattle(ui, name, keys, chance, send_event)


async def test_a_press_on_a_toast_that_is_being_removed_is_ignored():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        ui.app.notify("Soon gone")
        await ui.sees("Soon gone")
        toast = ui.app.screen.query_one("Toast")
        x, y = map(int, toast.region.center)
        with ui.app.batch_update():  # holds back the next layout
            await toast.remove()
            await ui.app.on_event(mouse(events.MouseDown, x, y))
        await ui.press("?")
        assert isinstance(ui.app.screen, ModalScreen)


async def test_a_double_click_enlarges_the_selected_tile():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        await ui.press("v")
        await ui.until(lambda: len(ui.app.screen.query("Tile")) == 3)
        await ui.until(lambda: ui.app.screen.query("Tile").first().region)
        x, y = ui.app.screen.query("Tile").first().region.offset
        for kind in [events.MouseDown, events.MouseUp] * 2:
            event = mouse(kind, x + 3, y + 3)
            event.time = 0
            ui.app.post_message(event)
            await ui.pilot.pause()
        await ui.until(lambda: len(ui.app.screen.query("Tile")) == 1)


async def test_a_selection_may_lie_outside_a_pane_that_has_shrunk():
    async with open_console(SCENES["running"]().lines, keys=("8",)) as ui:
        screen = ui.app.screen
        pane = screen.query_one("OutputPane")
        lines = [pane.render_line(y).text.rstrip() for y in range(len(pane.viewport.shown))]
        for x, y, text in [(2, 0, lines[0][2:]), (300, 0, ""), (0, len(lines), "")]:
            screen.selections = {pane: Selection(Offset(x, y), Offset(400, y))}
            await ui.pilot.pause()
            assert lines[0] in ui.text
            assert screen.get_selected_text() == text


@pytest.mark.parametrize(("key", "widget"), [(":", "CommandList"), ("?", "ListPane")])
async def test_a_dialog_ignores_a_click_on_what_is_no_longer_there(key, widget):
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        await ui.press(key)
        dialog, click = ui.app.screen, mouse(events.Click, 300, 100)
        click.style = Style.from_meta({"option": 999})
        dialog.query(widget).first().post_message(click)
        dialog.post_message(mouse(events.Click, 300, 100))
        await ui.pilot.pause()
        assert ui.app.screen is dialog


@pytest.mark.parametrize("key", ["1", "v"])
async def test_a_late_resize_does_not_bring_back_an_earlier_size(key):
    async with open_app(FixedHome("fleet-3", Options()), (80, 24)) as ui:
        await ui.press(key)
        ui.app.screen.post_message(events.Resize(Size(120, 35), Size(120, 35)))
        await ui.pilot.pause()
        assert ui.app.screen.region.size == (80, 24)
