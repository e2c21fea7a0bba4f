"""The key table, the help, the palette, user overrides and key ordering."""

from __future__ import annotations

import asyncio
from itertools import pairwise
from pathlib import Path

import pytest
from textual import events
from textual.command import CommandPalette

from preflight_tui.console import key_queue
from preflight_tui.console.interface import Options
from preflight_tui.console.keys.page import PAGE, page
from preflight_tui.console.keys.table import TABLE, bound, key_name, names, works_in_run
from preflight_tui.console.keys.user_keys import load_user_keys
from preflight_tui.console.screens.dialogs import ChoiceDialog, TextDialog
from preflight_tui.console.screens.plugins import PluginsScreen
from preflight_tui.console.textual_adapter import InputParser
from preflight_tui.views.tasks.states import legend
from screenshots.home_scenes import FixedHome
from tests.support.waiting import yield_to_loop
from tests.tui.harness import Opener, open_app, scene_lines


def test_ids_are_unique_and_keys_are_unique_per_context() -> None:
    ids = [key.id for key in TABLE]
    assert len(set(ids)) == len(ids)
    for context in {context for key in TABLE for context in bound(key)}:
        keys = [name for key in TABLE if context in bound(key) for name in key.keys.split(",")]
        assert len(set(keys)) == len(keys), context


async def test_every_global_key_has_an_action(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        for key in TABLE:
            name = key.action.split("(")[0]
            is_of_screen = name.startswith("screen.") or "output" in bound(key)
            if is_of_screen or "app" in bound(key):
                owner = ui.app.named_screen("wire") if "frames" in bound(key) else ui.app.screen
                action = f"action_{name.removeprefix('screen.')}"
                assert hasattr(owner if is_of_screen else ui.app, action), key.id


def test_review_and_apply_each_have_one_advertised_key_and_keep_their_others() -> None:
    keys = {key.id: key.keys for key in TABLE}
    review = {"home.review": "V,r", "home.review_target": "V,R", "screen.review": "V,7"}
    apply = {"home.apply": "A,a", "home.apply_target": "A", "review.apply": "A,enter"}
    assert (review | apply | {"apply.confirm": "A,a"}).items() <= keys.items()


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


def test_keys_of_a_dialog_conflict_only_with_each_other(tmp_path: Path) -> None:
    path = tmp_path / ".config" / "preflight-tui" / "keys.toml"
    path.parent.mkdir(parents=True)
    path.write_text('[cancel]\ntask = "t"\n[quit]\ndetach = "q"\n', encoding="utf-8")
    assert load_user_keys() == (
        {"cancel.task": "t", "quit.detach": "q", "cancel.target": ""},
        ["keys.toml: t now runs cancel.task instead of cancel.target"],
    )


@pytest.mark.parametrize(
    ("name", "key", "loser"),
    [
        ("log.wrap", "v", "log.select"),
        ("screen.review", "v", "log.select"),
        ("viewer.wrap", "v", "log.select"),
        ("nav.page_up", "shift+up", "nav.extend_up"),
    ],
)
def test_a_users_key_wins_over_a_key_that_selects(tmp_path, name, key, loser) -> None:
    path = tmp_path / ".config" / "preflight-tui" / "keys.toml"
    path.parent.mkdir(parents=True)
    path.write_text(f'{name} = "{key}"', encoding="utf-8")
    assert load_user_keys() == (
        {name: key, loser: ""},
        [f"keys.toml: {names(key)[0]} now runs {name} instead of {loser}"],
    )


async def test_a_users_v_wins_in_the_output_pane(console: Opener, tmp_path: Path) -> None:
    path = tmp_path / ".config" / "preflight-tui" / "keys.toml"
    path.parent.mkdir(parents=True)
    path.write_text('run.sort = "v"', encoding="utf-8")
    keys = load_user_keys().keys
    async with console(scene_lines("running"), user_keys=keys, keys=("2", "v")) as ui:
        await ui.sees("Machines: worst first", "FOLLOW")
        assert " select" not in ui.text


def works_at_home(key) -> bool:
    return bool({"home", "targets", "playbooks", "installed", "actions", "list"} & {*bound(key)})


@pytest.mark.parametrize("works", [works_at_home, works_in_run])
def test_an_advertised_key_has_one_meaning_on_all_tabs(works) -> None:
    same_meaning = {
        "select": "mark",
        "select_all": "mark_all",
        "screen.filter": "filter",
        "failure(1)": "hit(1)",  # the next finding of the focused pane
        "failure(-1)": "hit(-1)",
    }
    meanings = {}
    for key in filter(works, TABLE):
        meaning = same_meaning.get(key.action, key.action)
        assert meanings.setdefault(key_name(key.id, {}), meaning) == meaning, key.id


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


@pytest.mark.full_for("2-wrap long lines")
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


def test_key_reference_page_is_up_to_date() -> None:
    written = (Path(__file__).parents[2] / PAGE).read_text(encoding="utf-8")
    assert written == page(), "regenerate it with: python -m preflight_tui.console.keys.page"
    assert all(f"`{key.id}`" in written for key in TABLE)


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


def test_user_keys_are_loaded_from_keys_toml(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    assert load_user_keys() == ({}, [])
    path = tmp_path / "preflight-tui" / "keys.toml"
    path.parent.mkdir()
    path.write_text('help = "x"\n[run]\ncancel = "u,ctrl+x,f5"\n', encoding="utf-8")
    assert load_user_keys() == ({"help": "x", "run.cancel": "u,ctrl+x,f5"}, [])
    path.write_text("not = [toml", encoding="utf-8")
    assert "keys.toml is not used" in load_user_keys().problems[0]


def test_invalid_user_keys_are_reported_and_valid_ones_used(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = tmp_path / "preflight-tui" / "keys.toml"
    path.parent.mkdir()
    text = 'helpp = "x"\n[run]\ncancel = "q"\nretry = "notakey"\nsort = 7\n'
    path.write_text(text, encoding="utf-8")
    assert load_user_keys() == (
        {"run.cancel": "q", "app.quit": "ctrl+q"},
        [
            "keys.toml: unknown id helpp; did you mean help?",
            "keys.toml: run.retry: unknown key 'notakey'",
            "keys.toml: run.sort must be a string, such as 'x' or 'ctrl+x'",
            "keys.toml: q now runs run.cancel instead of app.quit",
        ],
    )


def test_global_keys_replace_pane_keys_but_pane_keys_only_shadow(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = tmp_path / "preflight-tui" / "keys.toml"
    path.parent.mkdir()
    path.write_text('[run]\ncancel = "n"\nwire = "C"\n', encoding="utf-8")
    assert load_user_keys() == (
        {"run.cancel": "n", "run.wire": "C", "find.next": "", "run.next_failure": ""},
        [
            "keys.toml: n now runs run.cancel instead of find.next",
            "keys.toml: n now runs run.cancel instead of run.next_failure",
            "keys.toml: C runs run.wire in its pane, and run.cancel_all elsewhere",
        ],
    )
    assert key_name("find.next", load_user_keys().keys) == ":"  # the palette still runs it


def test_keys_are_read_however_the_file_was_saved(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = tmp_path / "preflight-tui" / "keys.toml"
    path.parent.mkdir()
    for encoding in ("utf-8-sig", "utf-16"):
        path.write_bytes('help = "f2"\r\n'.encode(encoding))
        assert load_user_keys().keys == {"help": "f2"}
    path.write_bytes(b'help = "f2"\r[run]\rcancel = "x"\r')
    assert load_user_keys().keys == {"help": "f2", "run.cancel": "x"}
    path.write_bytes('help = "ü"\n'.encode("cp1252"))
    assert load_user_keys().problems == [f"{path} is not used: it is not UTF-8: save it as UTF-8"]
    path.write_text('[run]\ncancel\u00a0= "x"\n', encoding="utf-8")
    assert "line 2: the character next to the key only looks like a" in load_user_keys().problems[0]


async def test_user_keys_work_and_appear_in_hints(console: Opener) -> None:
    user_keys = {
        "run.next_failure": "u,ctrl+u",
        "run.cancel": "n",
        "find.next": "",
        "log.follow": "F",
        "nav.up": "i",
        "nav.down": "o",
    }
    async with console(scene_lines("failures"), user_keys=user_keys) as ui:
        await ui.sees("4 problems · u next", "io←→ move", "u failure")
        before = ui.app.cursor
        await ui.press("u")
        assert ui.app.cursor != before
        await ui.press("F", "F")
        await ui.sees("paused, F follows")
        await ui.press("question_mark")
        await ui.sees("u, ctrl+u  next failure")


async def test_user_key_replaces_the_default(console: Opener) -> None:
    async with console(scene_lines("running"), user_keys={"run.cancel": "u"}) as ui:
        await ui.sees("u cancel")
        await ui.press("c")
        assert not isinstance(ui.app.screen, ChoiceDialog)
        await ui.press("u")
        assert isinstance(ui.app.screen, ChoiceDialog)


@pytest.mark.full_except(keys="c alt+t C C")
@pytest.mark.full_except(keys="c c")
@pytest.mark.full_except(keys="tab down up c c")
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


@pytest.mark.full_except("/", "\\r", "t\\x1b[B")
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
