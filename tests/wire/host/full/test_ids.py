"""The expensive tests of ``../test_ids.py``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.fake_plugin import (
    R2,
    after_handshake,
    frame,
    numbered,
    read,
    repeat,
    request,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.memory import peak_kib, reset_peak_kib
from tests.support.plugin_harness import PluginHarness
from tests.wire.host.test_ids import error_code, raw


@pytest.mark.parametrize(
    "id",
    [
        *(b"0", b'""', b'"abc"', b"-1", b"9007199254740993", b"18446744073709551616"),
        *(b"-99999999999999999999", b'"\\u00e9"'),
    ],
)
@in_loop
async def test_integer_or_a_string_id_is_echoed(tmp_path: Path, id: bytes) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(raw(id)), read(), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    echoed = json.loads(id)
    assert plugin.lines[2]["id"] == echoed
    assert type(plugin.lines[2]["id"]) is type(echoed)
    assert "result" in plugin.lines[2]
    if id.isdigit():
        assert b'"id":' + id + b"," in plugin.received


@pytest.mark.parametrize(
    "id",
    [
        b"1.0",
        b"1.5",
        b"1e3",
        b"true",
        b"null",
        b"{}",
        b"[1]",
        b"9" * 5000,
        b'"' + b"x" * 5000 + b'"',
    ],
)
@in_loop
async def test_any_other_id_is_refused_with_a_null_id(tmp_path: Path, id: bytes) -> None:
    # Includes overlong ids.
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(raw(id)), read(), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert plugin.lines[2]["id"] is None
    assert error_code(plugin.lines[2]) == -32600


@in_loop
async def test_stray_responses_are_rate_limited(tmp_path: Path) -> None:
    # Five are shown, then the count when the session ends.
    stray = numbered(b'{"jsonrpc":"2.0","result":{},"id":1', b"}\n", 100_000)
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), stray, write(R2), read()))
    harness = PluginHarness()
    async with harness.open():
        before = reset_peak_kib()
        await harness.check(plugin)
        assert peak_kib() - before < 32 * 1024
    shown = harness.warnings("protocol_violation")
    assert len(shown) == 6
    assert "100000 times" in shown[-1]


@pytest.mark.parametrize(
    ("operation", "code", "expected"),
    [
        (request(7, "run_command", script="a\0b"), -32000, "embedded null"),
        (request(7, "run_command"), -32602, "script"),
        (request(7, "run_command", script=7), -32602, "script"),
        (request(7, "put_file", path="/tmp/x", data="@@@"), -32602, "base64"),
        (request(7, "put_file", path="a\0b", data=""), -32000, "embedded null"),
        (request(7, "put_file", path="/dev/null", data=""), -32000, "regular file"),
        (request(7, "put_file", path="/proc/x/y", data=""), -32000, "can't write"),
        (request(7, "get_file", path="a\0b"), -32000, "embedded null"),
        (request(7, "get_file", path="/nowhere"), -32000, "No such file"),
        (request(7, "get_file", path="/tmp"), -32000, "directory"),
        (frame({"id": 7, "method": "get_file", "params": [1]}), -32602, "get_file"),
        (frame({"id": 7, "method": "get_file", "params": None}), -32602, "get_file"),
    ],
)
@in_loop
async def test_failed_operation_gets_an_error_response(
    tmp_path: Path, operation: bytes, code: int, expected: str
) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(operation), read(), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert error_code(plugin.lines[2]) == code
    assert expected in str(plugin.lines[2]["error"])


@in_loop
async def test_ten_thousand_round_trips_leave_nothing_behind(tmp_path: Path) -> None:
    operation = request(7, "rm_rf")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), repeat(10_000, write(operation), read()), write(R2), read()),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        session = harness.pool._sessions["demo"]  # pyright: ignore[reportPrivateUsage]  # its tables
        machine = session.connection.peer.machine  # pyright: ignore[reportPrivateUsage]
        assert machine.pending == ()
        assert machine.serving == ()
