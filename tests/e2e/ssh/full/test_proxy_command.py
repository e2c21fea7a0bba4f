"""The expensive tests of ``../test_proxy_command.py``."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from preflight.system.process_groups import group_members
from tests.e2e.ssh.test_proxy_command import config, groups, proxied_target
from tests.e2e.ssh.test_proxy_command import home as home
from tests.e2e.ssh.test_proxy_command import pytestmark as pytestmark
from tests.support.openssh import run_ssh, ssh_skip_reason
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


@pytest.mark.skipif(bool(ssh_skip_reason()), reason=ssh_skip_reason() or "-")
async def test_arguments_match_those_from_ssh(servers: Servers, home: Path) -> None:
    config(
        home,
        f"'bash' {home}/relay %h %p %r %n %k %%h \"$0 #\" 'a  b' ${{PWD:+set}} # as it is",
        servers.get(),
    )
    result = run_ssh(home, "-o", "BatchMode=yes", "there", "echo in")
    assert result.stdout == "in\n", result.stderr
    async with proxied_target() as target:
        assert (await target.exec("echo in")).text == "in\n"
    theirs, ours = (home / "arguments").read_text(encoding="utf-8").splitlines()
    assert ours == theirs


async def test_disconnect_kills_the_command(servers: Servers, home: Path) -> None:
    config(home, f"bash {home}/relay %h %p", servers.get())
    async with proxied_target() as target:
        assert (await target.exec("echo in")).text == "in\n"
        (group,) = groups(home)
        assert len(group_members(group)) == 3
    assert not group_members(group)
    with pytest.raises(ProcessLookupError):  # nor a zombie
        os.kill(group, 0)


async def test_dead_command_is_restarted(servers: Servers, home: Path) -> None:
    config(home, f"bash {home}/relay %h %p", servers.get())
    async with proxied_target() as target:
        os.killpg(groups(home)[0], 9)
        await eventually(lambda: not target._connections.is_open)
        assert (await target.exec("echo in")).text == "in\n"
        assert len(groups(home)) == 2
