"""The expensive tests of ``../test_cancel.py``."""

from __future__ import annotations

import json
import os
import signal
import sys
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from tests.e2e.cancel.test_cancel import PLAYBOOK, spawned, write_project
from tests.support.command import HOLD_SHUTDOWN, HOLD_TIMEOUTS, PLUGINS, RunningCommand, gone
from tests.support.platforms import needs_linux
from tests.support.waiting import wait_until


def wait_for_target(command: RunningCommand, plugin_pid: int) -> list[int]:
    """Wait for the probe's ``sleep``. Return its pid, then the engine's other descendants."""
    pids: list[int] = []

    def is_sleeping() -> bool:
        with suppress(psutil.NoSuchProcess):
            children = psutil.Process(command.pid).children(recursive=True)
            sleeping = [child.pid for child in children if child.cmdline() == ["sleep", "300"]]
            pids[:] = [*sleeping, *(child.pid for child in children if child.pid != plugin_pid)]
            return bool(sleeping)
        return False

    wait_until(is_sleeping)
    return pids


CRASHES = """\
#!{python}
import os, sys, time
sys.path.insert(0, {plugins!r})
from preflight_sdk import *

if os.path.exists("crashed"):
    open("again", "w").close()
    time.sleep(300)

class Demo:
    name = "demo"
    version = "1"

    def check(self, ctx, args, handle):
        return CheckResult(True)

    def apply(self, ctx, args, handle):
        open("crashed", "w").close()
        os.abort()

serve(Demo)
"""


def test_stubborn_plugin_and_its_command_are_killed_after_the_grace_period(
    tmp_path: Path,
) -> None:
    with RunningCommand(tmp_path, write_project(tmp_path, "stubborn"), events=True) as command:
        plugin = spawned(command)
        pids = wait_for_target(command, plugin)
        command.send(signal.SIGINT)
        wait_until(lambda: gone([plugin, *pids]))
        assert command.finish() == 130
    assert command.wait_for("cancel_finished")["elapsed_ms"] >= 1900
    stopped = command.wait_for("plugin_stopped")
    assert (stopped["how"], stopped["signal"]) == ("killed", "SIGKILL")
    assert command.wait_for("cancel_finished")["outcome"] == "killed"


def test_sigint_reaches_the_process_on_the_target_and_its_child(tmp_path: Path) -> None:
    grace = ("--cancel-grace", "5m")
    with RunningCommand(
        tmp_path, [*write_project(tmp_path, "polite"), *grace], events=True
    ) as command:
        plugin = spawned(command)
        pids = wait_for_target(command, plugin)
        command.send(signal.SIGINT)
        wait_until(lambda: gone(pids))
        assert command.finish() == 130
    steps = [
        "cancel_requested",
        "cancel_sent",
        "plugin_cancel_received",
        "target_op_cancelled",
        "cancel_finished",
    ]
    assert [kind for kind in command.types() if kind in steps] == steps
    assert "cleaned up" in command.lines(), "the plugin's clean-up did not run"
    assert command.types()[-1] == "run_finished"
    assert gone([plugin])


def test_second_sigint_ends_the_grace_period(tmp_path: Path) -> None:
    grace = ("--cancel-grace", "5m")
    with RunningCommand(
        tmp_path, [*write_project(tmp_path, "stubborn"), *grace], events=True
    ) as command:
        plugin = spawned(command)
        pids = wait_for_target(command, plugin)
        command.send(signal.SIGINT)
        command.wait_for("cancel_sent")
        command.send(signal.SIGINT)
        wait_until(lambda: gone([plugin, *pids]))
        assert command.finish() == 130
    assert command.wait_for("cancel_requested", kill=True)["by"] == "signal"


def test_third_sigint_exits_without_leaving_processes(tmp_path: Path) -> None:
    script = "trap '' TERM; echo up $$; while :; do sleep 1; done"
    task = {"name": "Deaf", "shell": {"cmd": "sh", "args": ["-c", script]}}
    # The stubborn plugin keeps the run alive until the second signal.
    params = {"mode": "stubborn", "seconds": 300}
    probe = {"module": "slow_probe", "params": params, "background": True}
    args = write_project(tmp_path, "stubborn")
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [probe, task]}))
    with RunningCommand(
        tmp_path, [*args, "--cancel-grace", "5m"], events=True, prelude=HOLD_SHUTDOWN
    ) as command:
        pid = int(command.wait_for("task_output", task="deaf")["lines"][0]["text"].split()[1])
        wait_for_target(command, spawned(command))
        command.send(signal.SIGINT)
        command.wait_for("cancel_requested")
        command.send(signal.SIGINT)
        command.wait_for("cancel_requested", kill=True)
        command.send(signal.SIGINT)
        assert command.finish() == 130
        wait_until(lambda: gone([pid]))


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_sigterm_and_sighup_cancel_gracefully(tmp_path: Path, number: int) -> None:
    with RunningCommand(tmp_path, write_project(tmp_path, "polite"), events=True) as command:
        plugin = spawned(command)
        pids = wait_for_target(command, plugin)
        command.send(number)
        assert command.finish() == 130
        wait_until(lambda: gone([plugin, *pids]))
    assert command.types()[-1] == "run_finished"


@needs_linux("it finds the target's command in /proc")
def test_plugin_process_is_reused_after_a_cancel(tmp_path: Path) -> None:
    limited = "- name: Probe\n    timeout: 100ms\n    ignore_errors: true"
    playbook = PLAYBOOK.format(mode="polite").replace("- name: Probe", limited)
    (tmp_path / "site.yml").write_text(playbook)
    argv = ["apply", "site.yml", "--plugin-dir", str(PLUGINS), "--plugin-dir-only"]
    with RunningCommand(
        tmp_path, [*argv, "--cancel-grace", "5m"], events=True, prelude=HOLD_TIMEOUTS
    ) as command:
        wait_for_target(command, spawned(command))
        command.release()
        assert command.finish() == 0
    assert command.types().count("plugin_spawned") == 1
    assert command.wait_for("task_finished", task="probe")["reason"] == "timeout"
    assert command.wait_for("task_finished", task="after")["status"] == "changed"
    assert command.wait_for("plugin_stopped")["how"] == "closed"


def test_children_are_outside_the_terminal_process_group(tmp_path: Path) -> None:
    with RunningCommand(tmp_path, write_project(tmp_path, "polite"), events=True) as command:
        plugin = spawned(command)
        pids = wait_for_target(command, plugin)
        groups = {os.getpgid(pid) for pid in [plugin, pids[0]]}
        assert os.getpgid(command.pid) not in groups
        assert len(groups) == 2
        command.send(signal.SIGINT)
        assert command.finish() == 130


def test_task_cancelled_between_retries_is_reported_as_started(
    tmp_path: Path,
) -> None:
    folder = tmp_path / "own"
    folder.mkdir()
    plugin = folder / "preflight-plugin-demo"
    plugin.write_text(CRASHES.format(python=sys.executable, plugins=str(PLUGINS)))
    plugin.chmod(0o755)
    (tmp_path / "site.yml").write_text("tasks: [{name: A, module: demo, retries: 1}]\n")
    with RunningCommand(
        tmp_path, ["apply", "site.yml", "--plugin-dir", str(folder)], events=True
    ) as command:
        wait_until((tmp_path / "again").exists)
        command.send(signal.SIGINT)
        assert command.finish() == 130
    message = str(command.wait_for("task_finished")["message"])
    assert message.startswith("cancelled in"), message
