"""The expensive tests of ``../test_cancel.py``."""

from __future__ import annotations

import asyncio
import signal
import time
from pathlib import Path

import pytest

from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    PluginCancelReceived,
    PluginSpawned,
    PluginStopped,
    TargetOpCancelled,
)
from preflight.interfaces.module import ApplyResult
from preflight.project.settings import Settings
from tests.support.fake_plugin import (
    R2,
    R3,
    FakePlugin,
    after_handshake,
    answer,
    eof,
    frame,
    gate,
    ignore,
    is_alive,
    open_gate,
    output,
    read,
    request,
    sleep,
    until,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.host.test_cancel import CANCELLED_2, blocking_command, steps, stopped, wait_for_pids


@in_loop
async def test_kills_a_stubborn_plugin_and_its_command_after_the_grace(
    tmp_path: Path,
) -> None:
    operations, pids = blocking_command(tmp_path)
    plugin = write_fake_plugin(
        tmp_path, ignore(signal.SIGTERM), *after_handshake(read(), write(operations), sleep(60))
    )
    harness = PluginHarness(cancel_grace=Settings().cancel_grace)
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        command_pids = await wait_for_pids(pids)
        spawned = harness.of(PluginSpawned)[0]
        start = time.monotonic()
        harness.control.cancel("box/one", "operator")
        stop = await stopped(harness, calling)
        elapsed = time.monotonic() - start
        assert not any(is_alive(pid) for pid in [*command_pids, spawned.pid])
        assert elapsed >= 2.0
        assert stop.outcome == "killed"
        assert steps(harness) == [CancelRequested, CancelSent, TargetOpCancelled, CancelFinished]
        (end,) = harness.of(PluginStopped)
        assert (end.how, end.signal, end.pid) == ("killed", "SIGKILL", spawned.pid)
        assert harness.of(CancelFinished)[0].outcome == "killed"


@pytest.mark.usefixtures("io_backend")
@in_loop
async def test_next_task_after_a_kill_gets_a_fresh_process(tmp_path: Path) -> None:
    hangs = after_handshake(read(), write(output("started")), sleep(60))
    plugin = FakePlugin(tmp_path, "demo", [hangs, after_handshake(read(), write(R2), eof())])
    harness = PluginHarness(cancel_grace=0.1)
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_line("started")
        harness.control.cancel("box/one", "operator")
        assert (await stopped(harness, calling)).outcome == "killed"
        assert not (await harness.check(plugin, "two")).needs_change
    assert len(harness.of(PluginSpawned)) == 2
    assert [event.how for event in harness.of(PluginStopped)] == ["killed", "closed"]


@pytest.mark.parametrize(
    ("method", "line", "outcome"),
    [
        ("check", R2, "answered"),
        ("check", CANCELLED_2, "answered"),
        ("apply", answer(2, error="context canceled"), "answered"),  # the Go SDK
        ("apply", answer(2, message="done"), "finished_first"),
        ("apply", frame({"id": 2, "result": 7}), "answered"),
    ],
)
@in_loop
async def test_answer_inside_the_grace_keeps_the_process(
    tmp_path: Path, method: str, line: bytes, outcome: str
) -> None:
    late = [until(b'"cancel"'), gate(), write(line)]
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(output("started")), *late, read(), write(R3), read()),
    )
    harness = PluginHarness()
    async with harness.open():
        work = harness.check if method == "check" else harness.apply
        calling: asyncio.Task[object] = asyncio.ensure_future(work(plugin))
        await harness.wait_line("started")
        harness.control.cancel("box/one", "operator")
        await harness.wait_for(CancelSent)
        assert not calling.done()
        open_gate(harness.of(PluginSpawned)[0].pid)
        stop = await stopped(harness, calling)
        assert stop.outcome == outcome
        assert harness.of(CancelFinished)[0].outcome == outcome
        if outcome == "finished_first":
            assert stop.result == ApplyResult(message="done")
        assert not (await harness.check(plugin, "two")).needs_change
    assert len(harness.of(PluginSpawned)) == 1


@pytest.mark.parametrize(
    "params", [b'{"id":99}', b'{"id":"7"}', b'{"id":null}', b"{}", b"7", b"[7]"]
)
@in_loop
async def test_ignores_a_cancel_for_an_unknown_id(tmp_path: Path, params: bytes) -> None:
    unknown_cancel = b'{"jsonrpc":"2.0","method":"cancel","params":' + params + b"}\n"
    operations = request(7, "run_command", script="sleep 0.2; echo done")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(), write(operations + unknown_cancel * 2), until(b'"id":7'), write(R2), read()
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert "done" in str([line for line in plugin.lines if line.get("id") == 7])
    assert not harness.of(PluginCancelReceived)
    assert harness.warnings("protocol_violation") == []
