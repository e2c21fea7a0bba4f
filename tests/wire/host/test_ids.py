"""The host's handling of ids and ordering for a plugin's requests."""

from __future__ import annotations

from pathlib import Path

from preflight.events import Diagnostic, PluginSpawned
from preflight.interfaces.target import Become, Sink
from preflight.targets.local.target import LocalTarget
from tests.support.fake_plugin import (
    R2,
    R3,
    after_handshake,
    frame,
    numbered,
    output,
    read,
    request,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness


def raw(id: bytes, script: str = "echo hi") -> bytes:
    """Return a run_command request whose id is exactly this text."""
    return request(0, "run_command", script=script).replace(b'"id": 0', b'"id": ' + id)


def error_code(line: dict[str, object]) -> int:
    """Return the code of an error response."""
    return line["error"]["code"]


@in_loop
async def test_id_spaces_are_independent(tmp_path: Path) -> None:
    operations = request(2, "run_command", script="echo hi")
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(operations), read(), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        assert not (await harness.check(plugin)).needs_change
    assert plugin.lines[2] == {
        "jsonrpc": "2.0",
        "id": 2,
        "result": {"stdout": "hi\n", "stderr": "", "exit_code": 0},
    }


@in_loop
async def test_duplicate_id_in_flight_is_refused_and_may_be_used_afterwards(
    tmp_path: Path,
) -> None:
    slow = raw(b"7", "sleep 0.3; echo one")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(), write(slow + raw(b"7")), read(2), write(raw(b"7")), read(), write(R2), read()
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    first, second, third = plugin.lines[2:]
    assert error_code(first) == -32600
    assert "one" in str(second["result"])
    assert "hi" in str(third["result"])


@in_loop
async def test_output_keeps_its_order_and_comes_before_the_result(tmp_path: Path) -> None:
    lines = numbered(b'{"jsonrpc":"2.0","method":"output","params":{"line":"', b'"}}\n', 1000)
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), lines, write(R2), read()))
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        assert harness.lines == [str(number) for number in range(1000)]


@in_loop
async def test_output_outside_a_call_belongs_to_no_task(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(), write(R2), read(), write(output("mine") + R3 + output("late")), read()
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        assert harness.lines == []
        await harness.check(plugin, "two")
    assert harness.lines == ["mine"]
    assert "late" in harness.warnings("protocol_violation")[0]


@in_loop
async def test_unknown_method_is_refused_and_an_unknown_notification_ignored(
    tmp_path: Path,
) -> None:
    frames = frame({"method": "rm_rf"}) + request(7, "rm_rf") + request(8, "x" * 100_000)
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(frames), read(2), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert [error_code(line) for line in plugin.lines[2:]] == [-32601, -32600]
    assert len(plugin.received) < 3000


@in_loop
async def test_second_operation_waits_its_turn(tmp_path: Path) -> None:
    log = tmp_path / "log"
    script = f"echo in >> {log}; sleep 0.1; echo out >> {log}"
    operations = b"".join(request(id, "run_command", script=script) for id in (7, "eight", 9))
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(operations), read(3), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert [line["id"] for line in plugin.lines[2:]] == [7, "eight", 9]
    assert log.read_text(encoding="ascii").split() == ["in", "out"] * 3


@in_loop
async def test_operation_outside_a_call_starts_nothing(tmp_path: Path) -> None:
    # Includes an operation that arrives in the same read as the response.
    operations = request(7, "run_command", script=f"touch {tmp_path}/started")
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(R2 + operations), read(2), write(R3), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        await harness.check(plugin, "two")
    (refusal,) = [line for line in plugin.lines if "error" in line]
    assert (refusal["id"], error_code(refusal)) == (7, -32000)
    assert not (tmp_path / "started").exists()


class FailingTarget(LocalTarget):
    """A target that raises an unexpected exception."""

    async def get_file(
        self,
        path: str,
        *,
        into: Sink | None = None,
        limit_bytes: int | None = None,
        become: Become | None = None,
    ) -> bytes:
        raise LookupError("injected bug")


@in_loop
async def test_bug_in_an_operation_ends_neither_the_call_nor_the_target(tmp_path: Path) -> None:
    operation = request(7, "get_file", path="/x")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(operation), read(), write(R2), read(), write(R3), read()),
    )
    harness = PluginHarness(target=FailingTarget("box"))
    async with harness.open():
        await harness.check(plugin)
        await harness.check(plugin, "two")
    assert error_code(plugin.lines[2]) == -32603
    (bug,) = harness.of(Diagnostic)
    assert "injected bug" in bug.summary
    assert "get_file" in bug.detail
    assert len(harness.of(PluginSpawned)) == 1


@in_loop
async def test_output_consumer_error_loses_no_response(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(output("a") + output("b") + R2), read())
    )
    harness = PluginHarness()

    def broken(line: str) -> None:
        if line == "a":
            raise LookupError("injected bug")

    harness.on_line = broken
    async with harness.open():
        await harness.check(plugin)
    assert harness.lines == ["a", "b"]
    assert "injected bug" in harness.of(Diagnostic)[0].summary


@in_loop
async def test_files_are_transferred_unchanged(tmp_path: Path) -> None:
    location = tmp_path / "new" / "file"
    put = request(7, "put_file", path=str(location), data="AP+ACg==")
    empty = request(8, "put_file", path=f"{location}2", data="")
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            *(read(), write(put + empty), read(2)),
            *(write(request(9, "get_file", path=str(location))), read()),
            *(write(request(10, "get_file", path=f"{location}2")), read(), write(R2), read()),
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert location.read_bytes() == b"\0\xff\x80\n"
    assert [line["result"] for line in plugin.lines[2:]] == [
        {},
        {},
        {"data": "AP+ACg=="},
        {"data": ""},
    ]


@in_loop
async def test_output_that_is_not_utf8_is_replaced_and_exit_codes_are_results(
    tmp_path: Path,
) -> None:
    operation = request(7, "run_command", script="printf '\\377'; echo no >&2; exit 3")
    killed = request(8, "run_command", script="kill -9 $$")
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(operation + killed), read(2), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    first, second = (line["result"] for line in plugin.lines[2:])
    assert first == {"stdout": "\ufffd", "stderr": "no\n", "exit_code": 3}
    assert second == {"stdout": "", "stderr": "", "exit_code": 137}
