"""The expensive tests of ``../test_home_actions.py``."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from textual.events import Paste

from preflight.events import RolloutChanged
from preflight_tui.console.actions.palette import Palette
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.screens.dialogs import ChoiceDialog, Prompt, TextDialog
from preflight_tui.console.screens.form import Field, Form
from preflight_tui.console.screens.picker import Picker
from tests.tui.harness import open_app
from tests.tui.terminal import PYTHON
from tests.tui.test_home_actions import CONFIG, PLAYBOOK
from tests.tui.test_home_actions import _project as _project
from tests.tui.test_home_actions import museum as museum
from tests.tui.test_wall import add_screenshot


async def test_keys_act_on_the_row_or_else_on_the_marks(museum):
    async with open_app(museum) as ui:
        await ui.press("down", "c")
        await ui.sees("Check lobby-02 with", "Spring exhibition", "1 error")
        await ui.press(*"cont", "enter", "space", "down", "space", "down", "R", "enter")
        await ui.press("A", "enter")
        await ui.sees("Apply to 2 machines", "in production on lobby-02, lobby-03")
        await ui.press("escape", "m", "!", *"df -h", "enter")
        await ui.sees("df -h in production on lobby-02, lobby-03")
        await ui.press("y", "S")
        await ui.sees("A shell needs SSH, and gallery-01 uses winrm.")
        await ui.press("escape", "F", "z", "enter", "c")
        await ui.sees("No machine is selected.")
    assert museum.started == [
        ["check", "content.yml", "-t", "lobby-02"],
        ["apply", "--review", "site.yml", "-t", "lobby-02,lobby-03"],
        ["exec", "-t", "lobby-02,lobby-03", "--", "df -h"],
    ]


async def test_a_script_can_run_as_root(museum):
    async with open_app(museum) as ui:
        await ui.press("down", "!", "w", "enter", "R")
    assert museum.started == [["exec", "--become", "-t", "lobby-02", "--", "w"]]


@pytest.mark.parametrize(
    ("own", "flags"),
    [
        ("", ["--waves", "1,25%,rest", "--soak", "1m"]),
        ("rollout: {waves: [1, rest], soak: 5s}", ["--waves", "rest", "--soak", "0"]),
    ],
)
async def test_an_apply_can_switch_its_waves_before_it_is_confirmed(own, flags):
    Path("site.yml").write_text(Path("site.yml").read_text() + own)
    app, started = ConsoleApp(), []
    app.start_run = started.append
    async with open_app(app) as ui:
        await ui.press("a", "A")
        await ui.sees("Switch to all at once" if own else "Switch to waves")
        await ui.press("w")
        await ui.sees(*flags, "All at once, without waves" if own else "In waves of 1, 25%, rest")
        assert not started
        await ui.press("y")
    assert started == [["apply", "site.yml", "-t", "alpha,beta", *flags]]


async def test_health_checks_follow_a_repair_and_change_nothing():
    check = "health: [{name: Player, shell: {script: test -e player}}]"
    Path("site.yml").write_text(Path("site.yml").read_text() + check)
    async with open_app(ConsoleApp()) as ui:
        await ui.press("space", "m", "h")
        await ui.sees("1 unhealthy")
        await ui.until(lambda: not ui.app.jobs.activities)
        Path("player").touch()
        await ui.press("m", "h")
        await ui.sees("No health check failed on alpha")
        await ui.until(lambda: "1 unhealthy" not in ui.text)
        assert ui.app.at_home
    assert not Path("alpha.txt").exists()


@pytest.mark.parametrize("keys", [["A"], ["!", "w", "enter"]])
async def test_a_host_that_is_added_during_the_confirmation_is_not_acted_on(keys):
    async with open_app(ConsoleApp()) as ui:
        await ui.press("a", *keys)
        await ui.sees("on alpha, beta")
        Path("preflight.yml").write_text(CONFIG.replace("]", ", {name: new, transport: local}]"))
        await ui.press("y")
        await ui.sees("FINISHED")
        assert [row.target for row in ui.app.store.grid.rows] == ["alpha", "beta"]
    assert not Path("new.txt").exists()


async def test_the_confirmation_names_the_marked_targets_that_are_left_out():
    Path("site.yml").write_text(f"targets: beta\n{PLAYBOOK % '/nowhere'}")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("a", "A")
        await ui.sees("site.yml on beta", "The playbook is not for alpha.")


@pytest.mark.parametrize("keys", [["A", "enter"], ["!", "w", "enter"]])
async def test_a_confirmation_names_hidden_marks_and_other_runs(museum, keys):
    museum.home.choices.marked = {"lobby-01", "signage-04"}
    async with open_app(museum) as ui:
        await ui.press("F", *"sign", "enter", *keys)
        await ui.sees("hidden by the filter: lobby-01.", "Another run is working on signage-04.")
        assert ("In waves of 1, " in ui.text) == (keys[0] == "A")


async def test_targets_and_tags_are_picked_from_lists_by_keys_or_mouse(museum):
    async with open_app(museum) as ui:
        await ui.press("2", "t")
        await ui.click("cinema")
        await ui.press(*"shop-02", "space")
        await ui.click("accept")
        await ui.press("t")
        await ui.sees("3 ticked")
        await ui.press("enter", "T", "space", "down", "space", "space")
        await ui.sees("[x] content", "[!] system")
        await ui.press("enter", "T", "space", "escape", "c")
    flags = ["-t", "cinema-01,cinema-02,shop-02", "--tags=content", "--skip-tags=system"]
    assert museum.started == [["check", "site.yml", *flags]]


async def test_a_row_offers_only_its_playbooks_and_runs_doctor_and_scripts():
    Path("other.yml").write_text(f"targets: beta\n{PLAYBOOK % '/nowhere'}")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("A")
        await ui.sees("preflight apply site.yml -t alpha")
        await ui.press("escape", "D")
        await ui.sees("Doctor on alpha: passed")
        await ui.press("escape", "down", "!", *"echo $((6*7))x", "enter", "y")
        await ui.sees("FINISHED", "beta", "42x")
        assert len(ui.app.store.grid.rows) == 1


async def test_a_row_fetches_files():
    Path("app.log").write_text("crashed")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("f", *"'*.log'", "enter")
        await ui.sees("Fetch from alpha: done", "fetched/alpha/app.log")
        await ui.press("enter")
        await ui.sees("fetched copy", "crashed")
    assert Path("fetched/alpha/app.log").read_text() == "crashed"
    assert not Path("fetched/beta").exists()


async def test_the_preview_shows_the_diff_the_runs_and_the_screenshot():
    subprocess.run([*PYTHON, "--no-ui", "check", "site.yml"], check=True, capture_output=True)
    add_screenshot(Path.cwd(), "alpha")
    async with open_app(ConsoleApp(), (160, 45)) as ui:
        await ui.sees("+hello alpha", "Recent runs", "1 would change", " Screen ", "▀▀▀")
        await ui.press("down")
        assert "hello alpha" not in ui.text
        await ui.sees("+hello beta")
        assert " Screen " not in ui.text
        await ui.press("tab", "tab", "enter")
        await ui.sees("CHECK", "▸beta")


async def test_the_palette_finds_things_by_name(museum):
    async def jump(text):
        await ui.press("colon", *text)
        await ui.press("enter")

    async with open_app(museum) as ui:
        await jump("")
        assert museum.is_running
        await jump("shop")
        await ui.sees("Machines (2 of 17: group:shop)")
        await jump("check site")
        assert museum.started == [["check", "site.yml", "-t", "shop"]]
        await jump("content.yml")
        assert museum.screen.selected == "content.yml"
        await jump("7f3a")
        assert (museum.at_home, museum.options.run_id) == (False, "7f3a")
        await jump("gallery-05")
        await ui.sees("Machines (17)")
        assert museum.screen.selected == "gallery-05"


async def test_the_palette_finds_plugins():
    Path("plugins").mkdir()
    for name in ("beamer", "lights"):
        Path(f"plugins/preflight-plugin-{name}").touch(mode=0o755)
    async with open_app(ConsoleApp()) as ui:
        await ui.press("colon", *"lights")
        await ui.press("enter")
        assert ui.app.screen.selected.endswith("lights")


async def test_the_mark_of_a_removed_host_neither_blocks_a_row_nor_selects_all():
    async with open_app(ConsoleApp()) as ui:
        await ui.press("space")
        await ui.sees("1 marked")
        Path("preflight.yml").write_text(CONFIG.replace("alpha", "gamma"))
        await ui.press("ctrl+r")
        await ui.sees("gamma")
        await ui.press("2", "a")
        await ui.sees("No machine is selected. Press 1")
        await ui.press("1", "G", "A")
        await ui.sees("site.yml on beta", "Apply to 1 machine")
        await ui.press("escape", "space")
        await ui.sees("1 marked")


async def test_a_waiting_rollout_is_announced_and_opened_first(museum):
    museum.home.overview.waiting = {Path("91bd"): RolloutChanged(state="asking", wave=1)}
    async with open_app(museum) as ui:
        await ui.sees("A rollout needs your decision: L opens it")
        await ui.press("L")
        assert museum.options.run_id == "91bd"


async def test_pasted_text_is_never_cut_to_its_first_line(museum):
    async with open_app(museum) as ui:
        await ui.press("/")
        museum.post_message(Paste("cd /srv\r\nls\r\n"))
        await ui.sees("Nothing was pasted")
        await ui.press("escape", "!")
        museum.post_message(Paste("uptime\n"))
        await ui.sees("uptime")
        await ui.press("enter", "y")
        assert museum.started == [["exec", "-t", "lobby-01", "--", "uptime"]]
        await ui.press("!")
        museum.post_message(Paste("cd /srv\r\nls"))
        await ui.sees("This script in production on lobby-01")
        await ui.press("y")
    assert museum.started[1:] == [["exec", "-t", "lobby-01", "--", "cd /srv\nls"]]


async def test_the_palette_of_a_run_lists_the_project_as_it_is_now():
    async with open_app(ConsoleApp()) as ui:
        await ui.sees("alpha")
        await ui.press("!", *"true", "enter", "y")
        await ui.sees("FINISHED")
        Path("preflight.yml").write_text(CONFIG.replace("beta", "gamma"))
        names = {command.text for command in await ui.app.named_commands()}
        assert names & {"alpha", "beta", "gamma"} == {"alpha", "gamma"}


async def test_a_dialog_that_is_answered_twice_closes_only_itself(museum):
    form = Form("Title", [Field("name", "Name", "")], {}, lambda _: "", submit="Add")
    dialogs = [
        (ChoiceDialog("Title", []), "#answers", "open"),
        (Prompt("Name"), "Input", "submit"),
        (form, "Input", "submit"),
        (Picker("Title", [], ticked=[]), "", "accept"),
        (TextDialog("Title", []), "", "close"),
        (Palette(), "", "escape"),
    ]
    async with open_app(museum) as ui:
        home = ui.app.screen
        for dialog, selector, action in dialogs:
            answers = []
            await ui.app.push_screen(dialog, answers.append)
            await ui.pilot.pause()
            node = dialog.query_one(selector) if selector else dialog
            await node.run_action(action)
            await node.run_action(action)
            await ui.until(lambda dialog=dialog: not dialog.is_attached)
            await ui.pilot.pause()
            assert (ui.app.screen, len(answers)) == (home, 1), dialog
