"""The expensive tests of ``../test_operations.py``."""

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
        ("get_file", {"path": "/no/such\0"}),
        ("get_file", {"path": ""}),
        ("put_file", {"path": "/tmp/\0", "data": ""}),
        ("put_file", {"path": "", "data": ""}),
        ("put_file", {"path": "/proc/none", "data": ""}),
        ("run_command", {"script": "echo \0"}),
        ("run_command", {"script": "\ud800"}),
        ("get_file", {"path": "/\ud800"}),
    ],
)
@in_loop
async def test_impossible_operation_is_not_an_internal_error(
    tmp_path: Path, method: str, params: dict[str, object]
) -> None:
    op = request(9, method, **params)
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(op), read(), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    (answer,) = [line for line in plugin.lines if line.get("id") == 9]
    if "error" in answer:
        assert answer["error"]["code"] in (-32000, -32602)  # pyright: ignore[reportIndexIssue]  # JSON
    assert harness.of(Diagnostic) == []
