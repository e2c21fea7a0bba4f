"""The expensive tests of ``../test_fix.py``."""

from __future__ import annotations

import asyncio
import re
from pathlib import Path

import pytest

from preflight_tui.console.app import ConsoleApp
from tests.support.command import preflight
from tests.tui.harness import open_app
from tests.tui.test_fix import PLAYBOOK, edit_another_file, start, succeeds
from tests.tui.test_fix import editor as editor

FIXED = PLAYBOOK.replace("exit 3", "exit 0")


async def approve(ui):
    await ui.sees("What would change", "CHECK    FINISHED")
    await ui.press("a", "A", "y")


async def test_a_failed_task_is_edited_until_it_is_right_and_the_run_goes_on(editor):
    broken, misspelt = (
        PLAYBOOK.replace("    shell:\n", "   shell:\n"),
        FIXED.replace("script: |", "scrpt: |"),
    )
    editor.texts = [PLAYBOOK, broken, misspelt, FIXED]
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        await start(ui, "apply")
        await ui.sees("E edit", "error  the script ended with exit code 3", "           exit 3")
        row_and_details, output = ui.text.replace('"no display"', "").split("╭─ Output")
        assert row_and_details.count("no display") == 2
        assert output.count("exit code 3") == output.count("no display") == 1
        await ui.press("E")
        await ui.sees("Nothing was changed")
        await ui.press("enter")
        await ui.sees("The file has an error", "site.yml:5", "invalid YAML")
        await ui.press("enter")
        await ui.sees("-        exit 3", "+        exit 0", "Retry what is unfinished: 2 tasks")
        await ui.press("enter")
        await ui.sees("The run did not start", "scrpt")
        await ui.press("enter")
        await ui.sees("Continue with this edit?")
        await ui.press("enter")
        await succeeds(ui)
    assert editor.opened == ["site.yml:4", "site.yml:4", "site.yml:5", "site.yml:6"]
    assert Path("first.txt").read_text() == "once\n"


async def test_a_retry_of_a_reviewed_run_reviews_what_is_left(editor):
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply", "--review")
        await approve(ui)
        await ui.sees("FINISHED WITH FAILURES", "E edit")
        Path("site.yml").write_text(FIXED)
        await ui.press("R", "y")
        await ui.sees("What would change", "Player", "Restart")
        assert "First" not in ui.text
        assert not Path("handler.txt").exists()
        await approve(ui)
        await succeeds(ui)
    assert Path("first.txt").read_text() == "once\n"
    assert Path("handler.txt").read_text() == "restarted\n"


@pytest.mark.parametrize("is_reviewed", [False, True])
async def test_an_edit_of_a_finished_task_runs_it_again_on_the_unfinished_machines(
    editor, is_reviewed
):
    hosts = "[{name: alpha, transport: local}, {name: beta, transport: local}]"
    Path("preflight.yml").write_text(f"inventory: {{hosts: {hosts}}}")
    text = """\
vars: {word: wrong}
tasks:
  - {name: Write, file: {dest: "{{ target.name }}.txt", content: "{{ vars.word }}"}}
  - name: Read
    shell: {script: "grep right {{ target.name }}.txt || [ {{ target.name }} = beta ]"}
"""
    Path("site.yml").write_text(text)
    editor.texts = [text.replace("wrong", "right")]
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply", *(["--review"] if is_reviewed else []))
        if is_reviewed:
            await approve(ui)
        await ui.sees("FINISHED WITH FAILURES", "E edit")
        await ui.press("E")
        await ui.sees("again: the whole playbook, on alpha", "the whole playbook, on 2 machines")
        await ui.press("enter")
        if is_reviewed:
            await approve(ui)
        await succeeds(ui)
    assert (Path("alpha.txt").read_text(), Path("beta.txt").read_text()) == ("right", "wrong")


async def test_a_refused_retry_leaves_the_machine_failed_and_leads_to_the_whole_playbook(editor):
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply")
        await ui.press("R")
        await ui.sees("Retry all unfinished")
        Path("site.yml").write_text(FIXED.replace("echo once", "echo again"))
        await ui.press("y")
        await ui.until(lambda: ui.app.over and ui.app.store.grid.rows[0].status == "refused")
        status = await asyncio.to_thread(preflight, Path.cwd(), "status")
        assert re.search(r"alpha +online +failed .* Player: no display", status.out)
        await ui.press("r")
        await ui.sees("Apply again")
        await ui.press("y")
        await succeeds(ui)
    assert Path("first.txt").read_text() == "once\nagain\n"


async def test_a_halted_rollout_goes_on_by_the_same_apply(editor):
    hosts = "[{name: alpha, transport: local}, {name: beta, transport: local}]"
    Path("preflight.yml").write_text(f"inventory: {{hosts: {hosts}}}")
    editor.texts = [FIXED]
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply", "--waves=1,rest")
        await ui.press("E")
        await ui.sees("Continue with this edit?", "Apply again", "Edit again")
        assert "Retry" not in ui.text
        await ui.press("enter")
        await succeeds(ui)
        assert ui.app.store.waves.plan is not None


@pytest.mark.usefixtures("editor")
async def test_the_diff_of_a_variables_file_shows_no_password(monkeypatch):
    config = Path("preflight.yml").read_text() + "\nvars: {cms_password: hunter2-long}\n"
    edit_another_file(monkeypatch, "preflight.yml", config)
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply")
        await ui.sees("E edit")
        await ui.press("E")
        await ui.sees("Continue with this edit?", "preflight.yml  changed", "lines not shown")
        assert "hunter2" not in ui.text


async def test_a_step_of_a_built_in_action_opens_where_the_action_is_used(editor):
    inputs = "{repo: /nonexistent/site.git, dest: copy}"
    text = f"name: Site\ntasks:\n  - {{uses: preflight/linux-git-sync, with: {inputs}}}\n"
    Path("site.yml").write_text(text)
    editor.texts = [text]
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply")
        await ui.press("E")
    assert editor.opened == ["site.yml:3"]


@pytest.mark.parametrize("key", ["R", "r"])
async def test_after_a_source_file_was_fixed_no_retry_starts_only_to_be_refused(editor, key):
    Path("word.txt").write_text("wrong")
    Path("site.yml").write_text(
        "tasks:\n"
        "  - {name: Copy, file: {src: word.txt, dest: copy.txt}}\n"
        "  - {name: Read, shell: {script: grep right copy.txt}}\n"
    )
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply")
        Path("word.txt").write_text("right")
        await ui.press(key)
        await ui.sees("Apply again: the whole playbook, on alpha")
        await ui.press("y")
        await succeeds(ui)
    assert len(list(Path(".preflight/runs").glob("*/events.ndjson"))) == 2
