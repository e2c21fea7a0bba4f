"""The expensive tests of ``../test_wait.py``."""

import asyncio
import socket

import pytest

from preflight.errors import ModuleError, Reason
from tests.powershell.test_wait import pytestmark as pytestmark
from tests.support.waiting import default_timeout


async def test_each_condition(bench, machine):
    args = {"condition": "file_exists", "target": r"C:\ready"}
    with pytest.raises(ModuleError) as caught:
        await bench.apply("wait", **args, timeout="2ms", interval="1ms")
    assert caught.value.reason == Reason.TIMEOUT
    machine.write(r"C:\ready")
    assert not (await bench.check("wait", **args)).needs_change
    machine["services"] = {"W32Time": {"status": "Running"}}
    service = {"condition": "service_running", "target": "W32Time"}
    assert not (await bench.check("wait", **service)).needs_change
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        port = {"condition": "port_open", "target": f"127.0.0.1:{server.getsockname()[1]}"}
        assert (await bench.check("wait", **port)).needs_change
        server.listen()
        await bench.apply("wait", **port, timeout="50s")


async def test_another_task_can_satisfy_the_condition(bench):
    args = {"condition": "file_exists", "target": r"C:\x", "interval": "50ms"}
    async with default_timeout():
        waited, _ = await asyncio.gather(
            bench.apply("wait", **args), bench.apply("directory", path=r"C:\x")
        )
    assert waited.message == r"C:\x is there"
