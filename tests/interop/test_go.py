"""Run Preflight 1.0.0 and this tool with each other's plugins.

Build two programs from its public repository. Set ``PREFLIGHT_GO_HOST`` to its ``preflight``
command and ``PREFLIGHT_GO_PLUGIN`` to its test plugin ``testhandle``, which uses the handle, prints
or waits for a cancel, depending on ``scenario``.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest

from tests.support.command import PLUGINS, Fields, RunningCommand, environment
from tests.support.waiting import TIMEOUT_S, wait_until


def program_from_env(variable: str) -> Path:
    """Return the program in an environment variable, or skip the test."""
    program = os.environ.get(variable, "")
    if not program:
        pytest.skip(f"{variable} names no program that was built with the public Go SDK")
    return Path(program).resolve(strict=True)


def write_playbook(folder: Path, *tasks: Fields) -> None:
    """Write a playbook with numbered tasks."""
    lines = [{"name": f"T{number}", **task} for number, task in enumerate(tasks)]
    (folder / "site.yml").write_text(json.dumps({"name": "site", "tasks": lines}))


def run_our_host(folder: Path, command: str, *scenarios: Fields) -> RunningCommand:
    """Run the Go plugin on this host, with one task per scenario."""
    plugin = program_from_env("PREFLIGHT_GO_PLUGIN")
    (folder / "plugins").mkdir()
    (folder / "plugins" / plugin.name).symlink_to(plugin)
    module = plugin.name.removeprefix("preflight-plugin-")
    write_playbook(folder, *({"module": module, "params": params} for params in scenarios))
    return RunningCommand(folder, [command, "site.yml"], events=True)


def run_go_host(folder: Path, command: str, *argv: str) -> list[Fields]:
    """Run the Go host and return its events. It exits with 1 whenever it stops a plugin."""
    host = program_from_env("PREFLIGHT_GO_HOST")
    (folder / "plugins").mkdir(exist_ok=True)
    for plugin in PLUGINS.glob("preflight-plugin-*"):
        link = folder / "plugins" / plugin.name
        link.unlink(missing_ok=True)
        link.symlink_to(plugin)
    completed = subprocess.run(
        [host, command, "site.yml", "--output", "json", *argv],
        cwd=folder,
        env=environment(folder),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        timeout=TIMEOUT_S,
        check=False,
    )
    return [json.loads(line) for line in completed.stdout.splitlines()]


def task_outcomes(events: list[Fields]) -> list[object]:
    """Return the Go host's task outcomes in order."""
    before = ("task_started", "task_output")
    types = [event["type"] for event in events]
    return [type for type in types if str(type).startswith("task_") and type not in before]


def printed(events: list[Fields]) -> str:
    return json.dumps([event["lines"] for event in events if event["type"] == "task_output"])


def test_go_plugin_checks_applies_and_streams_here(tmp_path: Path) -> None:
    put = tmp_path / "put"
    uses_handle: Fields = {"scenario": "ops", "put_path": str(put)}
    with run_our_host(tmp_path, "apply", uses_handle, {"scenario": "streaming"}) as run:
        assert run.finish() == 0
    assert put.read_bytes() == b"plugin-put-bytes"
    finished = [event["status"] for event in run.events if event["type"] == "task_finished"]
    assert finished == ["changed", "changed"]
    assert run.lines() == ["stream-1", "stream-2"]
    assert run.types().count("plugin_spawned") == 1


def test_cancel_reaches_a_go_plugin(tmp_path: Path) -> None:
    start, mark = tmp_path / "start", tmp_path / "mark"
    waits: Fields = {"scenario": "cancel", "start_path": str(start), "marker_path": str(mark)}
    with run_our_host(tmp_path, "apply", waits) as run:
        wait_until(start.exists)
        run.send(signal.SIGINT)
        assert run.finish() == 130
    assert mark.read_text() == "context canceled"
    assert run.wait_for("cancel_finished")["outcome"] == "answered"


def test_our_plugins_check_apply_and_stream_under_the_go_host(tmp_path: Path) -> None:
    source, copy, marker = tmp_path / "source", tmp_path / "copy", tmp_path / "marker"
    source.mkdir()
    (source / "slide.txt").write_text("one")
    write_playbook(
        tmp_path,
        {"module": "marker_file", "params": {"path": str(marker), "content": "from go"}},
        {"module": "signage_sync", "params": {"source": str(source), "dest": str(copy)}},
        {"module": "slow_probe", "params": {"seconds": 0}},
    )
    assert len(task_outcomes(run_go_host(tmp_path, "check"))) == 3
    assert not marker.exists()
    events = run_go_host(tmp_path, "apply")
    assert task_outcomes(events) == ["task_changed"] * 3
    assert marker.read_text() == "from go"
    assert (copy / "slide.txt").read_text() == "one"
    assert "probe starts: 0 s, polite" in printed(events)
    events = run_go_host(tmp_path, "apply")
    assert "task_changed" not in task_outcomes(events)[:2]
