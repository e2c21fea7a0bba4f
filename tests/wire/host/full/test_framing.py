"""The expensive tests of ``../test_framing.py``."""

from __future__ import annotations

import gc
from pathlib import Path

import pytest

from preflight.errors import Reason
from preflight.events import PluginSpawned
from tests.support.fake_plugin import (
    R1,
    R2,
    R3,
    after_handshake,
    answer,
    output,
    pieces,
    read,
    request,
    until,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.memory import peak_kib, reset_peak_kib
from tests.support.plugin_harness import PluginHarness
from tests.wire.host.test_framing import MIB, padded, run_check


@pytest.mark.parametrize("line", [b"42", b"null", b'"x"', b"true"])
@in_loop
async def test_non_object_json_is_noise(tmp_path: Path, line: bytes) -> None:
    harness = await run_check(tmp_path, write(line + b"\n" + R2), read())
    assert len(harness.warnings("stdout_noise")) == 1


@pytest.mark.parametrize("over", [-1, 0, 1])
@pytest.mark.parametrize("chunk", [2 * MIB, 64 * 1024])
@in_loop
async def test_receive_limit_is_exact(tmp_path: Path, over: int, chunk: int) -> None:
    harness = PluginHarness(max_message_bytes=MIB)
    line = padded(MIB + over)
    assert len(line) == MIB + over + 1
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), pieces(line, chunk), read(), write(R3), read())
    )
    async with harness.open():
        if over <= 0:
            assert (await harness.check(plugin)).needs_change
        else:
            failure = await harness.failure(plugin)
            assert failure.reason is Reason.PLUGIN_MESSAGE_TOO_LARGE
            for part in ("check", str(MIB + 1), str(MIB)):
                assert part in failure.message
        assert not (await harness.check(plugin, "two")).needs_change
    assert len(harness.of(PluginSpawned)) == 1


@pytest.mark.parametrize("over", [-1, 0, 1])
@in_loop
async def test_send_limit_is_exact(tmp_path: Path, over: int) -> None:
    limited = R1.replace(b'"name"', b'"max_message_bytes":1048576,"name"')
    plugin = write_fake_plugin(
        tmp_path, read(), write(limited), read(), write(R2), until(b'"two"'), write(R3), read()
    )
    harness = PluginHarness()
    bare = '{"jsonrpc":"2.0","id":2,"method":"check","params":{"args":{"x":""}}}'
    async with harness.open():
        text = "x" * (MIB + over - len(bare))
        if over <= 0:
            await harness.check(plugin, x=text)
            assert len(plugin.received.split(b"\n")[1]) == MIB + over
            await harness.check(plugin, x="two")
            return
        with pytest.raises(Exception, match="max_message_bytes") as caught:
            await harness.check(plugin, x=text)
        assert str(MIB + 1) in str(caught.value)
        assert plugin.received.count(b"\n") == 1
        # The rejected call used no id, and the session continues.
        assert not (await harness.check(plugin, "two", x="y")).needs_change
    assert len(harness.of(PluginSpawned)) == 1


@in_loop
async def test_oversize_line_costs_no_memory(tmp_path: Path) -> None:
    head = answer(2, needs_change=True, message="@").partition(b"@")[0]
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(head), write(b"x" * MIB, times=48), write(b'"}}\n'), read()),
        write(R3),
        read(),
    )
    harness = PluginHarness(max_message_bytes=MIB)
    async with harness.open():
        gc.collect()
        before = reset_peak_kib()
        failure = await harness.failure(plugin)
        assert peak_kib() - before < 16 * 1024
        assert failure.reason is Reason.PLUGIN_MESSAGE_TOO_LARGE
        assert str(48 * MIB + len(head) + 3) in failure.message
        assert not (await harness.check(plugin, "two")).needs_change


@in_loop
async def test_oversize_request_is_answered_and_an_oversize_output_dropped(
    tmp_path: Path,
) -> None:
    big = "x" * 2 * MIB
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(),
            write(output(big)),
            write(request(7, "put_file", path=str(tmp_path / "f"), data=big)),
            until(b'"id":7'),
            write(R2),
            read(),
        ),
    )
    harness = PluginHarness(max_message_bytes=MIB)
    async with harness.open():
        await harness.check(plugin)
    (refusal,) = [line for line in plugin.lines if line.get("id") == 7]
    error = refusal["error"]
    assert error["code"] == -32020
    for part in ("put_file", "1048576", "786432"):  # base64: the file that would fit
        assert part in error["message"]
    assert harness.lines == []
    assert len(harness.warnings("protocol_violation")) == 2


@in_loop
async def test_large_messages_cross_in_both_directions_at_once(tmp_path: Path) -> None:
    harness = PluginHarness()
    plugin = write_fake_plugin(
        tmp_path,
        read(),
        write(R1),
        write(output("y" * 4000) * 8, times=1000),
        read(),
        write(R2),
        read(),
    )
    async with harness.open():
        await harness.check(plugin, x="x" * 8 * MIB)
    assert len(plugin.received) > 8 * MIB
