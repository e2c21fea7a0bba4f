"""Plugins that flood their pipes or stop reading."""

from __future__ import annotations

import asyncio
import signal
import time
from collections.abc import Mapping
from pathlib import Path

import pytest

from preflight.control import Stopped
from preflight.errors import Reason
from preflight.events import CancelSent, PluginReady, PluginStderr, PluginStopped
from preflight.interfaces.target import Become, ExecResult, NextChecks, OnKill, OnLine
from preflight.targets.local.target import LocalTarget
from tests.support.fake_plugin import (
    R2,
    after_handshake,
    close,
    ignore,
    is_alive,
    read,
    request,
    sleep,
    stderr,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness

MIB = 1024 * 1024


@in_loop
async def test_stderr_may_be_closed_early(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, close(2), *after_handshake(read(), write(R2), read()))
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert harness.of(PluginStopped)[0].how == "closed"


@pytest.mark.usefixtures("real_exit_timeouts")
@in_loop
async def test_closed_stdout_ends_the_plugin(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), close(1), sleep(60)))
    harness = PluginHarness()
    async with harness.open():
        start = time.monotonic()
        failure = await harness.failure(plugin)
        assert time.monotonic() - start < 30
        assert failure.reason is Reason.PLUGIN_CRASHED
        assert "connection lost (it closed its stdout)" in failure.message
        assert not is_alive(harness.of(PluginReady)[0].pid)


@pytest.mark.usefixtures("real_exit_timeouts")
@in_loop
async def test_closed_stdin_ends_the_plugin(tmp_path: Path) -> None:
    # Detected at the next write.
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(R2), close(0), stderr(b"closed\n"), sleep(60)),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        await harness.wait_for(PluginStderr)
        failure = await harness.failure(plugin, "two")
        assert "write error" in failure.message
        assert not is_alive(harness.of(PluginReady)[0].pid)


@in_loop
async def test_signals_a_plugin_that_stops_reading(tmp_path: Path) -> None:
    # The grace period starts at the cancellation.
    plugin = write_fake_plugin(tmp_path, *after_handshake(sleep(60)))
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin, x="x" * MIB))
        await harness.wait_for(PluginReady)
        start = time.monotonic()
        harness.control.cancel("box/one", "timeout")
        with pytest.raises(Stopped) as caught:
            await calling
        assert 0.25 <= time.monotonic() - start < 30
        assert caught.value.outcome == "lost"
        (sent,) = harness.of(CancelSent)
        assert sent.out_of_band
        (stopped,) = harness.of(PluginStopped)
        assert stopped.signal == "SIGTERM"


@in_loop
async def test_kills_a_plugin_that_ignores_input_and_signals(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, ignore(signal.SIGTERM), *after_handshake(sleep(60)))
    harness = PluginHarness(cancel_grace=0.6)
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin, x="x" * MIB))
        await harness.wait_for(PluginReady)
        start = time.monotonic()
        harness.control.cancel("box/one", "timeout")
        with pytest.raises(Stopped) as caught:
            await calling
        assert 0.6 <= time.monotonic() - start < 30
        assert caught.value.outcome == "killed"
        assert harness.of(CancelSent)[0].out_of_band
        assert harness.of(PluginStopped)[0].signal == "SIGKILL"


class NestedCallTarget(LocalTarget):
    """A target whose commands let another plugin check before they run."""

    def __init__(self) -> None:
        super().__init__("box")
        self.harness: PluginHarness | None = None
        self.other: object = None

    async def exec(
        self,
        script: str,
        *,
        stdin: bytes = b"",
        env: Mapping[str, str] | None = None,
        on_line: OnLine | None = None,
        on_kill: OnKill | None = None,
        keep_bytes: int = 1024,
        become: Become | None = None,
        short: bool = False,
        next_checks: NextChecks | None = None,
    ) -> ExecResult:
        assert self.harness is not None
        await self.harness.check(self.other, "inner")  # pyright: ignore[reportArgumentType]  # set by the test
        return await super().exec(script, on_line=on_line, on_kill=on_kill)


@in_loop
async def test_operation_can_call_another_plugin(tmp_path: Path) -> None:
    hello = b'{"jsonrpc":"2.0","id":1,"result":{"protocol_version":2,"name":"inner"}}\n'
    target = NestedCallTarget()
    target.other = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(R2), read(), handshake=hello), name="inner"
    )
    operations = request(7, "run_command", script="echo done")
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(operations), read(), write(R2), read())
    )
    harness = PluginHarness(target=target)
    target.harness = harness
    async with harness.open():
        await harness.check(plugin)
    (result,) = [line["result"] for line in plugin.lines if line.get("id") == 7]
    assert result == {"stdout": "done\n", "stderr": "", "exit_code": 0}
