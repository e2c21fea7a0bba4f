"""Acting on, previewing and jumping to the things of a project."""

from __future__ import annotations

from pathlib import Path

import pytest
from msgspec.structs import replace
from textual.events import Paste

from preflight.events import RolloutChanged
from preflight.records.columns import INVENTORY_ORDER, Columns
from preflight.status.answers import condition_of, configuration_of
from preflight_tui.console.actions.palette import Palette
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.target_table import TargetTable
from preflight_tui.console.interface import Options
from preflight_tui.console.screens.dialogs import ChoiceDialog, Prompt, TextDialog
from preflight_tui.console.screens.form import Field, Form
from preflight_tui.console.screens.picker import Picker
from preflight_tui.views.text.cells import cell_width
from preflight_tui.views.text.parts import text_of
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app

CONFIG = """\
inventory:
  hosts: [{name: alpha, transport: local}, {name: beta, transport: local}]
"""
PLAYBOOK = """\
tasks:
  - name: Greeting
    file: {dest: "%s/{{ target.name }}.txt", content: "hello {{ target.name }}"}
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text(CONFIG)
    Path("site.yml").write_text(PLAYBOOK % tmp_path.as_posix())


@pytest.fixture
def museum():
    app = FixedHome("museum", Options())
    app.home.choices.columns = Columns(order=INVENTORY_ORDER)
    app.started = []
    app.start_run = app.started.append
    return app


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


@pytest.mark.parametrize("length", [9, 24, 40])
def test_at_80_columns_names_are_whole_and_empty_columns_vanish(museum, length):
    targets = [
        replace(
            status, host=replace(status.host, name=status.host.name.rjust(length, "x"), groups=[])
        )
        for status in museum.home.overview.targets
    ]
    table = TargetTable(targets, 75, museum.home.now())
    assert "groups" not in text_of(table.heading())
    for status in targets:
        row = text_of(table.row(status, museum.home.now(), is_marked=False))
        assert status.host.name in row
        assert cell_width(row) <= 75
        assert condition_of(status).word in row
        assert configuration_of(status).word in row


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
