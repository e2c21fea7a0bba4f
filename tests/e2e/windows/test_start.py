"""Failures to start PowerShell."""

import pytest

from preflight.errors import TargetUnreachable
from tests.support.windows.targets import connect


async def test_start_times_out(fake_server, monkeypatch):
    fake_server.machine.install("powershell.exe", "exec sleep 60")
    monkeypatch.setattr("preflight.targets.windows.session.START_S", 0.2)
    with pytest.raises(TargetUnreachable, match=r"PowerShell did not start within 0\.2 s"):
        async with connect(fake_server):
            pass
