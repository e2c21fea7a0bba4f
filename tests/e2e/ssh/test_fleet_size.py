"""Large fleets with a mix of failures."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.command import RunningCommand
from tests.support.fleet import ends, inventory, names, shell, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.sshd import accounts_skip_reason

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


def test_only_selected_targets_are_contacted(servers: Servers, tmp_path: Path) -> None:
    server = servers.get("ClientAliveInterval 95")
    bad: dict[str, object] = {"private_key": "/no/such/key", "timeout": "1s"}
    fields = {name: bad for name in names(1000) if name != "web-500"}
    config = inventory(server, names(1000), **fields)
    args = write_project(tmp_path, config, shell("Hello", "echo hello"))
    with RunningCommand(tmp_path, [*args, "-t", "web-500"], events=True) as command:
        assert command.finish() == 0
    assert command.wait_for("run_started")["targets"] == ["web-500"]
    assert ends(command) == {"web-500": "ok"}
    assert {event["target"] for event in command.events if "target" in event} == {"web-500"}
    log = (server.folder / "sshd.log").read_bytes()
    # the readiness check
    assert log.count(b"Connection from") == log.count(b"Accepted publickey") + 1
