"""The expensive tests of ``../test_script.py``."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from preflight.events import RunStarted, TargetStarted, encode
from preflight.modules import BUILTINS
from preflight.project.playbook.loader import read_playbook
from preflight.request import Request
from preflight.templating.scope import Scope
from preflight.templating.template import render
from preflight_tui.console.actions.script import playbook
from preflight_tui.views.tasks.grid import Row
from tests.support.wsman.server import PASSWORD, USER, wsman
from tests.tui.harness import Opener, scene_lines
from tests.tui.test_script import POSIX, WINDOWS, create_run

SPECIAL_CHARACTERS = """echo '{{ target.name }}' "{% x %}" $((1 + 1)) é 😀 \\ # - [a: b]"""


async def test_windows_target_runs_the_script_in_powershell(
    console: Opener, tmp_path: Path
) -> None:
    (tmp_path / "site.yml").write_text("tasks: []\n")
    options = create_run(tmp_path, Request(playbook=tmp_path / "site.yml"))
    run = RunStarted(
        mode="apply", playbook="site", path="site.yml", targets=["till", "desk"], version="1"
    )
    till = TargetStarted(target="till", transport="winrm", address="127.0.0.1", tasks=[])
    desk = TargetStarted(target="desk", transport="local", address="", tasks=[])
    lines = [encode(event).rstrip(b"\n") for event in (run, till, desk)]
    async with console(lines, options=options) as ui:
        await ui.press("a", "exclamation_mark", *"exit 3", "enter")
        await ui.sees("PowerShell on till", "sh on desk", "Run it on all 2")
        await ui.press("escape", "escape", "space", "exclamation_mark")
        await ui.press(*"Write-Output 'it''s {{ x }}'", "enter")
        await ui.sees("PowerShell on till")
        await ui.press("r")
        await ui.until(lambda: ui.app.next_command)
    with wsman(tmp_path / "machine") as server:
        host = {"name": "till", "transport": "winrm", "address": "127.0.0.1", "port": server.port}
        inventory = {"hosts": [{**host, "username": USER, "password": PASSWORD}]}
        (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": inventory}))
        line = [
            sys.executable,
            "-m",
            "preflight_tui",
            "--no-ui",
            *(ui.app.next_command or []),
            "-v",
        ]
        result = subprocess.run(line, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert result.returncode == 0, result.stderr
    assert "it's {{ x }}\n" in result.stdout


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
