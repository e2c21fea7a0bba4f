"""The expensive tests of ``../test_ids.py``."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.wire.sdk.test_handshake import error_of

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


@pytest.mark.parametrize(
    "key",
    [
        b"0",
        b'""',
        b'"abc"',
        b"-1",
        b"-0",
        b"9007199254740993",
        b"123456789012345678901234567890",
        '"é"'.encode(),
        b'"\\u00e9\\ud800"',
        b'"a\\/b\\""',
    ],
)
def test_echoes_ids_verbatim(spawn: Spawn, key: bytes) -> None:
    host = spawn()
    host.send(b'{"jsonrpc":"2.0", "id" : ' + key + b' ,"method":"check"}\n')
    assert host.out.line() == b'{"jsonrpc":"2.0","id":' + key + b',"result":{"needs_change":false}}'
    host.send(b'{"jsonrpc":"2.0","method":"nope","id":' + key + b"}\n")
    assert host.out.line().startswith(b'{"jsonrpc":"2.0","id":' + key + b',"error":{"code":-32601,')


@pytest.mark.parametrize("key", [b"1.0", b"1.5", b"true", b"null", b"{}", b"[1]", b"1e2"])
def test_rejects_invalid_id_types(spawn: Spawn, key: bytes) -> None:
    host = spawn()
    host.send(b'{"jsonrpc":"2.0","id":' + key + b',"method":"check"}\n')
    (frame,) = host.fence()
    assert (frame["id"], error_of(frame)[0]) == (None, -32600)


@pytest.mark.parametrize("key", ["7", 7, None, True, 1.0, "1", [1]])
def test_ignores_an_unsolicited_response(spawn: Spawn, key: object) -> None:
    host = spawn("return CheckResult(False, handle.run_command('true').stdout)")
    host.check()
    op = host.frame()
    stray = {"jsonrpc": "2.0", "id": key, "result": {"stdout": "stray", "exit_code": 0}}
    host.send(json.dumps(stray).encode() + b"\n")
    host.finish_command(op, "right")
    host.finish_command(op, "twice")
    assert host.frame()["result"] == {"needs_change": False, "message": "right"}
    host.err.wait_for(b"a response to an unknown request")
