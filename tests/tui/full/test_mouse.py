"""The expensive tests of ``../test_mouse.py``."""

import random
from contextlib import nullcontext

import pytest
from rich.style import Style
from textual import events
from textual.geometry import Size
from textual.screen import ModalScreen

from preflight_tui.console.interface import Options
from preflight_tui.console.screens.sudo import SudoDialog
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.run_screens.sudo_question import QuestionText
from screenshots.home_scenes import FixedHome
from tests.support.waiting import yield_to_loop
from tests.tui.harness import open_app, open_console
from tests.tui.test_home_live import break_down
from tests.tui.test_mouse import _no_effects as _no_effects
from tests.tui.test_mouse import mouse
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


# A screen's class, its scene, and the keys that open it.
HOME = {
    "TargetsScreen": ("museum", "1"),
    "PlaybooksScreen": ("museum", "2"),
    "ProjectPluginsScreen": ("museum", "3"),
    "ProjectRunsScreen": ("museum", "4"),
    "ActionsScreen": ("museum", "5"),
    "WelcomeScreen": ("no-project", ""),
    "BrokenProjectScreen": ("broken-project", ""),
    "WallScreen": ("fleet-3", "1 v"),
    "WallScreen at full size": ("fleet-3", "1 v o"),
    "LogViewer": ("museum", "1 l enter"),
    "DetailsDialog": ("museum", "1 enter"),
    "ChoiceDialog of the menu": ("museum", "1 m"),
    "ChoiceDialog of an apply": ("museum", "2 A"),
    "Picker": ("museum", "2 t"),
    "Form": ("museum", "1 n"),
    "CommandPrompt": ("museum", "1 !"),
    "Palette": ("museum", ":"),
    "HelpDialog": ("museum", "?"),
    "SudoDialog": ("museum", ""),
}


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", HOME)
async def test_home_survives_the_mouse(name, seed):
    (scene, keys), chance = HOME[name], random.Random(f"{name} {seed}")
    async with open_app(FixedHome(scene, Options()), (100, 30)) as ui:

        def change_health():
            if targets := ui.app.home.overview.targets:
                verdict = chance.choice(["healthy", "unhealthy"])
                break_down(ui.app.home, chance.choice(targets).host.name, "dark", verdict)

        await rattle(ui, name, keys, chance, change_health)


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
