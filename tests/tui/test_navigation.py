"""Moving between the project and its runs, and the habits that all screens share."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from preflight.secrets.prompts import question_for
from preflight_tui.console import app as app_module
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.interface import Options
from preflight_tui.demo.scene import Scene
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app, scene_lines


def write_run(name: str, scene: str) -> Path:
    folder = Path.cwd() / ".preflight" / "runs" / name
    folder.mkdir(parents=True)
    (folder / "events.ndjson").write_bytes(b"\n".join(scene_lines(scene)) + b"\n")
    return folder


@pytest.fixture(autouse=True)
def _in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


async def test_escape_passes_over_a_run_that_was_removed():
    failed, green = write_run("failed", "failures"), write_run("green", "green")
    async with open_app(FixedHome("museum", Options())) as ui:
        for folder in (failed, green):
            ui.app.show_run(folder)
            await ui.press()
            await ui.sees("FINISHED")
        shutil.rmtree(failed)
        await ui.press("escape")
        assert ui.app.at_home


@pytest.mark.parametrize(
    ("argv", "returns_to_the_run"),
    [(["apply", "command.yml"], True), (["retry"], False), (["apply", "--reviewed", "x"], False)],
)
async def test_a_run_that_continues_another_takes_its_place(argv, returns_to_the_run):
    failed, green = write_run("failed", "failures"), write_run("green", "green")

    async def run_child(_argv):
        return green

    async with open_app(FixedHome("museum", Options())) as ui:
        ui.app.show_run(failed)
        await ui.sees("FINISHED")
        ui.app.jobs.run_child = run_child
        ConsoleApp.start_run(ui.app, argv)
        await ui.until(lambda: ui.app.options.run_id == "green" and not ui.app.jobs.activities)
        await ui.press("escape")
        assert ui.app.at_home != returns_to_the_run
        assert ui.app.options.run_id == ("failed" if returns_to_the_run else "green")


@pytest.mark.parametrize(
    ("scene", "key", "tabs"),
    [
        ("no-plugins", "1", "1 Run   2 Output   6 Summary   < > switch"),
        ("no-plugins", "3", "2 Output   3 Plugins   6 Summary"),
        ("running", "1", "1 Run   2 Output   3 Plugins ✓3   4 Capabilities   5 Wire   6 Summary"),
        ("running", "8", "1 Run  8 All machines  3 Plugins"),
        ("plugins", "1", "Plugins ✗"),
    ],
)
async def test_tabs_are_those_with_content_and_the_current_one(console, scene, key, tabs):
    async with console(scene_lines(scene), size=(80, 24), keys=(key,)) as ui:
        line = ui.text.splitlines()[2]
        assert tabs in line
        assert ("4 Cap" in line) == (scene != "no-plugins")


async def test_live_runs_are_listed_on_exit(monkeypatch):
    monkeypatch.setattr(app_module, "is_listening", lambda folder: folder.name == "long")
    async with open_app(FixedHome("museum", Options())) as ui:
        for name, scene in (("long", "running"), ("short", "green")):
            ui.app.show_run(write_run(name, scene))
            await ui.until(lambda: ui.app.over)
        await ui.press("H", "q")
    assert ui.app.closing_lines() == ["the run continues: preflight-tui attach long"]


@pytest.mark.parametrize("reason", ["sudo-auth-failed", "module_error"])
async def test_only_a_refused_password_is_asked_for_again(console, reason):
    scene, known = Scene(), []
    scene.start(["web"], [("install", "shell")])
    scene.end("web", 0, "failed", reason=reason)
    async with console(scene.lines, options=Options(record="run/events.ndjson")) as ui:
        jobs = ui.app.jobs
        jobs.answers = {question_for("pw"): "mistyped", "Passphrase: ": "right"}

        async def run_child(_argv):
            known.extend(jobs.answers.values())
            return ChildExit(130, "")

        jobs.run_child = run_child
        ConsoleApp.start_run(ui.app, ["retry"])
        await ui.until(lambda: known)
        assert known == (["right"] if reason == "sudo-auth-failed" else ["mistyped", "right"])
        await ui.press("H")
        assert jobs.answers == {}


async def test_tabs_and_keys_are_clickable(console):
    async with console(scene_lines("review"), size=(80, 24), user_keys={"help": "f2"}) as ui:
        await ui.sees("1 Run   2 Output   6 Summary   V Review")
        await ui.click("Review")
        await ui.sees("What would change")
        await ui.click("Summary")
        assert ui.app.screen.TAB == "summary"
        await ui.click("help")
        await ui.sees("Keyboard shortcuts")
        await ui.click_at(0, 0)
        assert ui.app.screen.TAB == "summary"


@pytest.mark.parametrize(("key", "cancelled"), [("c", "web-002/t05"), ("C", "")])
async def test_y_confirms_the_narrowest_answer(console, key, cancelled):
    async with console(scene_lines("running"), keys=(key,)) as ui:
        await ui.sees(f"{key} or y  Cancel")
        await ui.press("y")
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [(cancelled, False)]


async def test_the_footer_says_how_many_machines_a_check_takes():
    async with open_app(FixedHome("museum", Options())) as ui:
        await ui.sees("c check one", "v screens  m menu  ␣ mark  ? help  q quit")
        await ui.pilot.resize_terminal(100, 24)
        await ui.sees("a mark all")
        await ui.press("a")
        await ui.sees("c check 17")


async def test_the_arrows_move_on_after_a_target_is_cancelled(console):
    async with console(scene_lines("running"), keys=("c", "t", "down")) as ui:
        await ui.until(lambda: ui.feed.cancels == [("web-002", False)])
        assert ui.app.selection.selected == "web-003"
