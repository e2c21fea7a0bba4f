"""The expensive tests of ``../test_wait.py``."""

from __future__ import annotations

import socket
from collections.abc import Iterator

import pytest

from preflight.errors import ModuleError, Reason
from tests.contract.preflight.modules.test_wait import closed_port as closed_port
from tests.support.modules import Workbench


@pytest.fixture
def port() -> Iterator[int]:
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()[1]


async def test_open_port_costs_one_exec(bench: Workbench, port: int) -> None:
    result = await bench.check("wait", condition="port_open", target=f"127.0.0.1:{port}")
    assert (result.needs_change, bench.target.exec_count) == (False, 1)


async def test_bare_port_means_localhost(bench: Workbench, port: int) -> None:
    assert not (await bench.check("wait", condition="port_open", target=port)).needs_change


async def test_timeout_names_the_condition(bench: Workbench, closed_port: int) -> None:
    with pytest.raises(ModuleError, match=f"waiting until port 127.0.0.1:{closed_port}") as caught:
        await bench.apply(
            "wait",
            condition="port_open",
            target=f"127.0.0.1:{closed_port}",
            timeout="100ms",
            interval="100ms",
        )
    assert caught.value.reason is Reason.TIMEOUT
