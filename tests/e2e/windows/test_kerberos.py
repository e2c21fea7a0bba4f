"""Kerberos authentication against a private realm."""

import subprocess
from collections.abc import Generator
from pathlib import Path

import pytest

from tests.e2e.windows.test_login import assert_logs_in, login_error
from tests.support.kdc import REALM, kdc, kdc_skip_reason
from tests.support.waiting import TIMEOUT_S
from tests.support.wsman.server import PASSWORD, USER, Server, wsman
from tests.support.wsman.tls import Authority

pytestmark = [
    pytest.mark.skipif(bool(kdc_skip_reason()), reason=kdc_skip_reason()),
    pytest.mark.xdist_group("kerberos"),  # start the KDC once
]


@pytest.fixture(scope="module")
def realm(tmp_path_factory: pytest.TempPathFactory) -> Generator[dict[str, str]]:
    with kdc(tmp_path_factory.mktemp("realm"), {USER: PASSWORD}) as env:
        yield env


@pytest.fixture
def member(
    realm: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Generator[Server]:
    """A server that is a member of the realm."""
    for name, value in realm.items():
        monkeypatch.setenv(name, value)
    with wsman(tmp_path, fake_agent=True, methods=("kerberos",)) as server:
        yield server


async def test_password_login(member):
    await assert_logs_in(member, auth="kerberos", username=f"{USER}@{REALM}")


async def test_login_over_https(member, tmp_path):
    authority = Authority(tmp_path)
    with wsman(
        tmp_path, fake_agent=True, methods=("kerberos",), tls=authority.context("127.0.0.1")
    ) as server:
        await assert_logs_in(server, auth="kerberos", https=True, ca_file=str(authority.file))


async def test_existing_ticket_needs_no_password(member, tmp_path, monkeypatch):
    monkeypatch.setenv("KRB5CCNAME", f"FILE:{tmp_path / 'ticket'}")
    options = {"input": PASSWORD, "text": True, "stdout": subprocess.DEVNULL}
    subprocess.run(["kinit", USER], check=True, timeout=TIMEOUT_S, **options)
    await assert_logs_in(member, auth="kerberos", password="")


async def test_explains_why_no_ticket_was_issued(member):
    message = await login_error(member, auth="kerberos", password="wrong")
    assert f"no ticket for {USER} at 127.0.0.1: " in message
    assert "set password, or get a ticket with kinit" in await login_error(
        member, auth="kerberos", password=""
    )
    assert member.connections == 0
