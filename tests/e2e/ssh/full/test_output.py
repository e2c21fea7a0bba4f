"""The expensive tests of ``../test_output.py``."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from tests.e2e.ssh.test_output import pytestmark as pytestmark
from tests.support.memory import peak_kib, reset_peak_kib
from tests.support.processes import LineCollector, until_exists
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.waiting import default_timeout


@pytest.mark.usefixtures("whole_lines")
async def test_flood_neither_starves_other_targets_nor_fills_memory(
    servers: Servers, folder: Path
) -> None:
    """One target floods, at least 40 MiB, until ten others have each replied twice."""
    server = servers.get()
    flooded, flooding = 0, asyncio.Event()

    def count(_stream, text):
        nonlocal flooded
        flooded += len(text) + 1
        flooding.set()

    async def talk():
        async with ssh_target(server) as target:
            await flooding.wait()
            return [(await target.exec("echo on")).text for _ in range(2)]

    size = 40 * 1024 * 1024
    script = f"while yes {'x' * 63} | head -c {size}; [ ! -e {folder}/stop ]; do :; done"
    before = reset_peak_kib()
    async with default_timeout(), ssh_target(server) as target:
        flood = asyncio.create_task(target.exec(script, on_line=count, keep_bytes=1000))
        assert await asyncio.gather(*(talk() for _ in range(10))) == [["on\n"] * 2] * 10
        (folder / "stop").touch()
        assert (await flood).truncated
    assert flooded >= size
    assert flooded % size == 0
    assert peak_kib() - before < 24 * 1024


async def test_each_line_arrives_before_the_next_is_written(servers, folder):
    script = f"for i in $(seq 20); do echo $i; until [ -e {folder}/$i ]; do sleep 0.01; done; done"
    async with default_timeout(), ssh_target(servers.get()) as target:
        result = await target.exec(script, on_line=lambda _, text: (folder / text).touch())
    assert len(result.text.split()) == 20


async def test_progress_without_a_newline_is_shown_after_a_pause(servers, folder) -> None:
    watch = LineCollector()

    def on_line(stream, text):
        watch(stream, text)
        (folder / text.strip("\r")).touch()

    first, second = until_exists(folder / "20%"), until_exists(folder / "30%")
    script = rf"printf '10%%\r20%%\r'; {first}; printf '\r30%%'; {second}; printf '\r100%%\n'"
    async with default_timeout(), ssh_target(servers.get()) as target:
        result = await target.exec(script, on_line=on_line)
    assert [text.strip("\r") for text in watch.of("out")] == ["20%", "30%", "100%"]
    assert result.stdout == b"10%\r20%\r\r30%\r100%\n"
