"""The display of a task's params and source location."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest

from preflight.events import TaskSource
from preflight_tui.console import external
from preflight_tui.console.actions.task_source import editor_arguments
from tests.tui.harness import Opener, scene_lines


async def test_multiline_script_param_is_split_into_lines(console: Opener) -> None:
    script = json.dumps(["-c", 'case $1 in\n  a) echo "b";;\nesac\n', "lobby"])
    lines: list[bytes] = []
    for line in scene_lines("running"):
        event = json.loads(line)
        if "params" in event:
            event["params"] = {"cmd": "sh", "args": script}
        lines.append(json.dumps(event, separators=(",", ":")).encode())
    async with console(lines, keys=("p",)) as ui:
        await ui.sees("cmd        sh", "args       - -c", "           - case $1 in")
        await ui.sees('               a) echo "b";;', "             esac", "           - lobby")


@pytest.mark.parametrize(
    ("editor", "args"),
    [
        ("vi", ["+7", "/a b.yml"]),
        ("/usr/bin/emacsclient -t", ["+7", "/a b.yml"]),
        ("code --wait", ["--goto", "/a b.yml:7"]),
        ("hx", ["/a b.yml:7"]),
        ("own-editor", ["/a b.yml"]),
        ("'", ["/a b.yml"]),
    ],
)
def test_editor_arguments_select_the_line(editor: str, args: list[str]) -> None:
    assert editor_arguments(editor, TaskSource(key="a", file="/a b.yml", line=7)) == args


def test_windows_editor_path_keeps_its_backslashes(monkeypatch) -> None:
    monkeypatch.setattr(external, "sys", SimpleNamespace(platform="win32"))
    assert external.split_command(r'C:\bin\vi "\\pc\a b"') == [r"C:\bin\vi", r"\\pc\a b"]
