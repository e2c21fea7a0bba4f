"""The expensive tests of ``../test_handshake.py``."""

from __future__ import annotations

import signal
from pathlib import Path

import pytest

from preflight.errors import Reason
from preflight.events import PluginReady, PluginStopped
from tests.support.fake_plugin import (
    R2,
    Action,
    FakePlugin,
    after_handshake,
    close,
    eof,
    exit_with,
    frame,
    kill,
    read,
    sleep,
    stderr,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.host.test_handshake import handshake, start_failure


@pytest.mark.parametrize(
    "first",
    [
        handshake(protocol_version=3, min_protocol_version=None),  # the host detects the mismatch
        frame({"id": 1, "error": {"code": -32010, "message": "this side v3-v3, peer v2-v2"}}),
        frame({"id": 1, "error": {"code": -32010, "message": "unsupported"}}),
        frame({"id": 1, "error": {"code": -1, "message": "protocol v3 is needed, host has v2"}}),
    ],
)
@in_loop
async def test_retries_with_version_3(tmp_path: Path, first: bytes) -> None:
    again = handshake(protocol_version=3, min_protocol_version=None)
    starts = [
        [read(), write(first), eof()],
        after_handshake(read(), write(R2), eof(), handshake=again),
    ]
    plugin = FakePlugin(tmp_path, "demo", starts)
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    offers = [line["params"] for line in plugin.lines if line["method"] == "initialize"]
    versions = [(offer["min_protocol_version"], offer["protocol_version"]) for offer in offers]
    assert versions == [(2, 2), (3, 3)]
    assert [event.protocol_version for event in harness.of(PluginReady)] == [3]
    assert [event.how for event in harness.of(PluginStopped)] == ["closed", "closed"]


@pytest.mark.parametrize("listed", ["batch", 7, {"a": 1}])
@in_loop
async def test_ignores_non_list_capabilities(tmp_path: Path, listed: object) -> None:
    first = handshake(capabilities=listed)
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(R2), read(), handshake=first)
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert harness.of(PluginReady)[0].capabilities.plugin == []


@pytest.mark.parametrize(
    ("actions", "expected"),
    [
        ([exit_with(0)], ("exited (status 0) before responding to initialize",)),
        ([read(), exit_with(0)], ("exited (status 0) before responding to initialize",)),
        (
            [stderr(b"ImportError: no module foo\n"), exit_with(3)],
            ("status 3", "ImportError: no module foo"),
        ),
        ([kill(signal.SIGKILL)], ("killed by SIGKILL before responding to initialize",)),
        ([close(1), sleep(60)], ("closed its stdout before responding to initialize",)),
        ([close(0), close(1), sleep(60)], ("closed its stdout before responding to initialize",)),
    ],
)
@in_loop
async def test_reports_an_exit_before_the_handshake(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    actions: list[Action],
    expected: tuple[str, ...],
) -> None:
    if close(1) in actions:  # the plugin never exits
        monkeypatch.setattr("preflight.plugins.timeouts.EXIT_S", 0.1)

    failure = await start_failure(tmp_path, *actions)
    assert failure.reason is Reason.PLUGIN_START
    for fragment in expected:
        assert fragment in failure.message
    assert "Traceback" not in failure.message
