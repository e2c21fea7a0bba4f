"""The expensive tests of ``../test_cancel.py``."""

from __future__ import annotations

import asyncio
import signal
import time
from pathlib import Path

from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    PluginSpawned,
    PluginStopped,
    TargetOpCancelled,
)
from preflight.project.settings import Settings
from tests.support.fake_plugin import (
    after_handshake,
    ignore,
    is_alive,
    read,
    sleep,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.host.test_cancel import blocking_command, steps, stopped, wait_for_pids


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
