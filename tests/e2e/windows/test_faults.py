"""Every WinRM fault on every verb is retried, or fails only its own target."""

import pytest

from preflight.errors import PreflightError, TargetUnreachable
from preflight.targets.winrm import link
from tests.support.waiting import default_timeout
from tests.support.windows.scripts import assert_responds
from tests.support.windows.targets import connect
from tests.support.wsman.shells import TIMED_OUT


@pytest.fixture(autouse=True)
def quick_retries(monkeypatch):
    monkeypatch.setattr(link, "BACKOFF_S", (0,))
    monkeypatch.setattr(link, "START_BACKOFF_S", (0,))
    monkeypatch.setattr(link, "RECONNECT_S", 0)
    monkeypatch.setattr(link, "DRAIN_S", 0)


async def use_target(server, **fields):
    async with default_timeout(), connect(server, **fields) as target:
        await assert_responds(target)


async def test_unknown_fault_at_the_start_of_powershell_is_retried(fake_server):
    fake_server.inject("Command", 0x8007000E)
    await use_target(fake_server)
    assert (fake_server.seen.count("Create"), fake_server.shells.open) == (2, {})


@pytest.mark.parametrize(
    ("verb", "code"), [("Create", 1326), ("Create", 1909), ("Command", 0x8007052E)]
)
async def test_refused_login_is_never_retried(fake_server, verb, code):
    fake_server.inject(verb, code)
    with pytest.raises(PreflightError):
        await use_target(fake_server)
    assert fake_server.seen.count("Create") == 1


async def test_host_timeout_is_the_operation_timeout_of_the_start(fake_server):
    await use_target(fake_server, timeout=120)
    assert fake_server.timeouts["Create"] == fake_server.timeouts["Command"] == 120
    assert fake_server.timeouts["Receive"] == 20


async def test_start_is_retried_until_the_host_timeout(fake_server):
    fake_server.inject("Create", TIMED_OUT, times=10)
    await use_target(fake_server)
    fake_server.inject("Create", TIMED_OUT, times=10_000)
    with pytest.raises(TargetUnreachable, match="raise the host's timeout"):
        await use_target(fake_server, timeout=1)
