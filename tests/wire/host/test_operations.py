"""Invalid handle operations are rejected without an internal error."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.events import Diagnostic
from tests.support.fake_plugin import R2, after_handshake, read, request, write, write_fake_plugin
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness


@pytest.mark.parametrize(
    ("method", "params"),
    [
        ("get_file", {"path": "/etc/passwd", "offset": -1}),
        ("get_file", {"path": "/etc/passwd", "offset": 0, "max_bytes": -1}),
        ("get_file", {"path": "/etc/passwd", "offset": 2**70}),
        ("get_file", {"path": 7}),
        ("get_file", {}),
        ("put_file", {"path": "/tmp/x", "data": "eHh4", "offset": -1}),
        ("put_file", {"path": "/tmp/x", "data": "no base64!"}),
        ("put_file", {"path": "/tmp/x", "data": "eHh4", "offset": 3, "final": True}),
        ("run_command", {"script": None}),
        ("run_command", {"script": "true", "parent": "2"}),
    ],
)
@in_loop
async def test_rejects_invalid_params(
    tmp_path: Path, method: str, params: dict[str, object]
) -> None:
    first_chunk = request(8, "get_file", path="/etc/passwd", offset=0, max_bytes=1)
    op = request(9, method, **params)
    steps = [read(), write(first_chunk), read(), write(op), read(), write(R2), read()]
    plugin = write_fake_plugin(tmp_path, *after_handshake(*steps))
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    (answer,) = [line for line in plugin.lines if line.get("id") == 9]
    assert answer["error"]["code"] == -32602  # pyright: ignore[reportIndexIssue]  # JSON
    assert harness.of(Diagnostic) == []


@in_loop
async def test_unawaited_operation_finishes_before_its_task(tmp_path: Path) -> None:
    marker = tmp_path / "made"
    op = request(9, "run_command", script=f"sleep 0.3; echo x > {marker}")
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(op + R2), read(), read()))
    harness = PluginHarness()
    async with harness.open():
        await harness.apply(plugin)
        assert marker.read_text() == "x\n"
    (warning,) = harness.warnings("protocol_violation")
    assert "apply returned without waiting for its run_command" in warning
