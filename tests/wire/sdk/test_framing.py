"""Lines, encodings and everything that is not a frame."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import C2, I1
from tests.wire.sdk.test_handshake import error_of

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn

R2 = {"jsonrpc": "2.0", "id": 2, "result": {"needs_change": False}}
ECHO = "return CheckResult(False, args['text'])"


def test_two_frames_in_one_write_and_one_frame_in_three(spawn: Spawn) -> None:
    host = spawn()
    host.send(C2 + C2.replace(b'"id":2', b'"id":3'))
    assert [host.frame()["id"], host.frame()["id"]] == [2, 3]
    for piece in (C2[:10], C2[10:50], C2[50:]):
        host.send(piece)
    assert host.frame() == R2


def test_frame_byte_by_byte(spawn: Spawn) -> None:
    host = spawn(initialize=False)
    for byte in I1 + b"":
        host.send(bytes([byte]))
    assert host.frame()["id"] == 1


def test_crlf_blank_lines_and_a_byte_order_mark(spawn: Spawn) -> None:
    host = spawn(initialize=False)
    host.send(b"\xef\xbb\xbf" + I1)
    assert "result" in host.frame()
    host.send(b"\n   \n\t\r\n\r\n" + C2.replace(b"\n", b"\r\n"))
    assert host.frame() == R2
    assert host.fence() == []


@pytest.mark.parametrize("params", [b"[]", b"7", b'{"args":[]}', b'{"args":"x"}'])
def test_rejects_non_object_params_and_args(spawn: Spawn, params: bytes) -> None:
    host = spawn()
    host.send(b'{"jsonrpc":"2.0","id":2,"method":"check","params":' + params + b"}\n")
    frame = host.frame()
    assert (frame["id"], error_of(frame)[0]) == (2, -32602)


def test_character_split_between_two_writes_is_whole(spawn: Spawn) -> None:
    host = spawn(ECHO)
    line = '{"jsonrpc":"2.0","id":2,"method":"check","params":{"args":{"text":"é€😀"}}}\n'.encode()
    for cut in range(line.index("é".encode()), line.index(b'"}}')):
        host.send(line[:cut])

        host.send(line[cut:])
        assert host.frame()["result"] == {"needs_change": False, "message": "é€😀"}


def test_last_duplicate_key_wins(spawn: Spawn) -> None:
    host = spawn()
    host.send(b'{"jsonrpc":"2.0","id":2,"id":3,"method":"apply","method":"check"}\n')
    assert host.frame() == {**R2, "id": 3}


@pytest.mark.parametrize(
    ("result", "expected"),
    [
        ([], "not an object"),
        ({"exit_code": "0"}, "exit_code '0' is not an integer"),
        ({"stdout": 7}, "stdout in the host's response is not a string"),
    ],
)
def test_result_of_the_wrong_shape_fails_the_op_alone(
    spawn: Spawn, result: object, expected: str
) -> None:
    host = spawn("handle.run_command('true')")
    host.check()
    host.answer(host.frame(), result)
    assert expected in str(host.frame()["result"])


def test_answer_that_cannot_be_read_fails_its_op_instead_of_hanging_it(spawn: Spawn) -> None:
    host = spawn("handle.run_command('true')")
    for tail in (b'"result":{"stdout":"\xff"}}', b'"result":{"stdout":}', b'"result":'):
        host.check()
        op = host.frame()
        host.send(b'{"jsonrpc":"2.0","id":%d,' % int(str(op["id"])) + tail + b"\n")
        assert "can't be read" in str(host.frame()["result"])


def test_error_answer_becomes_the_tasks_error(spawn: Spawn) -> None:
    host = spawn("handle.run_command('true')")
    host.check()
    op = host.frame()
    error = {"code": -32000, "message": "ssh: connection lost"}
    host.send(json.dumps({"jsonrpc": "2.0", "id": op["id"], "error": error}).encode() + b"\n")
    assert host.frame()["result"] == {"needs_change": False, "error": "ssh: connection lost"}


def test_deep_nesting_is_refused_with_the_requests_own_id(spawn: Spawn) -> None:
    host = spawn()
    deep = b"[" * 30_000 + b"]" * 30_000
    host.send(b'{"jsonrpc":"2.0","method":"check","params":{"args":{"x":' + deep + b'}},"id":2}\n')
    frame = host.frame()
    assert (frame["id"], error_of(frame)[0]) == (2, -32602)


def test_violation_logging_is_rate_limited(spawn: Spawn) -> None:
    host = spawn()
    host.send(b"x" * 1000 + b"\n")
    host.send(b"y\n" * 100)
    assert len(host.fence()) == 101
    host.close_stdin()
    shown = host.err.wait_end()
    assert shown.count(b"protocol violation") == 20
    assert b"further violations" in shown
    assert b"x" * 200 in shown
    assert b"x" * 201 not in shown
