"""The expensive tests of ``../test_mouse.py``."""

import random

import pytest

from preflight_tui.console.interface import Options
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app
from tests.tui.test_home_live import break_down
from tests.tui.test_mouse import SEEDS, rattle
from tests.tui.test_mouse import _no_effects as _no_effects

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
