"""The host's handling of valid and invalid handshakes."""

from __future__ import annotations

import asyncio
import json
import time
from pathlib import Path

import msgspec
import pytest

from preflight.control import Stopped
from preflight.errors import PluginError, PreflightError, Reason
from preflight.events import (
    CancelSent,
    PluginFailed,
    PluginReady,
    PluginSpawned,
    PluginStderr,
    PluginStopped,
    TargetInfo,
)
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.inspection import inspect
from preflight.plugins.pool import PluginPool
from preflight.plugins.protocol import initialize_params, read_handshake
from tests.support.fake_plugin import (
    R1,
    R2,
    Action,
    FakePlugin,
    after_handshake,
    answer,
    eof,
    exit_with,
    frame,
    gate,
    is_alive,
    note,
    open_gate,
    output,
    pieces,
    quiet,
    read,
    repeat,
    sleep,
    stderr,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness, plugin_at
from tests.support.waiting import advance_clock, default_timeout, eventually, wait_until


def handshake(**members: object) -> bytes:
    """Return R1 with overridden members. None removes a member."""
    result = {**json.loads(R1)["result"], **members}
    return answer(1, **{name: value for name, value in result.items() if value is not None})


async def start_failure(folder: Path, *actions: Action, starts: int = 1) -> PluginError:
    """Return the start error for these actions, and assert that each process is gone."""
    harness = PluginHarness()
    plugin = write_fake_plugin(folder, *actions)
    async with harness.open():
        failure = await harness.failure(plugin)
        assert [is_alive(spawned.pid) for spawned in harness.of(PluginSpawned)] == [False] * starts
        (failed,) = harness.of(PluginFailed)
        assert (failed.reason, failed.error) == (failure.reason, failure.message)
        assert harness.of(PluginStopped)
        assert not harness.of(CancelSent)
    assert len(harness.of(PluginStopped)) == starts
    return failure


@in_loop
async def test_plain_handshake_and_a_check(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(R2), read()))
    harness = PluginHarness()
    async with harness.open():
        result = await harness.check(plugin, path="/srv/x")
    assert not result.needs_change
    initialize, check = plugin.lines
    params = json.loads(plugin.received.split(b"\n")[0])["params"]
    assert initialize["id"] == 1
    assert (params["protocol_version"], params["min_protocol_version"]) == (2, 2)
    assert set(params["target"]) == set(TargetInfo.__struct_fields__)
    assert check == {
        "jsonrpc": "2.0",
        "id": 2,
        "method": "check",
        "params": {"args": {"path": "/srv/x"}},
    }
    assert [event.how for event in harness.of(PluginStopped)] == ["closed"]


@in_loop
async def test_nothing_but_initialize_is_written_before_its_answer(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, read(), quiet(0.2), write(R1), read(), write(R2), read())
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert plugin.notes == ["quiet"]


@in_loop
async def test_handshake_byte_by_byte(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, read(), pieces(R1, 1, every=0.001), read(), pieces(R2, 1), read()
    )
    harness = PluginHarness()
    async with harness.open():
        assert not (await harness.check(plugin)).needs_change


@in_loop
async def test_keeps_a_line_sent_with_the_handshake(tmp_path: Path) -> None:
    # No call is bound yet, so the line is shown as a warning rather than as a task's output.
    plugin = write_fake_plugin(
        tmp_path, read(), write(R1 + output("hi")), read(), write(R2), read()
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert "hi" in harness.warnings("protocol_violation")[0]


@pytest.mark.parametrize(
    ("members", "expected"),
    [
        (
            {"protocol_version": 9, "min_protocol_version": 8},
            ("8 to 9", "2 to 3", "upgrade preflight"),
        ),
        (
            {"protocol_version": 1, "min_protocol_version": 1},
            ("1 to 1", "2 to 3", "the plugin is older"),
        ),
        (
            {"protocol_version": None, "min_protocol_version": None},
            ("reported no protocol version", "2 to 3"),
        ),
        ({"protocol_version": 1, "min_protocol_version": 3}, ("malformed", "3 to 1")),
        ({"protocol_version": "2"}, ("'2'",)),
        ({"protocol_version": 2.5}, ("2.5",)),
        ({"protocol_version": True}, ("True",)),
        ({"min_protocol_version": "1"}, ("'1'",)),
    ],
)
@in_loop
async def test_incompatible_ranges_are_reported(
    tmp_path: Path, members: dict[str, object], expected: tuple[str, ...]
) -> None:
    failure = await start_failure(
        tmp_path, *after_handshake(read(), handshake=handshake(**members))
    )
    assert failure.reason is Reason.PLUGIN_PROTOCOL
    assert str(tmp_path / "preflight-plugin-demo") in failure.message
    for fragment in expected:
        assert fragment in failure.message


@in_loop
async def test_quotes_a_non_numeric_version(tmp_path: Path) -> None:
    response = R1.replace(b'"protocol_version":2', b'"protocol_version":1e400', 1)
    failure = await start_failure(tmp_path, *after_handshake(read(), handshake=response))
    assert failure.reason is Reason.PLUGIN_PROTOCOL
    assert "1e400" in failure.message


def test_highest_common_version_is_picked() -> None:
    # The host offers one version, so pass wider ranges to the functions directly.
    params = json.loads(initialize_params(TargetInfo(), max_message_bytes=9, versions=(2, 4)))
    assert (params["min_protocol_version"], params["protocol_version"]) == (2, 4)
    answered = msgspec.Raw(b'{"protocol_version":3,"min_protocol_version":1,"name":"demo"}')
    assert read_handshake(answered, path="p", versions=(2, 4)).protocol_version == 3


@in_loop
async def test_failed_retry_is_reported_once(tmp_path: Path) -> None:
    rejection = frame({"id": 1, "error": {"code": -32010, "message": "host 2, plugin 3"}})
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(
            write_fake_plugin(tmp_path, read(), write(rejection), eof())
        )
    assert failure.reason is Reason.PLUGIN_PROTOCOL
    assert "host 2, plugin 3" in failure.message
    assert len(harness.of(PluginSpawned)) == 2
    assert len(harness.of(PluginFailed)) == 1


@pytest.mark.parametrize(
    "listed",
    [
        ["zz", "batch"],
        ["batch", 1, None, "batch", "zz"],  # non-strings and duplicates are dropped
    ],
)
@in_loop
async def test_unknown_capabilities_and_members_are_kept_and_not_negotiated(
    tmp_path: Path, listed: list[object]
) -> None:
    first = handshake(capabilities=listed, x={"y": 1})
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(R2), read(), handshake=first)
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    (ready,) = harness.of(PluginReady)
    assert ready.capabilities.plugin == ["batch", "zz"]
    assert ready.capabilities.negotiated == []


@pytest.mark.parametrize("name", ["other", None, 7, "x" * 100_000])
@in_loop
async def test_wrong_logical_name_is_refused(tmp_path: Path, name: object) -> None:
    failure = await start_failure(
        tmp_path, *after_handshake(read(), handshake=handshake(name=name))
    )
    assert failure.reason is Reason.PLUGIN_NAME_MISMATCH
    assert "'demo'" in failure.message
    assert len(failure.message) < 1000
    if name == "other":
        assert "'other'" in failure.message


@in_loop
async def test_silent_plugin_times_out(tmp_path: Path) -> None:
    harness = PluginHarness()
    plugin = write_fake_plugin(tmp_path, stderr(b"still thinking\n"), read(), sleep(60))
    async with harness.open():
        calling = asyncio.ensure_future(harness.failure(plugin))
        await eventually(lambda: plugin.received)
        await advance_clock(5)
        assert not calling.done()
        await advance_clock(harness.settings.init_timeout - 5)
        failure = await calling
    (spawned,) = harness.of(PluginSpawned)
    assert failure.reason is Reason.PLUGIN_INIT_TIMEOUT
    for part in (
        "initialize",
        f"{harness.settings.init_timeout} s",
        str(spawned.pid),
        "still thinking",
    ):
        assert part in failure.message
    assert not is_alive(spawned.pid)
    assert b"cancel" not in plugin.received


@in_loop
async def test_cancel_while_initialize_is_awaited(tmp_path: Path) -> None:
    harness = PluginHarness(init_timeout=60)
    plugin = write_fake_plugin(tmp_path, read(), sleep(60))
    async with harness.open():
        waiting = asyncio.ensure_future(harness.check(plugin))
        spawned = await harness.wait_for(PluginSpawned)
        start = time.monotonic()
        harness.control.cancel("box/one", "operator")
        with pytest.raises(Stopped):
            await waiting
        assert time.monotonic() - start < 30
        assert not is_alive(spawned.pid)
        assert (await harness.cancelled()).outcome == "nothing_running"
    assert b"cancel" not in plugin.received
    assert [event.how for event in harness.of(PluginStopped)] == ["killed"]
    assert not harness.of(PluginFailed)


@in_loop
async def test_plugin_whose_start_was_cancelled_is_started_for_the_next_task(
    tmp_path: Path,
) -> None:
    harness = PluginHarness()
    starts = [[stderr(b"up\n"), read(), sleep(60)], after_handshake(read(), write(R2), read())]
    plugin = FakePlugin(tmp_path, "demo", starts)
    async with harness.open():
        waiting = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_for(PluginStderr)
        harness.control.cancel("box/one", "operator")
        with pytest.raises(Stopped):
            await waiting
        assert not (await harness.check(plugin, "two")).needs_change
    assert len(harness.of(PluginSpawned)) == 2


@in_loop
async def test_accepts_a_response_that_arrived_during_a_host_stall(tmp_path: Path) -> None:
    # The host wakes after the deadline and finds the answer there.
    harness = PluginHarness()
    steps = [read(), gate(), write(R1), note("answered"), read(), write(R2), read()]
    plugin = write_fake_plugin(tmp_path, *steps)
    async with harness.open():
        checking = asyncio.ensure_future(harness.check(plugin))
        spawned = await harness.wait_for(PluginSpawned)
        await eventually(lambda: plugin.received)
        open_gate(spawned.pid)
        wait_until(lambda: "answered" in plugin.notes)  # blocks the event loop
        await advance_clock(harness.settings.init_timeout)
        assert not (await checking).needs_change


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (b"#!/usr/bin/env python3\r\n", "a carriage return: save it with Unix line endings"),
        (b"#!/usr/bin/env -S python9 -I\n", "requires python9, which is not on PATH"),
    ],
)
@in_loop
async def test_names_the_interpreter_that_env_cannot_find(
    tmp_path: Path, line: bytes, expected: str
) -> None:
    plugin = write_fake_plugin(tmp_path, exit_with(0))
    plugin.path.write_bytes(line)
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
    assert expected in failure.message.splitlines()[0]


@pytest.mark.parametrize(
    ("text", "mode", "expected"),
    [
        (b"#!/bin/sh\n", 0o644, "chmod +x"),
        (
            b"\x7fELF\x02\x01\x01" + b"\0" * 9 + b"\2\0\x99\x99" + b"\0" * 60,
            0o755,
            "built for another",
        ),
        (b"no first line\n", 0o755, "no #! line"),
        (
            b"#!/nowhere/python3 -I\n",
            0o755,
            "the interpreter /nowhere/python3, which is not installed",
        ),
        (b"#!/bin/sh\r\nexit 0\r\n", 0o755, "line endings"),
        (None, 0, "no longer exists"),
    ],
)
@in_loop
async def test_file_that_cannot_be_started(
    tmp_path: Path, text: bytes | None, mode: int, expected: str
) -> None:
    plugin = write_fake_plugin(tmp_path, exit_with(0))
    plugin.path.unlink()
    if text is not None:
        plugin.path.write_bytes(text)
        plugin.path.chmod(mode)
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
        again = await harness.failure(plugin, "two")
    assert failure.reason is Reason.PLUGIN_START
    assert expected in failure.message
    assert again.message == failure.message
    assert len(harness.of(PluginFailed)) == 1
    assert not harness.of(PluginSpawned)


@pytest.mark.parametrize(
    ("code", "reason", "starts"),
    [(-32010, Reason.PLUGIN_PROTOCOL, 2), (-32603, Reason.PLUGIN_START, 1)],
)
@in_loop
async def test_initialize_answered_with_an_error(
    tmp_path: Path, code: int, reason: Reason, starts: int
) -> None:
    refusal = frame({"id": 1, "error": {"code": code, "message": "I speak 7 to 9"}})
    failure = await start_failure(
        tmp_path, *after_handshake(read(), handshake=refusal), starts=starts
    )
    assert failure.reason is reason
    assert "I speak 7 to 9" in failure.message


@in_loop
async def test_second_answer_to_initialize_is_dropped(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, read(), write(R1 + R1), repeat(1, read(), write(R2)), read()
    )
    harness = PluginHarness()
    async with harness.open():
        assert not (await harness.check(plugin)).needs_change
    assert "not pending" in harness.warnings("protocol_violation")[0]


@in_loop
async def test_operation_during_inspection_has_no_target(tmp_path: Path) -> None:
    operation = frame({"id": 7, "method": "run_command", "params": {"script": "true"}})
    plugin = write_fake_plugin(tmp_path, read(), write(operation), read(), write(R1), read())
    harness = PluginHarness()
    await inspect([plugin_at(plugin.path)], emit=harness.bus.emit, settings=harness.settings)
    (refusal,) = [line for line in plugin.lines if line.get("id") == 7]
    assert refusal["error"]["code"] == -32001


@in_loop
async def test_internal_start_error_leaks_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def put(self: DescriptorCache, discovered: object, handshake: object) -> None:
        raise RuntimeError("a bug")

    monkeypatch.setattr(DescriptorCache, "put", put)
    plugin = write_fake_plugin(tmp_path, *after_handshake(eof()))
    harness = PluginHarness()
    harness.pool = PluginPool(
        target="box",
        emit=harness.bus.emit,
        settings=harness.settings,
        descriptors=DescriptorCache(tmp_path),
    )
    with pytest.raises(RuntimeError, match="a bug"):
        async with default_timeout(), harness.open():
            await harness.check(plugin)
    assert harness.of(PluginStopped)
    assert not is_alive(harness.of(PluginSpawned)[0].pid)


@in_loop
async def test_the_plugin_s_message_limit_is_kept(tmp_path):
    limited = R1.replace(b'"name"', b'"max_message_bytes":1048576,"name"')
    plugin = write_fake_plugin(tmp_path, read(), write(limited), read(), write(R2), read())
    harness = PluginHarness()
    async with harness.open():
        with pytest.raises(PreflightError, match="max_message_bytes"):
            await harness.check(plugin, x="x" * 1048576)
