"""Every WinRM fault on every verb is retried, or fails only its own target."""

import pytest

from preflight.errors import PreflightError
from preflight.targets.winrm import link
from tests.support.waiting import default_timeout
from tests.support.windows.scripts import assert_responds
from tests.support.windows.targets import connect


@pytest.fixture(autouse=True)
def quick_retries(monkeypatch):
    monkeypatch.setattr(link, "BACKOFF_S", (0,))
    monkeypatch.setattr(link, "START_BACKOFF_S", (0,))
    monkeypatch.setattr(link, "RECONNECT_S", 0)
    monkeypatch.setattr(link, "DRAIN_S", 0)


async def use_target(server, **fields):
    async with default_timeout(), connect(server, **fields) as target:
        await assert_responds(target)


@pytest.mark.parametrize(
    ("verb", "code"), [("Create", 1326), ("Create", 1909), ("Command", 0x8007052E)]
)
async def test_refused_login_is_never_retried(fake_server, verb, code):
    fake_server.inject(verb, code)
    with pytest.raises(PreflightError):
        await use_target(fake_server)
    assert fake_server.seen.count("Create") == 1
