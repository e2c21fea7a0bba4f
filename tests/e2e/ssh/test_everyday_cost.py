"""The processes and round trips of jobs that ``tests/bench/`` times, at the same sizes."""

from unittest import mock

import pytest

from preflight.targets.ssh.shell import ControlShell
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import accounts_skip_reason

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


async def test_a_short_login_sends_no_heartbeat(servers, monkeypatch):
    requests = mock.create_autospec(ControlShell.send, side_effect=ControlShell.send)
    monkeypatch.setattr(ControlShell, "send", requests)
    async with ssh_target(servers.get(), heartbeat_s=3600):
        pass
    assert [call.args[1][0] for call in requests.call_args_list] == ["W", "Q"]
