"""WinRM authentication, TLS, and the errors of a failed connection."""

import socket

import pytest

from preflight.errors import TargetUnreachable
from tests.support.windows.scripts import ECHO
from tests.support.windows.targets import connect
from tests.support.wsman.server import PASSWORD, Server, wsman
from tests.support.wsman.shells import ACCESS_DENIED, Quotas
from tests.support.wsman.tls import Authority


@pytest.fixture
def server(fake_server):
    return fake_server


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("authority"))


async def login_error(server: Server, **fields: object) -> str:
    with pytest.raises(TargetUnreachable) as caught:
        async with connect(server, **fields):
            pass
    assert PASSWORD not in caught.value.message
    return caught.value.message


async def assert_logs_in(server, **fields):
    params = {"text": "x" * 100_000}  # several encrypted parts with CredSSP
    async with connect(server, **fields) as target:
        assert await target.call(ECHO, params) == {"params": params}


async def test_basic_over_http_is_rejected_before_connecting(server):
    assert "set https: true" in await login_error(server, auth="basic")
    assert server.connections == 0


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"username": ""}, "auth: ntlm needs a username"),
        ({"password": ""}, "needs the password of operator"),
        ({"auth": "kerberos"}, "pip install 'pyspnego[kerberos]'"),
        ({"auth": "certificate"}, "auth: certificate needs https: true"),
        ({"auth": "certificate", "https": True}, "needs certificate and private_key"),
        ({"https": True, "ca_file": "/no/such.pem"}, "ca_file /no/such.pem: file not found"),
    ],
)
async def test_incomplete_settings_are_rejected_before_connecting(
    server, monkeypatch, fields, message
):
    monkeypatch.setattr("preflight.targets.winrm.config.find_spec", lambda _name: None)
    assert message in await login_error(server, **fields)
    assert server.connections == 0


async def test_basic_over_https_accepts_a_non_ascii_password(tmp_path, authority):
    tls = authority.context("127.0.0.1")
    with wsman(tmp_path, fake_agent=True, methods=("basic",), tls=tls) as server:
        await assert_logs_in(server, auth="basic", https=True, ca_file=str(authority.file))


async def test_unsupported_method_lists_the_offered_ones(tmp_path):
    with wsman(tmp_path, fake_agent=True, methods=("basic",)) as server:
        assert "(auth: ntlm): the server offers only Basic" in await login_error(server)


async def test_https_with_a_private_certificate_authority(tmp_path, authority):
    with wsman(tmp_path, fake_agent=True, tls=authority.context("127.0.0.1")) as server:
        await assert_logs_in(server, https=True, ca_file=str(authority.file))
        message = await login_error(server, https=True)
        assert f"the certificate of 127.0.0.1:{server.port} is not trusted" in message
        assert "ca_file" in message
        async with connect(server, https=True, host_key_policy="insecure") as target:
            assert "certificate is not verified" in "".join(map(str, target.notices))
    with wsman(tmp_path, fake_agent=True, tls=authority.context("kiosk.example")) as server:
        message = await login_error(server, https=True, ca_file=str(authority.file))
        assert "is for another name" in message


async def test_credssp_encrypts_messages(tmp_path):
    with wsman(tmp_path, fake_agent=True, methods=("credssp",)) as server:
        await assert_logs_in(server, auth="credssp")
        assert "the server offers only CredSSP" in await login_error(server)


async def test_closed_port_is_reported(server):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert "connection refused by 127.0.0.1:" in await login_error(
            server, port=closed.getsockname()[1]
        )


@pytest.mark.parametrize(
    ("reply", "message"),
    [
        ((200, b"<html>hello</html>"), "is not WinRM"),
        ((404, b""), "is not WinRM: HTTP 404"),
        ((500, b""), "as it does with unencrypted ones: use auth: ntlm"),
    ],
)
async def test_reports_a_server_that_is_not_winrm(server, reply, message):
    server.inject("Create", reply, times=9)
    assert message in await login_error(server)


async def test_access_denied_names_the_required_policy(server):
    server.inject("Create", ACCESS_DENIED)
    assert "LocalAccountTokenFilterPolicy" in await login_error(server)


async def test_persistently_exhausted_quota_is_named(tmp_path, monkeypatch):
    monkeypatch.setattr("preflight.targets.winrm.link.START_BACKOFF_S", (0, 0, 0))
    with wsman(tmp_path, fake_agent=True, quotas=Quotas(shells_per_user=0)) as server:
        assert "MaxShellsPerUser" in await login_error(server)
