from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from preflight.errors import ModuleError, Reason
from tests.support.modules import Workbench
from tests.support.waiting import default_timeout, eventually


@pytest.fixture
def closed_port() -> Iterator[int]:
    with socket.socket() as reservation:  # bound, so that no other test can listen on it
        reservation.bind(("127.0.0.1", 0))
        yield reservation.getsockname()[1]


async def test_check_never_waits(bench: Workbench, closed_port: int) -> None:
    async with default_timeout():
        result = await bench.check(
            "wait", condition="port_open", target=f"127.0.0.1:{closed_port}", timeout="1h"
        )
    assert result.needs_change


async def test_polls_for_a_file_in_one_exec(bench: Workbench) -> None:
    path = bench.folder / "it's there"
    args: dict[str, object] = {"condition": "file_exists", "target": str(path), "interval": "50ms"}
    assert (await bench.check("wait", **args)).needs_change
    async with default_timeout(), asyncio.TaskGroup() as group:
        waiting = group.create_task(bench.apply("wait", **args))
        await bench.target.started(2)
        path.touch()
    assert waiting.result().message == f"{path} is there"
    assert bench.target.exec_count == 2


async def test_long_interval_does_not_extend_the_timeout(bench: Workbench) -> None:
    args = {"condition": "file_exists", "target": str(bench.folder / "never")}
    async with default_timeout():
        with pytest.raises(ModuleError, match="timed out after 200ms"):
            await bench.apply("wait", **args, timeout="200ms", interval="1h")


async def test_clock_jump_does_not_end_the_wait(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A machine without a battery sets its clock after booting."""
    if not Path("/proc/uptime").exists():
        pytest.skip("needs /proc/uptime")
    tools, path = bench.folder / "bin", bench.folder / "there"
    tools.mkdir()
    (tools / "date").write_text(
        f"#!/bin/sh\necho x >>{tools}/n\nwc -c <{tools}/n | sed s/$/0000/\n"
    )
    (tools / "sleep").write_text(f'#!/bin/sh\necho x >>{tools}/sleeps\nexec /bin/sleep "$@"\n')
    for tool in ("date", "sleep"):
        (tools / tool).chmod(0o755)
    sleeps = tools / "sleeps"
    monkeypatch.setenv("PATH", f"{tools}:{os.environ['PATH']}")
    args = {"condition": "file_exists", "target": str(path), "interval": "50ms", "timeout": "1m"}
    async with default_timeout(), asyncio.TaskGroup() as group:
        waiting = group.create_task(bench.apply("wait", **args))
        await eventually(lambda: sleeps.exists() and sleeps.stat().st_size >= 8)
        path.touch()
    assert waiting.result().message == f"{path} is there"


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"target": "a:1"}, "'condition' is missing"),
        ({"condition": "port_opn", "target": "a:1"}, "did you mean 'port_open'"),
        ({"condition": "port_open", "target": "nocolon"}, "is not host:port"),
        ({"condition": "port_open", "target": "a:0"}, "from 1 to 65535"),
        ({"condition": "port_open", "target": "::1:80"}, "in brackets"),
        ({"condition": "port_open", "target": ":80"}, "is not host:port"),
        ({"condition": "port_open", "target": "-x:80"}, "is not host:port"),
        ({"condition": "file_exists", "target": "/x", "timeout": "soon"}, "such as 90s"),
        ({"condition": "file_exists", "target": "~/x"}, "which is not expanded"),
    ],
)
async def test_rejects_invalid_params(
    bench: Workbench, args: dict[str, object], message: str
) -> None:
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("wait", **args)
    assert caught.value.reason is Reason.INVALID_PARAMS
