"""The expensive tests of ``../test_fleet_size.py``."""

from __future__ import annotations

from pathlib import Path

from tests.e2e.ssh.test_fleet_size import pytestmark as pytestmark
from tests.support.command import RunningCommand
from tests.support.fleet import ends, inventory, names, shell, write_project
from tests.support.ssh_fixtures import Servers


def test_50_targets_behind_a_server_that_takes_two_at_a_time_all_succeed(
    servers: Servers, tmp_path: Path
) -> None:
    server = servers.isolated("MaxStartups 2:100:2", "SetEnv XDG_STATE_HOME=")
    args = write_project(tmp_path, inventory(server, names(50)), shell("Hello", "echo hello"))
    with RunningCommand(tmp_path, [*args, "--concurrency", "50"], events=True) as command:
        assert command.finish(within_s=90) == 0, command.stderr()
    assert set(ends(command).values()) == {"ok"}
    message = [str(event["summary"]) for event in command.events if event["type"] == "diagnostic"]
    assert len(message) == 1, message  # once per run, however many targets were dropped
    assert "MaxStartups" in message[0]
    assert message[0].startswith(f"127.0.0.1:{server.port} dropped connections")
