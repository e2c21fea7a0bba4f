"""Moving between the project and its runs, and the habits that all screens share."""

from __future__ import annotations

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
