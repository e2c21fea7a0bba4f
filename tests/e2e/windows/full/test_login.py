"""The expensive tests of ``../test_login.py``."""

import asyncio
import socket

from tests.e2e.windows.test_login import assert_logs_in, login_error
from tests.e2e.windows.test_login import server as server
from tests.support.wsman.server import wsman


async def test_silent_host_times_out_without_blocking_others(server, monkeypatch):
    monkeypatch.setattr("preflight.targets.winrm.config.POLL_S", 1)
    monkeypatch.setattr("preflight.targets.winrm.client.READ_MARGIN_S", 1)
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        silent.listen()
        silent.setblocking(False)
        waiting = asyncio.ensure_future(
            login_error(server, port=silent.getsockname()[1], timeout=1)
        )
        connection, _address = await asyncio.get_running_loop().sock_accept(silent)
        monkeypatch.undo()
        await assert_logs_in(server)
        assert "accepted the connection but did not respond" in await waiting
        connection.close()


async def test_concurrent_logins(tmp_path):
    with wsman(tmp_path, fake_agent=True) as server:
        async with asyncio.TaskGroup() as group:
            for _number in range(10):
                group.create_task(assert_logs_in(server))
        assert server.shells.open == {}
