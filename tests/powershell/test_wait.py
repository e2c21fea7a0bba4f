"""The ``wait`` module on Windows."""

import asyncio

import pytest

from preflight.errors import ModuleError
from tests.support.waiting import default_timeout, eventually
from tests.support.windows.scripts import SLEEP
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_interval_does_not_extend_the_timeout(bench):
    async with default_timeout():
        with pytest.raises(ModuleError, match="timed out after 300ms"):
            await bench.apply(
                "wait", condition="file_exists", target=r"C:\x", timeout="300ms", interval="1h"
            )


async def test_timeout_holds_while_the_agent_is_busy(bench, monkeypatch):
    monkeypatch.setattr("preflight.modules.windows.wait.LAST_ATTEMPT_S", 0)
    busy = asyncio.create_task(bench.ctx.call(SLEEP, {"seconds": 60}, stream=True))
    await eventually(lambda: bench.output)
    with pytest.raises(ModuleError, match="timed out"):
        await bench.apply("wait", condition="file_exists", target=r"C:\x", timeout="10ms")
    assert busy.cancel()
    await asyncio.wait([busy])
