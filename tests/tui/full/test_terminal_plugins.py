"""Plugin discovery when the engine runs as a separate process under a console."""

from __future__ import annotations

import json
import shutil
import sys
from pathlib import Path

import pytest

from tests.tui.terminal import ROOT, tmux

pytestmark = [
    pytest.mark.skipif(shutil.which("tmux") is None, reason="tmux is not installed"),
    pytest.mark.xdist_group("terminal"),
]


def test_a_plugin_beside_the_executable_is_found_with_a_console(tmp_path: Path) -> None:
    installed = tmp_path / "bin"
    installed.mkdir()
    shutil.copy(Path(sys.executable).with_name("preflight-tui"), installed)
    (installed / "preflight-plugin-marker_file").symlink_to(
        ROOT / "plugins" / "preflight-plugin-marker_file"
    )
    work = tmp_path / "work"
    work.mkdir()
    tasks = [{"name": "mark", "module": "marker_file", "params": {"path": f"{work}/mark"}}]
    (work / "site.yml").write_text(json.dumps({"tasks": tasks}), encoding="utf-8")
    with tmux(work) as terminal:
        terminal.start([str(installed / "preflight-tui"), "apply", "site.yml"])
        terminal.sees("FINISHED")
        terminal.keys("q")
        terminal.sees("exit code 0")
    assert (work / "mark").exists()
