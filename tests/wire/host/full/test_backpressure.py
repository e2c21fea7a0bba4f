"""The expensive tests of ``../test_backpressure.py``."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path

import pytest

from preflight.control import Stopped
from preflight.events import PluginSpawned, PluginStderr
from preflight.interfaces.target import Become, Sink
from preflight.targets.local.target import LocalTarget
from tests.support.fake_plugin import (
    Q7,
    R1,
    R2,
    FakePlugin,
    after_handshake,
    close,
    daemon,
    exit_with,
    frame,
    gate,
    note,
    numbered,
    open_gate,
    output,
    read,
    request,
    sleep,
    stderr,
    until,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.memory import peak_kib, reset_peak_kib
from tests.support.plugin_harness import PluginHarness
from tests.support.waiting import yield_to_loop
from tests.wire.host.test_backpressure import MIB


@in_loop
async def test_flood_on_stderr_delays_no_answer(tmp_path: Path) -> None:
    line = b"x" * 1023 + b"\n"
    flood = stderr(line * 64, times=80)
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), flood, write(R2), read(), flood, exit_with(4))
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        failure = await harness.failure(plugin, "two")
        assert failure.message.count("x" * 1023) == 20
    lines = [line for event in harness.of(PluginStderr) for line in event.lines]
    assert len(lines) == 10 * 1024


@in_loop
async def test_malformed_stderr_is_split_into_lines(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(),
            stderr(b"\xff\xfe\n\n\nlast" + b"y" * 200_000 + b"\nafter\n"),
            stderr(b"z" * MIB),
            close(2),
            write(R2),
            read(),
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    lines = [line for event in harness.of(PluginStderr) for line in event.lines]
    assert lines[:3] == ["\ufffd\ufffd", "", ""]
    assert max(len(line) for line in lines) <= 64 * 1024
    assert "".join(lines).count("y") == 200_000
    assert "after" in lines
    assert "".join(lines).count("z") == MIB


@pytest.mark.usefixtures("real_exit_timeouts")
@in_loop
async def test_disconnects_a_plugin_that_never_reads_responses(tmp_path: Path) -> None:
    operations = numbered(b'{"jsonrpc":"2.0","method":"rm_rf","id":', b"}\n", 200_000)
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), operations, sleep(60)))
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
        assert "is not reading its responses" in failure.message


REPORT_FULL_QUEUE = [
    until(b"already queued"),
    write(output("full")),
    until(b'"cancel"'),
    write(R2),
    read(),
]


async def cancel_when_queue_is_full(harness: PluginHarness, plugin: FakePlugin) -> None:
    """Cancel a blocked check once one of its operations is rejected."""
    calling = asyncio.ensure_future(harness.check(plugin))
    await harness.wait_line("full")
    harness.control.cancel("box/one", "operator")
    with pytest.raises(Stopped):
        await calling


@in_loop
async def test_operation_queue_is_bounded(tmp_path: Path) -> None:
    many = b"".join(request(n, "run_command", script="true") for n in range(100, 1300))
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(Q7 + many), *REPORT_FULL_QUEUE)
    )
    harness = PluginHarness()
    async with harness.open():
        await cancel_when_queue_is_full(harness, plugin)
    assert all("already queued" in str(line) for line in plugin.lines[2:203])


@in_loop
async def test_flood_of_output_delays_no_other_plugin(tmp_path: Path) -> None:
    # The flood never ends, and its slow consumer keeps the pipe full.
    flood = write(output("x") * 100, times=10**9)
    noisy = write_fake_plugin(tmp_path, *after_handshake(read(), flood))
    steps = after_handshake(read(), write(R2), read(), handshake=R1.replace(b"demo", b"quiet"))
    quiet = write_fake_plugin(tmp_path, *steps, name="quiet")
    harness = PluginHarness()
    harness.line_cost_s = 0.00001
    async with harness.open():
        flooding = asyncio.ensure_future(harness.check(noisy, "noisy"))
        await harness.wait_line("x")
        assert not (await harness.check(quiet, "quiet")).needs_change
        harness.control.cancel("box/noisy", "operator", kill=True)
        with pytest.raises(Stopped):
            await flooding


@in_loop
async def test_flood_of_notifications_costs_no_memory(tmp_path: Path) -> None:
    notifications = frame({"method": "x/unknown"}) * 1000
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(notifications, times=200), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        before = reset_peak_kib()
        await harness.check(plugin)
        assert peak_kib() - before < 32 * 1024
    assert harness.warnings("protocol_violation") == []


@in_loop
async def test_flooding_daemon_does_not_delay_shutdown(tmp_path: Path) -> None:
    # The daemon left the process group, so it cannot be killed.
    flood = daemon(note("daemon"), stderr((b"e" * 200 + b"\n") * 300, times=100_000))
    loud = daemon(note("loud"), write((b" " * 200 + b"\n") * 300, times=100_000))
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(flood, loud, read(), write(R2), exit_with(0))
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        start = time.monotonic()
    assert time.monotonic() - start < 30


class CountingTarget(LocalTarget):
    """A target with 2 MiB files that counts downloads."""

    def __init__(self) -> None:
        super().__init__("box")
        self.gets = 0
        self.requested = asyncio.Event()

    async def get_file(
        self,
        path: str,
        *,
        into: Sink | None = None,
        limit_bytes: int | None = None,
        become: Become | None = None,
    ) -> bytes:
        self.gets += 1
        self.requested.set()
        return b"x" * (2 * MIB)


@in_loop
async def test_unread_responses_do_not_accumulate(tmp_path: Path) -> None:
    operations = b"".join(request(n, "get_file", path="/x") for n in range(100, 140))
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(operations), gate(), until(b'"id":139'), write(R2)),
    )
    target = CountingTarget()
    harness = PluginHarness(target=target)
    async with harness.open():
        checking = asyncio.ensure_future(harness.check(plugin))
        await target.requested.wait()
        await yield_to_loop(1000)
        assert target.gets <= 2  # one is on its way, and one is ready
        open_gate(harness.of(PluginSpawned)[0].pid)
        await checking
    assert target.gets == 40


@in_loop
async def test_operation_queue_is_bounded_by_size(tmp_path: Path) -> None:
    put = request(9, "put_file", path=str(tmp_path / "x"), data="eHh4" * (MIB // 4))
    head, tail = put.split(b"9", 1)
    operations = numbered(head, tail, 200)
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(Q7), operations, *REPORT_FULL_QUEUE)
    )
    harness = PluginHarness()
    async with harness.open():
        before = reset_peak_kib()
        await cancel_when_queue_is_full(harness, plugin)
        assert peak_kib() - before < 128 * 1024


@in_loop
async def test_output_of_only_newlines_does_not_stall(tmp_path: Path) -> None:
    flood = b'{"jsonrpc":"2.0","method":"output","params":{"line":"' + b"\\n" * (8 * MIB) + b'"}}\n'
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(flood), write(output("after") + R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        start = time.process_time()
        await harness.check(plugin)
        assert time.process_time() - start < 10
    assert harness.lines[-1] == "after"
    assert "more lines in one output message were omitted" in harness.lines[-2]
