"""The expensive tests of ``../test_proxy_command.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.system.process_groups import group_members
from tests.e2e.ssh.test_proxy_command import config, groups, proxied_target
from tests.e2e.ssh.test_proxy_command import home as home
from tests.e2e.ssh.test_proxy_command import pytestmark as pytestmark
from tests.support.ssh_fixtures import Servers
from tests.support.waiting import eventually


async def test_commands_ignoring_sigterm_are_killed(
    servers: Servers, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("preflight.targets.ssh.target._CLOSE_S", 0.5)
    config(
        home,
        f"sh -c 'trap \"\" TERM; sleep 60 & exec bash {home}/relay %h %p'",
        servers.get("MaxSessions 1"),
    )
    async with proxied_target() as target:
        assert (await target.exec("echo in")).text == "in\n"
    await eventually(lambda: [group_members(relay) for relay in groups(home)] == [[], []])
