"""The expensive tests of ``../test_keys.py``."""

from __future__ import annotations

import asyncio
from itertools import pairwise
from pathlib import Path

import pytest
from textual import events
from textual.command import CommandPalette

from preflight_tui.console import key_queue
from preflight_tui.console.interface import Options
from preflight_tui.console.keys.table import TABLE, bound, key_name, works_in_run
from preflight_tui.console.keys.user_keys import load_user_keys
from preflight_tui.console.screens.dialogs import ChoiceDialog, TextDialog
from preflight_tui.console.screens.plugins import PluginsScreen
from preflight_tui.console.textual_adapter import InputParser
from preflight_tui.views.tasks.states import legend
from screenshots.home_scenes import FixedHome
from tests.support.waiting import yield_to_loop
from tests.tui.harness import Opener, open_app, scene_lines
from tests.tui.test_keys import works_at_home


async def test_every_global_key_has_an_action(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        for key in TABLE:
            name = key.action.split("(")[0]
            is_of_screen = name.startswith("screen.") or "output" in bound(key)
            if is_of_screen or "app" in bound(key):
                owner = ui.app.named_screen("wire") if "frames" in bound(key) else ui.app.screen
                action = f"action_{name.removeprefix('screen.')}"
                assert hasattr(owner if is_of_screen else ui.app, action), key.id


async def test_the_keys_of_dialogs_can_be_rebound(console: Opener) -> None:
    user_keys = {"cancel.target": "u", "dialog.yes": "j", "dialog.close": "x"}
    async with console(scene_lines("running"), user_keys=user_keys, keys=("c",)) as ui:
        await ui.sees(
            "x       Keep running", "c or j  Cancel this task", "u       Cancel all of web-002"
        )
        await ui.press("t", "y")
        assert isinstance(ui.app.screen, ChoiceDialog)
        await ui.press("x", "d")
        await ui.sees("x close")
        await ui.press("x", "c", "u")
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [("web-002", False)]


async def test_a_users_v_wins_in_the_output_pane(console: Opener, tmp_path: Path) -> None:
    path = tmp_path / ".config" / "preflight-tui" / "keys.toml"
    path.parent.mkdir(parents=True)
    path.write_text('run.sort = "v"', encoding="utf-8")
    keys = load_user_keys().keys
    async with console(scene_lines("running"), user_keys=keys, keys=("2", "v")) as ui:
        await ui.sees("Machines: worst first", "FOLLOW")
        assert " select" not in ui.text


@pytest.mark.parametrize("works", [works_at_home, works_in_run])
async def test_the_help_fits_one_screen_and_lists_each_key_once(console: Opener, works) -> None:
    if works is works_at_home:
        opened = open_app(FixedHome("museum", Options()), (160, 45))
    else:
        opened = console(scene_lines("running"), size=(160, 45))
    async with opened as ui:
        await ui.press("?", "a")
        pane = ui.app.screen.query_one("#lines")
        assert pane.content_height == len(pane.lines) <= pane.size.height
        pairs = (pair for line in pane.lines for pair in pairwise(line))
        rows = [
            (name, text.strip())
            for (name, style), (text, _) in pairs
            if style.partition("@")[0] == "key"
        ]
        assert len(rows) == len({text for _, text in rows})
        advertised = {key_name(key.id, {}) for key in filter(works, TABLE) if key.id != "home.find"}
        assert advertised <= {name.split(", ")[0] for name, _ in rows}
        if works is works_in_run:
            await ui.sees(*(f"{state.symbol}  {state.label}" for state in legend()))


@pytest.mark.parametrize(
    ("tab", "text"),
    [("1", "next failure"), ("2", "wrap long lines"), ("3", "inspect"), ("5", "or the frames")],
)
async def test_the_help_begins_with_the_keys_of_the_pane(
    console: Opener, tab: str, text: str
) -> None:
    async with console(scene_lines("running"), size=(80, 24), keys=(tab, "?")) as ui:
        await ui.sees("this pane", text)
    async with console(scene_lines("running"), size=(160, 45), keys=(tab, "?")) as ui:
        await ui.sees("this pane")
        pane = ui.app.screen.query_one("#lines")
        assert pane.content_height <= pane.size.height


async def test_palette_lists_cancel_first_and_shows_keys(console: Opener) -> None:
    user_keys = {"run.cancel_all": "X"}
    options = Options(ascii=True, run_id="7f3a")
    async with console(
        scene_lines("running"), user_keys=user_keys, options=options, keys=("colon",)
    ) as ui:
        await ui.sees("cancel this task, its machine or the run (asks)  (c)", "(X)", "(?)")
        await ui.press(*"previous task")
        await ui.sees("previous task  ([)")


async def test_the_palette_runs_an_action_by_its_name(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("colon",)) as ui:
        assert isinstance(ui.app.screen, CommandPalette)
        await ui.press(*"plugin list")
        await ui.sees("plugin list")
        await ui.press("enter")
        await ui.until(lambda: isinstance(ui.app.screen, PluginsScreen))


@pytest.mark.parametrize("query", ["light", "theme light"])
async def test_the_palette_prefers_the_beginning_of_a_word(console: Opener, query: str) -> None:
    async with console(scene_lines("running"), keys=("colon", *query)) as ui:
        await ui.press("enter")
        await ui.until(lambda: ui.app.theme != "preflight-dark")
        assert ui.app.theme == "preflight-light"


async def test_palette_includes_the_focused_panes_actions(console: Opener) -> None:
    async with console(scene_lines("failures"), keys=("colon",)) as ui:
        before = ui.app.cursor
        await ui.press(*"next failure")
        await ui.sees("next failure  (n)")
        await ui.press("enter")
        await ui.until(lambda: ui.app.cursor != before)


async def test_user_key_replaces_the_default(console: Opener) -> None:
    async with console(scene_lines("running"), user_keys={"run.cancel": "u"}) as ui:
        await ui.sees("u cancel")
        await ui.press("c")
        assert not isinstance(ui.app.screen, ChoiceDialog)
        await ui.press("u")
        assert isinstance(ui.app.screen, ChoiceDialog)


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ("c c", ("web-002/t05", False)),
        ("C C", ("", False)),
        ("down down c c", ("web-004/t06", False)),
        ("down down down up c t", ("web-004", False)),
        ("tab down up c c", ("web-002/t05", False)),
        ("5 1 c escape c c", ("web-002/t05", False)),
        ("slash c enter c c", ("web-002/t05", False)),
        ("c alt+t C C", ("", False)),  # escape and t, which would cancel the target
    ],
)
async def test_burst_of_keys_is_handled_in_order(
    console: Opener, keys: str, expected: tuple[str, bool]
) -> None:
    async with console(scene_lines("running")) as ui:
        for key in keys.split():
            letter = key.removeprefix("alt+")
            ui.app.post_message(events.Key(key, letter if len(letter) == 1 else None))
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [expected]


@pytest.mark.parametrize("key", ["\r", " ", "1", "0", "/", "?", "-", "]", "t\x1b[B"])
async def test_escape_dismisses_a_dialog_when_sent_together_with_another_key(
    console: Opener, key: str
) -> None:
    async with console(scene_lines("running"), keys=("c", "down")) as ui:
        for event in InputParser().feed(f"\x1b{key}"):
            ui.app.post_message(event)
        await ui.until(lambda: not isinstance(ui.app.screen, ChoiceDialog))
        await ui.press("escape", "q")
        await ui.sees("Detach")
        assert not ui.feed.cancels


async def test_user_key_can_use_alt(console: Opener) -> None:
    async with console(scene_lines("running"), user_keys={"help": "alt+h"}) as ui:
        ui.app.post_message(events.Key("alt+h", "h"))
        await ui.until(lambda: isinstance(ui.app.screen, TextDialog))


async def test_keys_stay_in_order_however_long_the_console_is_busy(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    busy = asyncio.Event()
    async with console(scene_lines("running"), keys=("2", "slash")) as ui:
        monkeypatch.setattr(key_queue, "_HANDLE_TIMEOUT_S", 0.0)
        for letter in "0123456789":
            ui.app.post_message(events.Key(letter, letter))
        ui.app.call_later(busy.wait)
        await yield_to_loop(1000)
        busy.set()
        await ui.sees("run: 0123456789")


@pytest.mark.parametrize("width", [4, 6])
async def test_palette_survives_a_tiny_terminal(console: Opener, width: int) -> None:
    async with console(scene_lines("running"), keys=("colon",)) as ui:
        await ui.pilot.resize_terminal(width, 24)
        await ui.pilot.resize_terminal(120, 36)
        await ui.sees("cancel the run (asks)")
