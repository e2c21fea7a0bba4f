"""Whole runs over SSH, with one server acting as many targets."""

from __future__ import annotations

from pathlib import Path

from tests.support.command import RunningCommand
from tests.support.fleet import inventory, names, shell, write_project
from tests.support.ssh_fixtures import Servers


def test_insecure_policy_warns_once_for_each_target(servers: Servers, tmp_path: Path) -> None:
    server = servers.get()
    targets = names(3)
    changed: dict[str, dict[str, object]] = {
        name: {"host_key_policy": "insecure"} for name in targets
    }
    args = write_project(
        tmp_path, inventory(server, targets, **changed), shell("Hello", "echo hello")
    )
    with RunningCommand(tmp_path, args, events=True) as command:
        assert command.finish() == 0
    diagnostics = [event for event in command.events if event["type"] == "diagnostic"]
    warned = [event["target"] for event in diagnostics if event.get("code") == "host_not_verified"]
    assert sorted(warned) == sorted(targets)
