"""The expensive tests of ``../test_signals.py``."""

from __future__ import annotations

import json
import os
import signal
import socket
from pathlib import Path

import pytest

from tests.e2e.cancel.test_signals import start
from tests.support.command import HOLD_SHUTDOWN, HOLD_TIMEOUTS, PLUGINS, RunningCommand, is_running
from tests.support.waiting import wait_until

# Each shell writes its pid, so that the test can prove that it is gone.
WAITING = """\
tasks:
  - name: wait
    shell:
      cmd: sh
      args: [-c, "sleep 300 & echo $$ $! >pids.new; mv pids.new pids; echo ready; wait"]
      working_dir: {folder}
  - name: after
    shell: {{cmd: "true"}}
"""
STUBBORN = """\
tasks:
  - name: stay
    shell:
      cmd: sh
      args:
        - -c
        - |
          trap '' TERM INT HUP
          echo $$ >pids.new; mv pids.new pids; echo ready
          while :; do sleep 0.1; done
      working_dir: {folder}
"""


def pids(folder: Path) -> list[int]:
    return [int(word) for word in (folder / "pids").read_text(encoding="utf-8").split()]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT])
def test_first_signal_cancels_and_completes_the_record(
    tmp_path: Path, number: signal.Signals
) -> None:
    with start(tmp_path, WAITING) as run:
        run.until("ready")
        run.send(number)
        outcome = run.end()
    assert outcome.code == 130
    assert not any(is_running(pid) for pid in pids(tmp_path))
    assert "cancel requested by signal for the run" in outcome.out
    assert "wait CANCELLED" in outcome.out
    assert "after CANCELLED" in outcome.out
    assert outcome.out.splitlines()[-1].endswith("tasks 2 cancelled; exit 130")
    record = (tmp_path / ".preflight" / "runs" / "r" / "events.ndjson").read_text(encoding="utf-8")
    last = json.loads(record.splitlines()[-1])
    assert (last["type"], last["exit_code"]) == ("run_finished", 130)


def test_local_commands_end_when_the_engine_is_killed(tmp_path: Path) -> None:
    with start(tmp_path, WAITING) as run:
        run.until("ready")
        run.send(signal.SIGKILL)
        run.end()
    wait_until(lambda: not any(is_running(pid) for pid in pids(tmp_path)))


def test_run_under_nohup_ignores_sighup(tmp_path: Path) -> None:
    playbook = (
        "tasks:\n"
        "  - shell: {{cmd: sh, args: [-c, 'echo ready; while [ ! -e go ]; do sleep 0.05; done'], "
        "working_dir: {folder}}}\n"
    )
    (tmp_path / "x.yml").write_text(playbook.format(folder=tmp_path), encoding="utf-8")
    with RunningCommand(tmp_path, ["apply", "x.yml", "-v"], before=["nohup"]) as run:
        run.until("ready")
        run.send(signal.SIGHUP)
        (tmp_path / "go").touch()
        outcome = run.end()
    assert outcome.code == 0
    assert "cancel" not in outcome.out


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT])
def test_interrupted_plugin_list_leaves_no_process(tmp_path: Path, number: signal.Signals) -> None:
    folder = tmp_path / "plugins"
    folder.mkdir()
    os.mkfifo(tmp_path / "pid")
    plugin = folder / "preflight-plugin-stuck"
    plugin.write_text(
        f"#!/bin/sh\ntrap '' TERM INT HUP\necho $$ >{tmp_path}/pid\nwhile :; do sleep 0.1; done\n",
        encoding="utf-8",
    )
    plugin.chmod(0o755)
    argv = ["plugin", "list", "--plugin-dir", str(folder), "--plugin-dir-only"]
    with RunningCommand(tmp_path, argv) as run:
        pid = int((tmp_path / "pid").read_text(encoding="utf-8"))
        run.send(number)
        outcome = run.end()
    assert outcome.code == 130
    assert outcome.err == ""
    assert not is_running(pid)


def test_third_signal_exits_without_leaving_processes(tmp_path: Path) -> None:
    # The stubborn plugin keeps the run alive until the second signal.
    probe = "  - {{module: slow_probe, params: {{mode: stubborn, seconds: 300}}}}\n"
    playbook = f"{STUBBORN}    background: true\n{probe}"
    flags = "--plugin-dir", str(PLUGINS), "--cancel-grace", "5m"
    with start(tmp_path, playbook, *flags, prelude=HOLD_SHUTDOWN) as run:
        run.until("probing: 1 s")
        wait_until((tmp_path / "pids").exists)
        run.send(signal.SIGINT)
        run.until("cancel requested")
        run.send(signal.SIGINT)
        run.until("kill requested")
        run.send(signal.SIGINT)
        outcome = run.end()
    assert outcome.code == 130
    wait_until(lambda: not any(is_running(pid) for pid in pids(tmp_path)))


def test_stubborn_command_is_killed_after_the_grace_period(tmp_path: Path) -> None:
    with start(tmp_path, STUBBORN) as run:
        run.until("ready")
        run.send(signal.SIGINT)
        outcome = run.end()
    assert outcome.code == 130
    assert "by SIGKILL" in outcome.out
    assert not any(is_running(pid) for pid in pids(tmp_path))


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_during_shutdown_keeps_the_exit_code(tmp_path: Path, number: signal.Signals) -> None:
    """A console that does not read prolongs the shutdown."""
    wait = "echo ready; while [ ! -e go ]; do sleep 0.05; done; seq 1 400000"
    task = {"shell": {"cmd": "sh", "args": ["-c", wait], "working_dir": str(tmp_path)}}
    (tmp_path / "x.yml").write_text(json.dumps({"tasks": [task]}), encoding="utf-8")
    socket_path = tmp_path / ".preflight" / "runs" / "r" / "engine.sock"
    args = ["apply", "x.yml", "--run-id", "r", "--output", "json"]
    long_drain = "from preflight.run.link import server; server._DRAIN_TIMEOUT_S = 300"
    with (
        RunningCommand(tmp_path, args, prelude=long_drain) as run,
        socket.socket(socket.AF_UNIX) as console,
    ):
        run.until("ready")
        console.connect(os.path.realpath(socket_path))
        console.sendall(b'{"do":"follow"}\n')
        (tmp_path / "go").touch()
        run.until("run_finished")
        run.send(number)
        console.close()
        assert run.end().code == 0
    assert not socket_path.exists()


def test_run_timeout_cancels_the_remaining_tasks(tmp_path: Path) -> None:
    (tmp_path / "x.yml").write_text(WAITING.format(folder=tmp_path), encoding="utf-8")
    with RunningCommand(
        tmp_path, ["apply", "x.yml", "--timeout", "100ms"], events=True, prelude=HOLD_TIMEOUTS
    ) as command:
        command.wait_for("task_output")
        command.release()
        assert command.finish() == 1
    for task in ("wait", "after"):
        assert "deadline passed" in command.wait_for("task_finished", task=task)["message"]
    assert not any(is_running(pid) for pid in pids(tmp_path))
