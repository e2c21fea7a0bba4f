"""Cancellation from the command line, with real processes and signals."""

from __future__ import annotations

from pathlib import Path

from tests.support.command import PLUGINS, RunningCommand, gone
from tests.support.waiting import wait_until

PLAYBOOK = """\
tasks:
  - name: Probe
    module: slow_probe
    params: {{mode: {mode}, seconds: 300}}
  - name: After
    module: slow_probe
    params: {{mode: polite, seconds: 0}}
"""


def write_project(folder: Path, mode: str) -> list[str]:
    (folder / "site.yml").write_text(PLAYBOOK.format(mode=mode))
    return ["apply", "site.yml", "--plugin-dir", str(PLUGINS), "--plugin-dir-only"]


def spawned(command: RunningCommand) -> int:
    command.wait_for("task_output")
    pid = command.wait_for("plugin_spawned")["pid"]
    assert isinstance(pid, int)
    return pid


def test_sigkill_of_the_engine_leaves_no_plugin_behind(tmp_path: Path) -> None:
    with RunningCommand(tmp_path, write_project(tmp_path, "stubborn"), events=True) as command:
        plugin = spawned(command)
        command.process.kill()
        command.finish()
        wait_until(lambda: gone([plugin]))
    record = next((tmp_path / ".preflight" / "runs").glob("*/events.ndjson"))
    assert record.read_bytes().count(b"\n") >= len(command.events) > 3
