"""The expensive tests of ``../test_handshake.py``."""

from __future__ import annotations

import asyncio

import pytest

from preflight.targets.ssh.connection import Channel, ConnectionPool
from preflight.targets.ssh.route import route_to
from tests.e2e.ssh.test_handshake import pytestmark as pytestmark
from tests.e2e.ssh.test_handshake import slow_login as slow_login
from tests.support.ssh_fixtures import Servers, host_of, ssh_target
from tests.support.sshd import accounts_skip_reason
from tests.support.waiting import default_timeout

needs_accounts = pytest.mark.skipif(
    bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-"
)


@needs_accounts
async def test_dropped_connections_are_retried(servers: Servers, monkeypatch) -> None:
    """The server drops every third unauthenticated connection."""
    # The delays are random, so an unlucky target could use up the usual attempts.
    monkeypatch.setattr("preflight.targets.ssh.handshake._DROPPED_TRIES", 10)
    server = servers.isolated("MaxStartups 2:100:2")
    notices: list[str] = []
    async with default_timeout(), asyncio.TaskGroup() as group:

        async def connect() -> str:
            async with ssh_target(server) as target:
                notices.extend(target.notices)
                return (await target.exec("echo in")).text

        tasks = [group.create_task(connect()) for _ in range(20)]
    assert [task.result() for task in tasks] == ["in\n"] * 20
    assert set(notices) == {
        f"127.0.0.1:{server.port} dropped connections before the login, probably because of "
        "MaxStartups: retried with fewer at a time"
    }


async def test_slow_login_outlasts_keepalives(slow_login, monkeypatch):
    monkeypatch.setattr("preflight.targets.ssh.handshake.KEEPALIVE_S", 0.5)
    pool = ConnectionPool(route_to(host_of(slow_login, timeout=60.0)))
    async with default_timeout():
        connection = await pool.main()
        await Channel(print).open(connection, "true")
        assert connection.is_open
        await pool.close()
