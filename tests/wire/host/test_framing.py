"""The host's handling of lines, encodings and size limits."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.errors import ModuleError, PluginError, Reason
from preflight.events import PluginSpawned, PluginStopped
from tests.support.fake_plugin import (
    R1,
    R2,
    R3,
    Action,
    after_handshake,
    answer,
    exit_with,
    frame,
    output,
    pieces,
    read,
    sleep,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness

MIB = 1024 * 1024


def padded(size: int, id: int = 2) -> bytes:
    """Return a check response of an exact size, not counting the newline."""
    bare = answer(id, needs_change=True, message="")
    return answer(id, needs_change=True, message="x" * (size - len(bare) + 1))


async def run_check(folder: Path, *actions: Action) -> PluginHarness:
    """Assert that a check succeeds when the plugin performs these actions."""
    harness = PluginHarness()
    async with harness.open():
        assert not (
            await harness.check(write_fake_plugin(folder, *after_handshake(read(), *actions)))
        ).needs_change
    assert [event.how for event in harness.of(PluginStopped)] == ["closed"]
    return harness


@in_loop
async def test_only_newlines_delimit_frames(tmp_path: Path) -> None:
    both = output("a") + output("b") + R2
    assert (await run_check(tmp_path / "1", write(both), read())).lines == ["a", "b"]
    harness = await run_check(tmp_path / "3", pieces(both, len(both) // 3 + 1, every=0.02), read())
    assert harness.lines == ["a", "b"]


@in_loop
async def test_crlf_blank_lines_and_a_byte_order_mark(tmp_path: Path) -> None:
    # The byte order mark causes no warning.
    plugin = write_fake_plugin(
        tmp_path,
        read(),
        write(b"\xef\xbb\xbf" + R1.replace(b"\n", b"\r\n")),
        read(),
        write(b"\n   \n\r\n" + R2.replace(b"\n", b"\r\n")),
        read(),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert harness.warnings("protocol_violation") == []
    assert harness.warnings("stdout_noise") == []


@in_loop
async def test_stray_stdout_is_only_a_warning(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        write(b"Loading model...\n"),
        *after_handshake(read(), write(b"DEBUG x\n" + R2), read(), exit_with(5)),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        noise = harness.warnings("stdout_noise")
        assert [word in line for word, line in zip(("Loading", "DEBUG"), noise, strict=True)] == [
            True,
            True,
        ]
        failure = await harness.failure(plugin, "two")
    assert "2 lines of non-JSON text on stdout, starting with 'Loading model...'" in failure.message


@in_loop
async def test_broken_response_fails_its_call(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(b'{"jsonrpc":"2.0","id":2,\n'), read(), write(R3))
    )
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
        assert failure.reason is Reason.PLUGIN_PROTOCOL
        assert "can't be read" in failure.message
        await harness.check(plugin, "two")
    assert len(harness.of(PluginSpawned)) == 1
    assert "not JSON" in harness.warnings("protocol_violation")[0]


@in_loop
async def test_broken_json_without_an_id_is_a_warning(tmp_path: Path) -> None:
    # The call keeps waiting for its response.
    harness = await run_check(tmp_path, write(b'{"jsonrpc":"2.0",\n{"id":9,\n' + R2), read())
    assert len(harness.warnings("protocol_violation")) == 2


@in_loop
async def test_json_rpc_batch_is_refused_once(tmp_path: Path) -> None:
    batch = b"[" + output("a")[:-1] + b"," + output("b")[:-1] + b"]\n"
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(batch), read(), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert [line for line in plugin.lines if "error" in line] == [
        {"jsonrpc": "2.0", "id": None, "error": {"code": -32600, "message": "not a JSON object"}}
    ]


@in_loop
async def test_bytes_that_are_not_utf8_are_replaced(tmp_path: Path) -> None:
    bad = output("<>").replace(b"<>", b"<\xff\xfe>")
    harness = await run_check(tmp_path, write(bad + output("fine") + R2), read())
    assert harness.lines == ["<\ufffd\ufffd>", "fine"]
    (warnings,) = harness.warnings("protocol_violation")
    assert warnings.startswith("received text that is not UTF-8 (shown as \ufffd): ")


@in_loop
async def test_character_in_two_writes_stays_whole(tmp_path: Path) -> None:
    line = b'{"jsonrpc":"2.0","method":"output","params":{"line":"caf\xc3\xa9"}}\n'
    cut = line.index(b"\xa9")
    harness = await run_check(
        tmp_path, write(line[:cut]), sleep(0.05), write(line[cut:] + R2), read()
    )
    assert harness.lines == ["café"]


@in_loop
async def test_unusual_characters_are_kept_or_replaced(tmp_path: Path) -> None:
    # Events keep control characters; the views sanitize them.
    texts = [b"\\ud800", b"\\u2028", b"\\u0000", b"\\u001b[2J", b"a\x01b"]
    frames = b"".join(output("@").replace(b"@", text) for text in texts)
    result = answer(2, needs_change=True, message="@").replace(b"@", b"<\\udcff>")
    harness = PluginHarness()
    async with harness.open():
        completed = await harness.check(
            write_fake_plugin(tmp_path, *after_handshake(read(), write(frames + result), read()))
        )
    assert completed.message == "<?>"
    assert harness.lines == ["?", "\u2028", "\0", "\x1b[2J", "a\x01b"]
    assert all(json.dumps(line).encode("utf-8") for line in harness.lines)


@in_loop
async def test_last_duplicate_key_wins(tmp_path: Path) -> None:
    harness = await run_check(tmp_path, write(R2.replace(b'"id":2', b'"id":9,"id":2')), read())
    assert not harness.warnings("protocol_violation")


@in_loop
async def test_host_limit_also_applies_to_sending(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(R2), read())
    )  # it states no limit
    harness = PluginHarness(max_message_bytes=MIB)
    async with harness.open():
        with pytest.raises(PluginError, match="limit of 1048576 bytes") as caught:
            await harness.check(plugin, x="x" * MIB)
        assert caught.value.reason is Reason.PLUGIN_MESSAGE_TOO_LARGE
        await harness.check(plugin, "two")
        assert harness.warnings("large_message") == []
    assert b"xxx" not in plugin.received


@in_loop
async def test_size_warning_appears_once_per_method(tmp_path: Path) -> None:
    sizes = [0.79, 0.80, 0.81]
    answers = [write(padded(round(share * MIB), id)) for id, share in enumerate(sizes, 2)]
    steps = [step for response in answers for step in (read(), response)]
    harness = PluginHarness(max_message_bytes=MIB)
    plugin = write_fake_plugin(tmp_path, *after_handshake(*steps, read()))
    async with harness.open():
        await harness.check(plugin)
        assert harness.warnings("large_message") == []
        await harness.check(plugin, "two")
        await harness.check(plugin, "three")
        warnings = harness.warnings("large_message")
        assert len(warnings) == 1
        assert "the response to check from the plugin: 838.9 kB, 80 % of the limit" in warnings[0]
        assert "message 2 of its kind, earlier peaks: 828.4 kB at message 1" in warnings[0]
        assert "max_message_bytes, now 1048576" in warnings[0]


@in_loop
async def test_oversized_response_without_a_visible_id_fails_the_oldest_call(
    tmp_path: Path,
) -> None:
    line = b'{"result":{"message":"' + b"x" * 2 * MIB + b'"},"id":2}\n'
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(line), read(), write(R3), read())
    )
    harness = PluginHarness(max_message_bytes=MIB)
    async with harness.open():
        assert (await harness.failure(plugin)).reason is Reason.PLUGIN_MESSAGE_TOO_LARGE
        assert not (await harness.check(plugin, "two")).needs_change


@in_loop
async def test_nested_method_does_not_make_a_response_a_request(
    tmp_path: Path,
) -> None:
    line = b'{"result":{"method":"x","id":9,"y":"' + b"x" * 2 * MIB + b'"},"id":2}\n'
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(line), read(), write(R3), read())
    )
    harness = PluginHarness(max_message_bytes=MIB)
    async with harness.open():
        assert (await harness.failure(plugin)).reason is Reason.PLUGIN_MESSAGE_TOO_LARGE


@in_loop
async def test_frame_before_an_oversized_one_is_processed(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(), write(R2 + b'{"x":"' + b"x" * 2 * MIB + b'"}\n'), read(), write(R3), read()
        ),
    )
    harness = PluginHarness(max_message_bytes=MIB)
    async with harness.open():
        assert not (await harness.check(plugin)).needs_change
        assert not (await harness.check(plugin, "two")).needs_change


@in_loop
async def test_oversized_args_are_never_sent(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(R2), read()))
    harness = PluginHarness()
    async with harness.open():
        with pytest.raises(Exception, match="raise max_message_bytes on both sides"):
            await harness.check(plugin, x="x" * 65 * MIB)
        await harness.check(plugin, "two")
    assert plugin.received.count(b"\n") == 2


@in_loop
async def test_last_line_without_a_newline_is_still_a_frame(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(R2[:-1]), exit_with(0)))
    harness = PluginHarness()
    async with harness.open():
        assert not (await harness.check(plugin)).needs_change


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (b'{"jsonrpc":"2.0","id":2}\n', "needs_change"),
        (b'{"jsonrpc":"2.0","id":2,"result":null}\n', "needs_change"),
        (answer(2, needs_change="yes"), "needs_change"),
        (frame({"id": 2, "result": [1]}), "[1]"),
    ],
)
@in_loop
async def test_quotes_an_invalid_result(tmp_path: Path, line: bytes, expected: str) -> None:
    # A missing or null result is empty, which is invalid for a check.
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(line), read(), write(R3), read())
    )
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
        assert failure.reason is Reason.PLUGIN_PROTOCOL
        assert expected in failure.message
        await harness.check(plugin, "two")


@in_loop
async def test_apply_result_may_be_empty(tmp_path: Path) -> None:
    harness = PluginHarness()
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(),
            write(b'{"jsonrpc":"2.0","id":2}\n'),
            read(),
            write(b'{"jsonrpc":"2.0","id":3,"result":null}\n'),
            read(),
        ),
    )
    async with harness.open():
        assert (await harness.apply(plugin)).message == ""
        assert (await harness.apply(plugin, "two")).message == ""


@in_loop
async def test_error_in_a_result_is_the_modules_failure(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(), write(answer(2, needs_change=False, error="no such user")), read()
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        with pytest.raises(ModuleError, match="no such user"):
            await harness.check(plugin)
