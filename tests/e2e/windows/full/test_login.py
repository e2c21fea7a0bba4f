"""The expensive tests of ``../test_login.py``."""

import asyncio
import socket

import pytest

from tests.e2e.windows.test_login import assert_logs_in, login_error
from tests.e2e.windows.test_login import authority as authority
from tests.e2e.windows.test_login import server as server
from tests.support.wsman.server import USER, wsman
from tests.support.wsman.shells import SHELLS_PER_USER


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


@pytest.mark.parametrize("fields", [{"password": "wrong"}, {"username": "nobody"}])
async def test_wrong_credentials_are_tried_once(server, fields):
    """A second attempt would count towards locking the account."""
    message = await login_error(server, **fields)
    assert "refused the login of" in message
    assert "(auth: ntlm): wrong user name or password" in message
    assert server.logins == 2  # one NTLM handshake has two requests


async def test_certificate_authentication(tmp_path, authority):
    certificate, key = authority.certificate(USER)
    fields = {"auth": "certificate", "https": True, "username": "", "password": ""}
    files = {"certificate": str(certificate), "private_key": str(key)}
    with wsman(tmp_path, fake_agent=True, tls=authority.context("127.0.0.1"), methods=()) as server:
        await assert_logs_in(server, **fields, **files, ca_file=str(authority.file))


async def test_proxy_variables_are_ignored(server, monkeypatch):
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", "/no/such.pem")
    await assert_logs_in(server)


@pytest.mark.parametrize("address", ["::1", "[::1]"])
async def test_ipv6_address(tmp_path, address):
    with wsman(tmp_path, fake_agent=True, address="::1") as server:
        await assert_logs_in(server, address=address)


async def test_exhausted_quota_is_retried(server, monkeypatch):
    monkeypatch.setattr("preflight.targets.winrm.link.START_BACKOFF_S", (0, 0, 0))
    server.inject("Create", SHELLS_PER_USER, times=2)
    await assert_logs_in(server)
