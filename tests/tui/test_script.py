"""Ad hoc scripts on marked targets."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from preflight.events import TargetInfo
from preflight.modules import BUILTINS
from preflight.project.playbook.loader import read_playbook
from preflight.request import Request, save_request
from preflight.templating.scope import Scope
from preflight.templating.template import render
from preflight_tui.console.actions.script import playbook
from preflight_tui.console.interface import Options
from preflight_tui.views.tasks.grid import Row
from tests.tui.harness import Opener, scene_lines

SPECIAL_CHARACTERS = """echo '{{ target.name }}' "{% x %}" $((1 + 1)) é 😀 \\ # - [a: b]"""
POSIX = TargetInfo(family="linux", runtime_kind="posix-shell")
WINDOWS = TargetInfo(family="windows", runtime_kind="windows-powershell")


def create_run(project: Path, request: Request) -> Options:
    folder = project / ".preflight" / "runs" / "7f3a"
    folder.mkdir(parents=True)
    save_request(request, folder)
    return Options(run_id="7f3a", record=str(folder / "events.ndjson"))


async def test_script_runs_only_on_the_marked_targets(console: Opener, tmp_path: Path) -> None:
    hosts = "".join(f"    - {{name: {name}, transport: local}}\n" for name in ("web-002", "db-01"))
    (tmp_path / "preflight.yml").write_text(f"inventory:\n  hosts:\n{hosts}")
    (tmp_path / "site.yml").write_text("tasks: []\n")
    request = Request(playbook=tmp_path / "site.yml", overrides=["a=b"], secret_vars={"k": "@k"})
    options = create_run(tmp_path, request)
    async with console(scene_lines("running"), options=options) as ui:
        await ui.press("F", *"db-01", "enter", "space", "escape", "exclamation_mark")
        await ui.sees("run on db-01:")
        await ui.press(*"echo {{ x }}", "enter")
        await ui.sees("echo {{ x }}", "on db-01", "This run continues", "Run it")
        await ui.press("escape", "exclamation_mark", *"echo {{ x }}", "enter")
        assert ui.app.next_command is None
        await ui.press("r")
        await ui.until(lambda: ui.app.next_command)
    command = ui.app.next_command or []
    assert command[2:] == ["--target=host:db-01", "--var=a=b", f"--secret-var=k=@{Path.cwd()}/k"]
    (tmp_path / "k").write_text("secret")
    line = [sys.executable, "-m", "preflight_tui", "--no-ui", *command[:-1], "-v"]
    result = subprocess.run(line, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert result.returncode == 0, result.stderr
    assert "{{ x }}" in result.stdout
    assert "web-002" not in result.stdout
    # Every run creates the digest key, but a script saves no state for its targets.
    assert [path.name for path in (tmp_path / ".preflight" / "state").iterdir()] == ["key"]


async def test_script_can_run_as_root(console: Opener, tmp_path: Path) -> None:
    (tmp_path / "site.yml").write_text("tasks: []\n")
    options = create_run(tmp_path, Request(playbook=tmp_path / "site.yml"))
    async with console(scene_lines("running"), options=options) as ui:
        await ui.press("exclamation_mark", "w", "enter", "R")
        await ui.until(lambda: ui.app.next_command)
    assert "become:\n    enabled: true" in Path(ui.app.next_command[1]).read_text()


@pytest.mark.parametrize(
    ("rows", "modules"),
    [
        ([Row("a", "a", info=POSIX)], {"shell": None}),
        ([Row("a", "a", info=WINDOWS), Row("b", "b", transport="winrm")], {"powershell": None}),
        (
            [Row("a", "a", info=WINDOWS), Row("b", "b", transport="local")],
            {
                "shell": "not (facts.os.family == 'windows')",
                "powershell": "facts.os.family == 'windows'",
            },
        ),
        (
            [Row("a", "a", transport="ssh")],
            {
                "shell": "not (facts.os.family == 'windows')",
                "powershell": "facts.os.family == 'windows'",
            },
        ),
    ],
)
def test_script_is_passed_verbatim(
    rows: list[Row], modules: dict[str, str | None], tmp_path: Path
) -> None:
    path = tmp_path / "command.yml"
    path.write_text(playbook(SPECIAL_CHARACTERS, rows), encoding="utf-8")
    read, problems = read_playbook(path, builtins=BUILTINS, find_action=lambda *_: None)
    assert not problems
    assert read.name == "! echo '… (script)"  # masking would miss a secret with escaped braces
    assert {task.module: task.when for task in read.tasks} == modules
    for task in read.tasks:
        params = render(task.params, Scope())
        assert isinstance(params, dict)
        prefix = "set +e; " if task.module == "shell" else ""
        assert params["script"] == prefix + SPECIAL_CHARACTERS


async def test_scenes_and_bundles_refuse_scripts(console: Opener, tmp_path: Path) -> None:
    async with console(scene_lines("running"), keys=("exclamation_mark",)) as ui:
        await ui.sees("A recorded scenario has no machines")
    (tmp_path / "x.zip").touch()
    options = create_run(tmp_path, Request(playbook=tmp_path / "x.zip", bundle=True))
    async with console(scene_lines("running"), options=options, keys=("exclamation_mark",)) as ui:
        await ui.sees("A bundle can run only its own playbook")
