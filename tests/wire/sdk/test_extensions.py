"""The SDK's behaviour with and without each protocol extension."""

from __future__ import annotations

import base64
import json
from itertools import pairwise
from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import FakeHost, Frame, members
from tests.support.waiting import wait_until
from tests.wire.sdk.test_handshake import EXTENSIONS, error_of, initialize

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


def spawn_with_extensions(
    spawn: Spawn,
    check: str = "pass",
    apply: str = "pass",
    *,
    only: list[str] = EXTENSIONS,
    limit: int | None = None,
    top: str = "",
    options: str = "",
) -> FakeHost:
    """Start a plugin with the given extensions, by default all."""
    host = spawn(check, apply, initialize=False, top=top, options=options)
    assert "result" in host.initialize(initialize_with(only, limit))
    return host


def initialize_with(names: list[str], limit: int | None = None) -> bytes:
    return initialize(protocol_version=2, capabilities=names, max_message_bytes=limit)


def test_every_op_and_line_names_its_call(spawn: Spawn) -> None:
    body = "handle.output('a'); handle.run_command('b'); handle.put_file('/c', b''); "
    host = spawn_with_extensions(spawn, body + "handle.get_file('/d')")
    host.send(b'{"jsonrpc":"2.0","id":"x\\u00e9 1","method":"check","params":{}}\n')
    for method in ("output", "run_command", "put_file", "get_file"):
        frame = host.frame()
        assert frame["method"] == method
        assert members(frame["params"])["parent"] == "xé 1"
        if "id" in frame:
            host.answer(frame, {"exit_code": 0, "data": "", "eof": True})
    assert "result" in host.frame()


def test_uses_the_base_protocol_without_extensions(spawn: Spawn) -> None:
    body = """
    handle.output('a')
    handle.run_command('b')
    handle.put_file('/c', b'1')
    handle.get_file('/d')
    return CheckResult(True, 'm', changes=[Change('/x', None, 'y')])
    """
    host = spawn(body)
    host.check()
    reported = [host.out.line()]
    for _ in range(3):
        reported.append(host.out.line())
        host.answer(json.loads(reported[-1]), {"exit_code": 0, "data": ""})
    reported.append(host.out.line())
    assert reported == [
        b'{"jsonrpc":"2.0","method":"output","params":{"line":"a"}}',
        b'{"jsonrpc":"2.0","id":1,"method":"run_command","params":{"script":"b"}}',
        b'{"jsonrpc":"2.0","id":2,"method":"put_file","params":{"path":"/c","data":"MQ=="}}',
        b'{"jsonrpc":"2.0","id":3,"method":"get_file","params":{"path":"/d"}}',
        b'{"jsonrpc":"2.0","id":2,"result":{"needs_change":true,"message":"m"}}',
    ]


def test_sends_changes_when_negotiated(spawn: Spawn) -> None:
    changes = "[Change('/x', None, 'y'), Change('/z', 'a', None)]"
    host = spawn_with_extensions(spawn, f"return CheckResult(True, changes={changes})")
    host.check()
    assert members(host.frame()["result"])["changes"] == [
        {"path": "/x", "before": None, "after": "y"},
        {"path": "/z", "before": "a", "after": None},
    ]


def test_exposes_binary_output(spawn: Spawn) -> None:
    body = """
    r = handle.run_command('x')
    return CheckResult(False, repr((r.stdout, r.stdout_bytes, r.stderr_bytes)))
    """
    host = spawn_with_extensions(spawn, body)
    host.check()
    raw = base64.b64encode(b"\xff\0").decode()
    host.answer(
        host.frame(), {"stdout": "\ufffd\0", "stdout_b64": raw, "stderr": "é", "exit_code": 0}
    )
    response = members(host.frame()["result"])["message"]
    assert response == repr(("\ufffd\0", b"\xff\0", "é".encode()))


def test_config_is_sent_once_and_reaches_every_call(spawn: Spawn) -> None:
    host = spawn_with_extensions(
        spawn, "return CheckResult(False, repr((ctx.run.id, ctx.run.dry_run, ctx.config)))"
    )
    params = {"run": {"id": "r1", "dry_run": True, "new": 1}, "config": {"a": [1]}}
    host.request(2, "configure", params)
    host.check(3)
    assert host.frame()["result"] == {}
    assert members(host.frame()["result"])["message"] == repr(("r1", True, {"a": [1]}))
    host.request(4, "configure", params)
    assert error_of(host.frame())[0] == -32011


def test_without_configure_run_and_config_are_empty(spawn: Spawn) -> None:
    host = spawn("return CheckResult(False, repr((ctx.run.id, ctx.config)))")
    host.check()
    assert members(host.frame()["result"])["message"] == "('', {})"


@pytest.mark.parametrize(
    ("body", "error"),
    [("raise InvalidParams('no endpoint')", "no endpoint"), ("1 / 0", "ZeroDivisionError: ")],
)
def test_plugin_may_refuse_its_config(spawn: Spawn, body: str, error: str) -> None:
    top = f"def configure(ctx, config):\n    assert config == ctx.config == {{'a': 1}}\n    {body}"
    options = "capabilities=[setattr(Demo, 'configure', staticmethod(configure)) or 'x']"
    host = spawn_with_extensions(spawn, top=top, options=options)
    host.request(2, "configure", {"run": {}, "config": {"a": 1}})
    assert error in str(members(host.frame()["result"])["error"])
    if "ZeroDivision" in error:
        wait_until(lambda: b"Traceback" in host.err.data)  # stderr may arrive later
    else:
        assert b"Traceback" not in host.err.data


PARAMS = """
from dataclasses import dataclass, field
from preflight_sdk.params import load

@dataclass
class Params:
    count: int = field(metadata={"minimum": 1})

@dataclass
class Config:
    url: str
"""
DECLARED = (
    "capabilities=[setattr(Demo, 'params', Params) or setattr(Demo, 'config', Config) or 'x']"
)


def test_sends_schemas_only_when_negotiated(spawn: Spawn) -> None:
    host = spawn(top=PARAMS, options=DECLARED, initialize=False)
    result = members(host.initialize(initialize_with(EXTENSIONS))["result"])
    assert members(result["params_schema"])["properties"] == {
        "count": {"type": "integer", "minimum": 1}
    }
    assert members(result["config_schema"])["required"] == ["url"]
    other = spawn(top=PARAMS, options=DECLARED, initialize=False)
    result = members(other.initialize(initialize_with(["preflight-tui/batch"]))["result"])
    assert "params_schema" not in result


def test_bad_params_are_the_tasks_error_without_a_traceback(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn, "load(Params, args)", top=PARAMS, options=DECLARED)
    host.check(count=0)
    assert host.frame()["result"] == {
        "error_depends_on": [],
        "needs_change": False,
        "error": "count must be at least 1, not 0",
    }
    host.fence()
    assert b"Traceback" not in host.err.data


def test_unsupported_field_type_fails_the_handshake(
    spawn: Spawn,
) -> None:
    top = PARAMS.replace("count: int", "count: set")
    host = spawn(top=top, options=DECLARED, initialize=False)
    code, message = error_of(host.initialize(initialize_with(EXTENSIONS)))
    assert code == -32603
    assert "count: " in message
    assert "result" in host.initialize()  # a host without the extension needs no schema


def test_schema_over_the_hosts_limit_fails_the_handshake(spawn: Spawn) -> None:
    top = PARAMS.replace('"minimum": 1', '"description": "x" * 5000')
    host = spawn(top=top, options=DECLARED, initialize=False)
    code, message = error_of(host.initialize(initialize_with(EXTENSIONS, 4096)))
    assert code == -32020
    assert "over the limit of 4096 bytes" in message


def acknowledge_chunks(host: FakeHost, method: str) -> list[Frame]:
    """Acknowledge every chunk until the call ends."""
    chunks: list[Frame] = []
    while "method" in (frame := host.frame()):
        assert frame["method"] == method
        chunks.append(members(frame["params"]))
        host.answer(frame, {})
    assert "error" not in members(frame["result"]), frame
    return chunks


@pytest.mark.parametrize("source", ["data", "io.BytesIO(data)"])
def test_uploads_a_large_file_in_chunks(spawn: Spawn, source: str) -> None:
    body = f"import io; data = bytes(range(256)) * 100; handle.put_file('/x', {source})"
    host = spawn_with_extensions(spawn, body, limit=8192)
    host.check()
    chunks = acknowledge_chunks(host, "put_file")
    data = [base64.b64decode(str(chunk["data"])) for chunk in chunks]
    assert b"".join(data) == bytes(range(256)) * 100
    assert [chunk["offset"] for chunk in chunks] == [
        sum(map(len, data[:n])) for n in range(len(data))
    ]
    assert [chunk["final"] for chunk in chunks] == [False] * (len(chunks) - 1) + [True]
    assert len(host.out.data) > len(chunks) * 100
    assert max(map(len, bytes(host.out.data).split(b"\n"))) <= 8192 * 0.8


def test_uploads_a_small_file_in_one_message(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn, "import io; handle.put_file('/x', io.BytesIO(b'1'))")
    host.check()
    ((chunk,)) = acknowledge_chunks(host, "put_file")
    assert chunk == {"path": "/x", "data": "MQ==", "parent": 2}


def test_oversized_file_without_chunks_reports_both_sizes(
    spawn: Spawn,
) -> None:
    body = """
    import io
    for data in (b"1" * 30000, io.BytesIO(b"1" * 30000)):
        try:
            handle.put_file("/x", data)
        except MessageTooLarge as exc:
            handle.output(str(exc))
    """
    host = spawn_with_extensions(spawn, body, only=[], limit=8192)
    host.check()
    for _ in range(2):
        line = str(members(host.frame()["params"])["line"])
        assert "put_file: a message of 40" in line
        assert "over the limit of 8192 bytes" in line


@pytest.mark.parametrize("into", [False, True])
def test_downloads_in_chunks(spawn: Spawn, into: bool) -> None:
    body = """
    import io
    file = io.BytesIO() if INTO else None
    data = handle.get_file('/x', into=file)
    return CheckResult(False, (file.getvalue() if file else data).decode())
    """
    host = spawn_with_extensions(spawn, body.replace("INTO", str(into)), limit=8192)
    host.check()
    for offset, text, eof in ((0, b"ab", False), (2, b"c", False), (3, b"", True)):
        frame = host.frame()
        params = members(frame["params"])
        assert params["offset"] == offset
        assert 0 < int(str(params["max_bytes"])) < 8192
        data = base64.b64encode(text).decode()
        host.answer(frame, {"data": data, "size": 3, "eof": eof})
    assert members(host.frame()["result"])["message"] == "abc"


def test_chunks_are_not_interleaved_with_other_operations(spawn: Spawn) -> None:
    body = """
    threads = [threading.Thread(target=handle.put_file, args=(f"/{n}", b"x" * 20000))
               for n in range(3)]
    for t in threads: t.start()
    for t in threads: t.join()
    """
    host = spawn_with_extensions(spawn, body, limit=8192)
    host.check()
    paths = [str(chunk["path"]) for chunk in acknowledge_chunks(host, "put_file")]
    assert len(paths) > 6
    assert sum(entry != other for entry, other in pairwise(paths)) == 2


def test_cancel_stops_a_chunked_upload(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn, "handle.put_file('/x', b'x' * 20000)", limit=8192)
    host.check()
    host.answer(host.frame(), {})
    op = host.frame()
    host.cancel()
    assert host.frame()["params"] == {"id": op["id"]}
    assert error_of(host.frame())[0] == -32800
    assert host.fence() == []


def test_a_traceback_begins_in_the_plugin(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn, "{}['oops']")
    host.check()
    wait_until(lambda: b"KeyError: 'oops'" in host.err.data)
    assert host.err.data.count(b'  File "') == 1
