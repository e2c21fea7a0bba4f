"""Wire tracing to files and events."""

from __future__ import annotations

import base64
import json
import stat
from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.events import Diagnostic, WireFrame
from preflight.events.masking import MASK
from preflight.plugins.pool import PluginPool
from preflight.plugins.trace import WireTrace
from tests.support.fake_plugin import (
    R1,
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
from tests.support.plugin_harness import PluginHarness

SECRET = 'hun"ter2é'


def enable_trace(harness: PluginHarness, path: Path | None) -> WireTrace:
    trace = WireTrace(path, emit=harness.bus.emit, mask=harness.bus.mask)
    harness.pool = PluginPool(
        target="box", emit=harness.bus.emit, settings=harness.settings, trace=trace
    )
    return trace


def entries(path: Path) -> list[dict[str, object]]:
    return [json.loads(line) for line in path.read_text("utf-8").splitlines()]


async def test_records_every_frame_with_metadata(
    tmp_path: Path,
) -> None:
    op = request(7, "get_file", path=str(tmp_path / "gone"))
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(b"not JSON\n" + output("hi") + op), read(), write(R2)),
    )
    harness = PluginHarness()
    trace = enable_trace(harness, tmp_path / "trace")
    async with harness.open():
        await harness.check(plugin)
    trace.close()
    first, *recorded = entries(tmp_path / "trace")
    assert first == {"trace": 1}
    assert [entry["dir"] for entry in recorded] == [
        "out",
        "in",
        "out",
        "in",
        "in",
        "in",
        "out",
        "in",
    ]
    sent = [entry["frame"] for entry in recorded if entry["dir"] == "out"]
    assert sent == plugin.lines
    assert recorded[1]["frame"] == json.loads(R1)
    assert (recorded[3]["text"], recorded[3]["bytes"]) == ("not JSON", 8)
    assert recorded[5]["bytes"] == len(op) - 1
    times = [float(str(entry["t_ms"])) for entry in recorded]
    assert times == sorted(times)
    assert {(entry["plugin"], entry["target"]) for entry in recorded} == {("demo", "box")}
    assert [entry["task"] for entry in recorded] == ["", "", *["one"] * 6]
    assert stat.S_IMODE((tmp_path / "trace").stat().st_mode) == 0o600


async def test_emits_events_with_round_trip_times(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(output("x" * 5000) + R2)))
    harness = PluginHarness()
    trace = enable_trace(harness, tmp_path / "trace")
    async with harness.open():
        await harness.check(plugin)
    trace.close()
    frames = harness.of(WireFrame)
    assert [(entry.dir, entry.kind, entry.id) for entry in frames] == [
        ("out", "initialize", 1),
        ("in", "result", 1),
        ("out", "check", 2),
        ("in", "output", None),
        ("in", "result", 2),
    ]
    assert [entry.took_ms is not None for entry in frames] == [False, True, False, False, True]
    assert (len(frames[3].preview), frames[3].bytes) == (1024, len(output("x" * 5000)) - 1)


async def test_classifies_unreadable_lines(tmp_path: Path) -> None:
    large = b'{"jsonrpc":"2.0","id":3,"result":{"message":"%b"}}\n' % (b"x" * 70_000)
    broken = b'{"jsonrpc":"2.0","id":2,\n'
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(broken), read(), write(large), read())
    )
    harness = PluginHarness(max_message_bytes=65_536)
    trace = enable_trace(harness, tmp_path / "trace")
    async with harness.open():
        await harness.failure(plugin)
        await harness.failure(plugin, "two")
    trace.close()
    received = [(entry.kind, entry.id) for entry in harness.of(WireFrame) if entry.dir == "in"]
    assert received == [("result", 1), ("invalid", 2), ("oversize", 3)]


async def test_emits_the_backlog_once_enabled(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(R2), read(), write(R3)))
    harness = PluginHarness()
    trace = enable_trace(harness, None)
    async with harness.open():
        await harness.check(plugin)
        assert harness.of(WireFrame) == []
        trace.enable()
        await harness.check(plugin)
    trace.close()
    assert [(entry.dir, entry.kind, entry.id) for entry in harness.of(WireFrame)] == [
        ("out", "initialize", 1),
        ("in", "result", 1),
        ("out", "check", 2),
        ("in", "result", 2),
        ("out", "check", 3),
        ("in", "result", 3),
    ]


async def test_masks_escaped_and_base64_secrets(tmp_path: Path) -> None:
    data = base64.b64encode(f"password={SECRET}".encode()).decode()
    escaped = json.dumps({"jsonrpc": "2.0", "method": "output", "params": {"line": SECRET}})
    put = request(7, "put_file", path=str(tmp_path / "made"), data=data)
    noise = f"my {SECRET}\n".encode()
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(noise + escaped.encode() + b"\n" + put), read(), write(R2)),
    )
    harness = PluginHarness()
    harness.bus.hide(SECRET)
    trace = enable_trace(harness, tmp_path / "trace")
    async with harness.open():
        await harness.check(plugin, password=SECRET)
    trace.close()
    text = (tmp_path / "trace").read_text("utf-8")
    written = "".join(entry.preview for entry in harness.of(WireFrame))
    for form in (SECRET, json.dumps(SECRET)[1:-1], data, SECRET.replace('"', '\\"')):
        assert form not in text
        assert form not in written
    assert text.count("******") == 4
    assert (tmp_path / "made").read_bytes() == f"password={SECRET}".encode()


def test_unwritable_file_is_a_config_error(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="--trace-wire"):
        WireTrace(tmp_path / "no" / "where", emit=lambda event: None, mask=str)


async def test_full_disk_ends_the_trace_and_not_the_run(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(answer(2, needs_change=True)))
    )
    harness = PluginHarness()
    enable_trace(harness, Path("/dev/full"))
    assert not harness.of(Diagnostic), "reported before the run started"
    async with harness.open():
        assert (await harness.check(plugin)).needs_change
    (diagnostic,) = harness.of(Diagnostic)
    assert "the wire trace /dev/full is incomplete" in diagnostic.summary


async def test_deeply_nested_frame_loses_no_response(tmp_path: Path) -> None:
    secret = json.dumps(SECRET).encode()
    nested = b'{"method":"x","params":' + b"[" * 700 + secret + b"]" * 700 + b"}\n"
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(nested + R2)))
    harness = PluginHarness()
    harness.bus.hide(SECRET)
    trace = enable_trace(harness, tmp_path / "trace")
    async with harness.open():
        assert not (await harness.check(plugin)).needs_change
    trace.close()
    assert "ter2" not in (tmp_path / "trace").read_text("utf-8")


@pytest.mark.parametrize("encoded", [False, True])
def test_masks_a_secret_split_across_frames(tmp_path: Path, encoded: bool) -> None:
    harness = PluginHarness()
    harness.bus.hide("hunter2-long")
    trace = WireTrace(tmp_path / "trace", emit=harness.bus.emit, mask=harness.bus.mask)
    record = trace.tap(plugin="demo", target="box", pid=1, task=lambda: "one")
    for text in ("is hunter", "2-long!"):
        data = base64.b64encode(text.encode()).decode() if encoded else text
        frame = json.dumps({"params": {"data" if encoded else "line": data}}).encode()
        record("in", frame, len(frame))
    trace.close()
    last = entries(tmp_path / "trace")[-1]["frame"]
    assert last == {"params": {"data": MASK} if encoded else {"line": f"{MASK}!"}}


def test_number_is_masked_only_where_it_may_be_a_secret(tmp_path: Path) -> None:
    def mask(text, stream=None):
        return text.replace("4711", MASK)

    trace = WireTrace(tmp_path / "trace", emit=lambda event: None, mask=mask)
    frame = json.dumps({"id": 4711, "result": {"data": {"pins": [4711, 5]}}}).encode()
    trace.tap(plugin="demo", target="box", pid=1, task=str)("in", frame, len(frame))
    trace.close()
    masked = {"id": 4711, "result": {"data": {"pins": [MASK, 5]}}}
    assert entries(tmp_path / "trace")[1]["frame"] == masked


@pytest.mark.parametrize("given", [SECRET, "nothing secret"])
def test_old_values_are_hidden_from_a_plugin_that_has_a_secret(tmp_path: Path, given: str) -> None:
    harness, events = PluginHarness(), []
    harness.bus.hide(SECRET)
    trace = WireTrace(tmp_path / "trace", emit=events.append, mask=harness.bus.mask)
    record = trace.tap(plugin="demo", target="box", pid=1, task=str)
    old, encoded = "rotated-value", base64.b64encode(b"rotated-value").decode()
    for direction, message in [
        ("out", {"id": 1, "method": "check", "params": {"args": {"text": given}}}),
        ("out", {"id": 7, "result": {"data": encoded}}),
        ("in", {"id": 1, "result": {"changes": [{"before": old, "after": given}]}}),
    ]:
        data = json.dumps(message).encode()
        record(direction, data, len(data))
    trace.close()
    text = (tmp_path / "trace").read_text()
    assert [old in text, encoded in text] == [given != SECRET] * 2
    assert [old in str(events), encoded in str(events)] == [False, False]
