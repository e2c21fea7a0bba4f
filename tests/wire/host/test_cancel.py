"""Cancellation of plugin calls, and the events for each step."""

from __future__ import annotations

import asyncio
import signal
import time
from pathlib import Path
from typing import Any

import pytest

from preflight.control import Stopped
from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    Diagnostic,
    Event,
    PluginCancelReceived,
    PluginCleanup,
    PluginReady,
    PluginSpawned,
    PluginStopped,
    PluginWarning,
    TargetOpCancelled,
)
from preflight.interfaces.target import ExecResult
from preflight.system.cancellation import run_shielded
from preflight.targets.local.target import LocalTarget
from tests.support.fake_plugin import (
    Q7,
    R1,
    R2,
    R3,
    Action,
    after_handshake,
    answer,
    eof,
    frame,
    gate,
    ignore,
    is_alive,
    note,
    on_signal,
    open_gate,
    output,
    read,
    repeat,
    request,
    session_of,
    sleep,
    until,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.support.transport_timeouts import long_grace
from tests.support.waiting import (
    advance_clock,
    default_timeout,
    eventually,
    wait_forever,
    yield_to_loop,
)

__all__ = ["long_grace"]
STEPS = (CancelRequested, CancelSent, PluginCancelReceived, TargetOpCancelled, CancelFinished)

CANCELLED_2 = frame({"id": 2, "error": {"code": -32800, "message": "cancelled"}})


def cancel_frame(id: object) -> bytes:
    """Return a plugin's cancel notification for an operation."""
    return frame({"method": "cancel", "params": {"id": id}})


def steps(harness: PluginHarness) -> list[type[Event]]:
    """Return the cancellation events in order."""
    return [type(event) for event in harness.events if isinstance(event, STEPS)]


def blocking_command(folder: Path) -> tuple[bytes, Path]:
    """Return a blocking run_command with a child, and the file for their pids."""
    pids = folder / "pids"
    script = f"sleep 300 & echo $$ $! > {pids}.new; mv {pids}.new {pids}; wait"
    return request(7, "run_command", script=script), pids


async def wait_for_pids(location: Path) -> list[int]:
    """Wait for the script to write its pids, and return them."""
    await eventually(lambda: location.exists())
    return [int(word) for word in location.read_text(encoding="ascii").split()]


async def stopped(harness: PluginHarness, calling: asyncio.Task[object]) -> Stopped:
    """Return the exception that stopped the call."""
    with pytest.raises(Stopped) as caught:
        await calling
    await harness.cancelled()
    return caught.value


@in_loop
async def test_cancel_reaches_the_target_and_keeps_the_session(
    tmp_path: Path, long_grace: None
) -> None:
    operations, pids = blocking_command(tmp_path)
    polite = [
        *(read(), write(operations), until(b'"cancel"'), write(cancel_frame(7)), until(b'"id":7')),
        *(note("cleaned up"), write(CANCELLED_2), read(), write(R3), read()),
    ]
    plugin = write_fake_plugin(tmp_path, *after_handshake(*polite))
    harness = PluginHarness(cancel_grace=60)
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        command_pids = await wait_for_pids(pids)
        assert all(is_alive(pid) for pid in command_pids)
        harness.control.cancel("box/one", "operator")
        stop = await stopped(harness, calling)
        assert not any(is_alive(pid) for pid in command_pids)
        assert stop.outcome == "answered"
        assert plugin.notes == ["cleaned up"]
        assert steps(harness) == list(STEPS)
        (received,) = harness.of(PluginCancelReceived)
        assert (received.op_id, received.op, received.task) == (7, "run_command", "one")
        (killed,) = harness.of(TargetOpCancelled)
        assert (killed.pid, killed.how, killed.survivors) == (command_pids[0], "SIGTERM", [])
        (finished,) = harness.of(CancelFinished)
        assert (finished.outcome, finished.task) == ("answered", "one")
        (sent,) = harness.of(CancelSent)
        assert (sent.request_id, sent.method, sent.out_of_band) == (2, "check", False)
        assert not (await harness.check(plugin, "two")).needs_change
    assert len(harness.of(PluginSpawned)) == 1
    (refusal,) = [line for line in plugin.lines if line.get("id") == 7]
    assert refusal["error"]["code"] == -32800
    assert [line["params"] for line in plugin.lines if line.get("method") == "cancel"] == [
        {"id": 2}
    ]


@pytest.mark.parametrize("answers", [True, False])
@in_loop
async def test_waits_for_a_target_that_is_slow_to_stop(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, answers: bool
) -> None:
    class SlowTarget(LocalTarget):
        """A target that is slow to stop, as when it must reconnect first."""

        async def exec(self, script: str, **how: Any) -> ExecResult:
            harness.bus.emit(Diagnostic(level="info", summary="begun"))
            try:
                await wait_forever()
                return ExecResult()
            finally:
                await run_shielded(asyncio.sleep(0.5), within_s=60)

    actions = [write(CANCELLED_2), eof()] if answers else [sleep(60)]
    operations = request(7, "run_command", script="true")
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(operations), until(b'"cancel"'), *actions)
    )
    harness = PluginHarness(cancel_grace=60 if answers else 0.1, target=SlowTarget("box"))

    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_for(Diagnostic)
        with monkeypatch.context() as patch:  # this limit must not apply to the target
            patch.setattr("preflight.plugins.timeouts.SHUTDOWN_S", 0.3)
            harness.control.cancel("box/one", "operator")
            outcome = "answered" if answers else "killed"
            assert (await stopped(harness, calling)).outcome == outcome


@in_loop
async def test_kill_ends_the_grace(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(output("started")), sleep(60))
    )
    harness = PluginHarness(cancel_grace=300)
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_line("started")
        harness.control.cancel("box/one", "signal")
        await harness.wait_for(CancelSent)
        harness.control.cancel("box/one", "signal", kill=True)
        harness.control.cancel("box/one", "signal", kill=True)
        assert (await stopped(harness, calling)).outcome == "killed"
    assert [event.kill for event in harness.of(CancelRequested)] == [False, True]
    assert len(harness.of(CancelFinished)) == 1


@in_loop
async def test_immediate_kill_skips_the_grace(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(output("started")), sleep(60))
    )
    harness = PluginHarness(cancel_grace=300)
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_line("started")
        harness.control.cancel("box/one", "signal", kill=True)
        assert (await stopped(harness, calling)).outcome == "killed"


@in_loop
async def test_second_task_cancel_does_not_interrupt_cleanup(
    tmp_path: Path,
) -> None:
    late = [
        until(b'"cancel"'),
        gate(),
        note("cleaned up"),
        write(R2),
        read(),
        write(R3),
        read(),
    ]
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(output("started")), *late))
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_line("started")
        harness.control.cancel("box/one", "operator")
        await harness.wait_for(CancelSent)
        calling.cancel()  # as when a task group is torn down
        await yield_to_loop(10)
        assert not calling.done()
        open_gate(harness.of(PluginSpawned)[0].pid)
        with pytest.raises(asyncio.CancelledError):
            await calling
        assert plugin.notes == ["cleaned up"]
        assert harness.of(CancelFinished)[0].outcome == "answered"
        await harness.check(plugin, "two")


@pytest.mark.usefixtures("io_backend")
@in_loop
async def test_cancel_racing_the_response_is_ignored(tmp_path: Path) -> None:
    # The call is cancelled in the loop iteration that reads its response.
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(output("now") + R2), read(), write(R3), read())
    )
    harness = PluginHarness()
    harness.on_line = lambda _: harness.control.cancel("box/one", "operator")
    async with harness.open():
        with pytest.raises(Stopped) as caught:
            await harness.check(plugin)
        assert caught.value.outcome == "answered"
        assert not (await harness.check(plugin, "two")).needs_change
    assert len(harness.of(CancelFinished)) == 1


@in_loop
async def test_apply_answered_before_the_cancel_counts(
    tmp_path: Path,
) -> None:
    line = answer(2, message="done")
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(line + output("now")), read(), write(R3), read())
    )
    harness = PluginHarness()

    def cancel(event: Event) -> None:
        if isinstance(event, PluginWarning):  # about the stray line after the response
            harness.control.cancel("box/one", "operator")

    harness.bus.add_sink(cancel)
    async with harness.open():
        with pytest.raises(Stopped) as caught:
            await harness.apply(plugin)
        assert caught.value.outcome == "finished_first"
        await harness.check(plugin, "two")
    assert not harness.of(CancelSent)
    assert b"cancel" not in plugin.received


@in_loop
async def test_cancel_in_the_same_write_as_its_operation_is_not_lost(tmp_path: Path) -> None:
    # Sent twice, but reported and answered once.
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(), write(Q7 + cancel_frame(7) * 2), until(b'"id":7'), write(R2), read()
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        start = time.monotonic()
        await harness.check(plugin)
        assert time.monotonic() - start < 20  # the operation sleeps for longer
    answers = [line for line in plugin.lines if line.get("id") == 7]
    assert len(answers) == 1
    assert answers[0]["error"]["code"] == -32800
    assert len(harness.of(PluginCancelReceived)) == 1


@in_loop
async def test_operation_that_is_queued_can_be_cancelled_at_once(tmp_path: Path) -> None:
    queued = request(8, "run_command", script=f"touch {tmp_path}/started")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            *(read(), write(Q7 + queued), write(cancel_frame(8)), until(b'"id":8')),
            *(write(cancel_frame(7)), until(b'"id":7'), write(R2), read()),
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert [line["id"] for line in plugin.lines[2:]] == [8, 7]
    assert not (tmp_path / "started").exists()


@in_loop
async def test_cleanup_of_an_idle_plugin_runs_until_the_grace_ends(tmp_path: Path) -> None:
    # As in Go: the next step is withdrawn, and then the deferred calls run.
    withdrawn = request(5, "run_command", script=f"touch {tmp_path}/started") + cancel_frame(5)
    hangs, pids = blocking_command(tmp_path)
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            *(read(), write(output("started")), until(b'"cancel"')),
            *(write(request(4, "run_command", script="true")), until(b'"id":4')),
            *(write(withdrawn), until(b'"id":5'), write(hangs), sleep(60)),
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_line("started")
        harness.control.cancel("box/one", "operator")
        command_pids = await wait_for_pids(pids)
        await advance_clock(harness.settings.cancel_grace)
        assert (await stopped(harness, calling)).outcome == "killed"
        assert not any(is_alive(pid) for pid in command_pids)
    assert [event.error for event in harness.of(PluginCleanup)] == ["", "stopped"]
    assert not (tmp_path / "started").exists()


@in_loop
async def test_plugin_that_cancels_its_operation_may_clean_up(tmp_path: Path) -> None:
    work, pids = blocking_command(tmp_path)
    deferred = request(8, "run_command", script=f"rm {pids}")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            *(read(), write(work), until(b'"cancel"'), write(cancel_frame(7)), until(b'"id":7')),
            *(write(deferred), until(b'"id":8'), write(answer(2, error="context canceled")), eof()),
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.apply(plugin))
        await wait_for_pids(pids)
        harness.control.cancel("box/one", "operator")
        assert (await stopped(harness, calling)).outcome == "answered"
    assert not pids.exists()


@in_loop
async def test_plugin_that_ignores_the_cancel_starts_nothing(tmp_path: Path) -> None:
    first = request(
        6, "run_command", script=f"cd {tmp_path}; touch on; until [ -e go ]; do sleep 0.02; done"
    )
    late = request(7, "run_command", script=f"touch {tmp_path}/started")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            *(read(), write(first), until(b'"id":6')),
            *(write(late), until(b'"id":7'), write(CANCELLED_2), read(), write(R3), read()),
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await eventually((tmp_path / "on").exists)
        harness.control.cancel("box/one", "operator")
        await harness.wait_for(CancelSent)
        (tmp_path / "go").touch()
        assert (await stopped(harness, calling)).outcome == "answered"
        await harness.check(plugin, "two")
    (refusal,) = [line for line in plugin.lines if line.get("id") == 7]
    error = refusal["error"]
    assert error["code"] == -32000
    assert "cancelled" in error["message"]
    assert not (tmp_path / "started").exists()


@in_loop
async def test_leftover_operations_end_with_their_call(tmp_path: Path) -> None:
    # The plugin responds while its command is still running.
    operations, pids = blocking_command(tmp_path)
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(),
            write(operations),
            until(b'"cancel"'),
            write(CANCELLED_2),
            until(b'"id":3'),
            write(R3),
            read(),
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        command_pids = await wait_for_pids(pids)
        harness.control.cancel("box/one", "operator")
        await stopped(harness, calling)
        assert not any(is_alive(pid) for pid in command_pids)
        await harness.check(plugin, "two")


@pytest.mark.usefixtures("io_backend")
@in_loop
async def test_plugin_that_dies_on_cancel_is_lost(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(output("started")), until(b'"cancel"'))
    )
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_line("started")
        harness.control.cancel("box/one", "operator")
        assert (await stopped(harness, calling)).outcome == "lost"
        assert [event.how for event in harness.of(PluginStopped)] == ["crashed"]
        assert not is_alive(harness.of(PluginReady)[0].pid)


@pytest.mark.usefixtures("real_exit_timeouts")
@in_loop
async def test_plugin_that_closes_its_stdout_on_a_cancel_is_ended_too(tmp_path: Path) -> None:
    lost: list[Action] = [until(b'"cancel"'), ["close", 1], sleep(60)]
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(output("started")), *lost))
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_line("started")
        harness.control.cancel("box/one", "operator")
        assert (await stopped(harness, calling)).outcome == "lost"
        assert not is_alive(harness.of(PluginReady)[0].pid)


@in_loop
async def test_cancel_of_the_run_reaches_every_plugin_and_closes_once(tmp_path: Path) -> None:
    first_plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(output("one")), until(b'"cancel"'), write(R2), read()),
    )
    hello = R1.replace(b"demo", b"other")
    other = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(output("two")), sleep(60), handshake=hello),
        name="other",
    )
    harness = PluginHarness()
    async with harness.open():
        first = asyncio.ensure_future(harness.check(first_plugin, "one"))
        second = asyncio.ensure_future(harness.check(other, "two"))
        await harness.wait_line("one")
        await harness.wait_line("two")
        harness.control.cancel("", "operator")
        outcomes: list[str] = []
        for calling in (first, second):
            with pytest.raises(Stopped) as caught:
                await calling
            outcomes.append(caught.value.outcome)
            if calling is first:
                await harness.wait_for(CancelSent, count=2)
                await advance_clock(harness.settings.cancel_grace)
        assert outcomes == ["answered", "killed"]
        (finished,) = harness.of(CancelFinished)
        assert (finished.path, finished.outcome) == ("", "killed")
        with pytest.raises(Stopped, match="operator"):
            await harness.check(first_plugin, "three")


@in_loop
async def test_repeated_kills_cause_no_protocol_violation(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        ignore(signal.SIGTERM),
        *after_handshake(read(), write(output("started")), sleep(60)),
    )
    harness = PluginHarness(cancel_grace=0.2)
    async with harness.open():
        for task in ("one", "two", "three"):
            calling = asyncio.ensure_future(harness.check(plugin, task))
            await harness.wait_for(PluginReady, count=len(harness.of(CancelRequested)) + 1)
            async with default_timeout():
                while harness.lines.count("started") <= len(harness.of(CancelRequested)):
                    await harness.wait_change()
            harness.control.cancel(f"box/{task}", "timeout")
            with pytest.raises(Stopped):
                await calling
    assert harness.warnings("protocol_violation") == []


@in_loop
async def test_survives_a_cancel_flood(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), repeat(100, write(cancel_frame(7) * 100)), write(R2), read()),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert not harness.of(PluginCancelReceived)


@in_loop
async def test_plugin_never_gets_the_terminals_ctrl_c(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        on_signal(signal.SIGINT, note("interrupted")),
        *after_handshake(read(), write(R2), read()),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        pid = harness.of(PluginReady)[0].pid
        assert session_of(pid) == pid


@in_loop
async def test_call_carries_its_args_and_nothing_else(tmp_path: Path) -> None:
    # The frame does not depend on the bus, the control or the target.
    received: list[bytes] = []
    for location, secret in (("bare", ""), ("full", "x" * 10_240)):
        plugin = write_fake_plugin(tmp_path / location, *after_handshake(read(), write(R2), read()))
        harness = PluginHarness()
        async with harness.open():
            if secret:
                harness.bus.hide(secret)
                await harness.target.exec(f"true {secret}", env={"SECRET": secret})
            await harness.check(plugin, path="/srv/x")
        received.append(plugin.received)
    assert received[0] == received[1]
    assert received[0].split(b"\n")[1] == (
        b'{"jsonrpc":"2.0","id":2,"method":"check","params":{"args":{"path":"/srv/x"}}}'
    )


@in_loop
async def test_apply_with_pending_operations_is_not_finished_first(
    tmp_path: Path,
) -> None:
    # This plugin mistakes the cancel for its operation's response.
    op, pids = blocking_command(tmp_path)
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(op), until(b'"cancel"'), write(R2), read(2))
    )
    harness = PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.apply(plugin))
        await wait_for_pids(pids)
        harness.control.cancel("box/one", "timeout")
        stop = await stopped(harness, calling)
        assert (stop.outcome, stop.result) == ("answered", None)
