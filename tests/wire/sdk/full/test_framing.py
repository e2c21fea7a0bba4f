"""The expensive tests of ``../test_framing.py``."""

from __future__ import annotations

import json
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import C2, I1
from tests.support.waiting import TIMEOUT_S
from tests.wire.sdk.test_framing import ECHO, R2
from tests.wire.sdk.test_handshake import MARKER, error_of

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


@pytest.mark.parametrize(
    "line",
    [
        b'{"jsonrpc":"2.0","id":2,',
        b"Loading model...",
        b'{"jsonrpc":"2.0","id":2,"method":"check"} {}',
        b'{"jsonrpc":"2.0","id":2,"method":"check","params":{"args":{"x":NaN}}}',
        b'{"jsonrpc":"2.0","id":2,"method":"check","params":{"args":{"x":"\xff\xfe"}}}',
        b'{"jsonrpc":"2.0" "id":2}',
        b"[1,",
        b"\x00",
    ],
)
def test_recovers_from_invalid_json(spawn: Spawn, line: bytes) -> None:
    host = spawn()
    host.send(line + b"\n" + C2)
    first, second = sorted((host.frame(), host.frame()), key=lambda f: "result" in f)
    assert first["id"] is None
    assert error_of(first)[0] == -32700
    assert second == R2
    host.err.wait_for(b"protocol violation by the host")


@pytest.mark.parametrize(
    "line", [b"[]", b"42", b"null", b'"x"', b"[" + C2.strip() + b"," + C2.strip() + b"]", b"{}"]
)
def test_non_request_json_gets_one_error(spawn: Spawn, line: bytes) -> None:
    host = spawn()
    host.send(line + b"\n")
    frames = host.fence()
    assert [(f["id"], error_of(f)[0]) for f in frames] == [(None, -32600)]


@pytest.mark.parametrize(
    "line",
    [
        b'{"id":2,"method":"check"}',
        b'{"jsonrpc":"1.0","id":2,"method":"check"}',
        b'{"jsonrpc":2.0,"id":2,"method":"check"}',
        b'{"jsonrpc":"2.0","id":2,"method":7}',
    ],
)
def test_request_without_its_version_or_method_is_invalid(spawn: Spawn, line: bytes) -> None:
    host = spawn()
    host.send(line + b"\n")
    (frame,) = host.fence()
    assert (frame["id"], error_of(frame)[0]) == (2, -32600)


@pytest.mark.parametrize(
    "params", [b"", b',"params":null', b',"params":{}', b',"params":{"args":null}']
)
def test_missing_and_null_args_are_an_empty_object(spawn: Spawn, params: bytes) -> None:
    host = spawn("return CheckResult(args == {})")
    host.send(b'{"jsonrpc":"2.0","id":2,"method":"check"' + params + b"}\n")
    assert host.frame()["result"] == {"needs_change": True}


@pytest.mark.parametrize(
    "text", ["\ud800", "a\udfffb", "\u2028", "\x00", "\x1b[2J", "\ufeff", '"\\']
)
def test_unusual_characters_round_trip(spawn: Spawn, text: str) -> None:
    host = spawn("handle.output(args['text'] + '.'); " + ECHO)
    host.check(text=text)
    assert host.frame()["params"] == {"line": text + "."}
    last = host.until_answer(2)[-1]
    assert last["result"] == {"needs_change": False, "message": text}


def test_last_line_without_a_newline_is_a_frame(plugin_env: dict[str, str]) -> None:
    completed = subprocess.run(
        [sys.executable, str(MARKER)],
        input=I1.rstrip(),
        capture_output=True,
        env=plugin_env,
        timeout=TIMEOUT_S,
        check=False,
    )
    assert completed.returncode == 0
    assert json.loads(completed.stdout)["result"]["name"] == "marker_file"


@pytest.mark.parametrize("rest", [b"", b',"result":null', b',"result":{}'])
def test_missing_or_null_result_is_an_empty_one(spawn: Spawn, rest: bytes) -> None:
    host = spawn(
        "handle.put_file('/x', b'1'); return CheckResult(True, handle.get_file('/x').hex())"
    )
    host.check()
    for expected in ("put_file", "get_file"):
        op = host.frame()
        assert op["method"] == expected
        host.send(b'{"jsonrpc":"2.0","id":%d' % int(str(op["id"])) + rest + b"}\n")
    assert host.frame()["result"] == {"needs_change": True}
