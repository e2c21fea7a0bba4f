"""The host tolerates the same deviations as other protocol 2 hosts."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.errors import ModuleError, Reason
from preflight.interfaces.module import Item, ItemResult
from tests.support.fake_plugin import (
    R2,
    R3,
    after_handshake,
    answer,
    output,
    read,
    request,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness


def record(**members: object) -> bytes:
    """Return a frame with every field present, as some serializers write it."""
    fields = ("id", "method", "params", "result", "error")
    return json.dumps({name: members.get(name) for name in fields}).encode() + b"\n"


@pytest.mark.parametrize(
    ("data", "content"), [("aGVs\nbG8g\r\nd29ybGQ=\n", b"hello world"), (None, b"")]
)
@in_loop
async def test_accepts_nulls_and_wrapped_base64(
    tmp_path: Path, data: str | None, content: bytes
) -> None:
    path = tmp_path / "file"
    params = {"path": str(path), "data": data, "final": None}
    result = {"needs_change": False, "message": None, "error": None, "changes": None}
    steps = [
        read(),
        write(record(method="output", params={"line": "hi"})),
        write(record(id=9, method="put_file", params=params)),
        read(),
        write(record(id=2, result=result)),
        read(),
    ]
    harness = PluginHarness()
    async with harness.open():
        assert not (
            await harness.check(write_fake_plugin(tmp_path, *after_handshake(*steps)))
        ).needs_change
    assert path.read_bytes() == content
    assert harness.lines == ["hi"]
    assert harness.warnings("protocol_violation") == []


@in_loop
async def test_failed_check_needs_only_an_error(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(answer(2, error="no such user")), read())
    )
    harness = PluginHarness()
    async with harness.open():
        with pytest.raises(ModuleError, match="no such user"):
            await harness.check(plugin)


@in_loop
async def test_error_without_an_id_fails_the_call(tmp_path: Path) -> None:
    wrong = write(record(error={"code": -32700, "message": "invalid type: expected u32"}))
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), wrong, read(), write(R3), read()))
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
        assert failure.reason is Reason.PLUGIN_PROTOCOL
        assert "invalid type: expected u32 (-32700)" in failure.message
        await harness.check(plugin, "two")


@in_loop
async def test_unknown_id_warning_names_the_expected_id(tmp_path: Path) -> None:
    misaddressed = write(record(id="2", result={"needs_change": True}))
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), misaddressed, write(R2), read()))
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert "not pending (check has id 2)" in harness.warnings("protocol_violation")[0]


@in_loop
async def test_unknown_id_fails_the_handshake(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("preflight.plugins.rpc.peer.UNKNOWN_ID_WAIT_S", 0.1)
    plugin = write_fake_plugin(tmp_path, read(), write(R3), read())
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
    assert failure.reason is Reason.PLUGIN_PROTOCOL
    assert "id 3; expected 1" in failure.message


@pytest.mark.parametrize("text", [b"progress 50%", b'sent {"n": 1}, {"id": 3} {'])
@in_loop
async def test_accepts_frames_after_stray_text(tmp_path: Path, text: bytes) -> None:
    operation = request(7, "run_command", script="echo hi")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            *(read(), write(text + output("one")), write(text + operation), read()),
            *(write(text + R2), read()),
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert harness.lines == ["one"]
    noise = harness.warnings("stdout_noise")
    assert noise == [f"printed on stdout, not stderr: {text.decode()}"] * 3


@in_loop
async def test_batch_item_without_needs_change_fails(tmp_path: Path) -> None:
    handshake = answer(
        1,
        protocol_version=2,
        name="demo",
        version="1",
        capabilities=["preflight-tui/batch"],
    )
    results = [{"index": 0, "needs_change": False}, {"index": 1}, {"index": 2, "error": "no"}]
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(answer(2, results=results)), read(), handshake=handshake),
    )
    harness = PluginHarness()
    reported: list[ItemResult] = []
    items = [Item(index, {}) for index in range(3)]
    async with harness.open(), harness.control.scope("box/one") as scope:
        ctx = harness.context(scope)
        await harness.module(plugin).run_batch(
            items, "check", ctx, reported.append, shared=frozenset(), concurrency=1
        )
    assert [str(entry.failure or "") for entry in reported] == [
        "",
        "check_batch returned no needs_change (true or false) for this item",
        "no",
    ]
