"""Parse and encode JSON-RPC messages.

Only the envelope is decoded. Params and results stay raw until needed, because decoding 32 MiB of
small objects would block the event loop for seconds. See docs/plugins/protocol.md.
"""

from __future__ import annotations

import json
import math
import re
from itertools import islice
from typing import TypeAlias, TypeVar, cast

import msgspec

from preflight.events.masking.excerpts import excerpt, excerpt_of_end

PARSE_ERROR = -32700
INVALID_REQUEST = -32600
METHOD_NOT_FOUND = -32601
INVALID_PARAMS = -32602
INTERNAL_ERROR = -32603
OP_FAILED = -32000
NO_TARGET = -32001
NO_COMMON_VERSION = -32010
TOO_LARGE = -32020
CANCELLED = -32800

Id: TypeAlias = int | str

_EMPTY = msgspec.Raw(b"{}")
_NULL = b"null"
_NOTIFICATIONS = frozenset({"cancel", "output", "progress", "task_progress"})
# Ids and method names are stored and quoted, so their size is limited.
_MAX_NAME_BYTES = 256
_QUOTED_BYTES = 200  # excerpt of a malformed error
_HEAD_BYTES = 4096  # how much of a broken line is searched for an id
_MAX_FRAME_STARTS = 4  # candidates to try in a line of stray output
_FRAME_START = re.compile(rb'\{\s*"(?:jsonrpc|id|method|params|result|error)"\s*:')
_TOKEN = re.compile(rb'"(?:[^"\\]|\\.)*"|[{}\[\]:,"]|[^\s"{}\[\]:,]+', re.DOTALL)

T = TypeVar("T")


class RpcError(Exception):
    """A JSON-RPC error response. A ``kind`` is sent in its ``data``."""

    def __init__(self, code: int, message: str, kind: str = "") -> None:
        super().__init__(message)
        self.kind = kind
        self.code = code
        self.message = message


class Request(msgspec.Struct, frozen=True):
    """An incoming request."""

    id: Id
    method: str
    params: msgspec.Raw


class Notification(msgspec.Struct, frozen=True):
    """An incoming notification, which gets no response."""

    method: str
    params: msgspec.Raw


class Response(msgspec.Struct, frozen=True):
    """An incoming response. ``result`` is meaningful only if ``error`` is None."""

    id: Id
    result: msgspec.Raw
    error: tuple[int, str] | None = None


class Invalid(msgspec.Struct, frozen=True):
    """A line that violates the protocol.

    ``json`` is False for non-JSON text, usually a stray print. ``response_id`` identifies the
    request that the line appears to answer. ``error`` is an error that the peer sent without an id.
    """

    reason: str
    json: bool = True
    needs_response: bool = False
    response_id: Id | None = None
    error: tuple[int, str] | None = None


Message: TypeAlias = Request | Notification | Response | Invalid


class _Envelope(msgspec.Struct):
    id: msgspec.Raw | msgspec.UnsetType = msgspec.UNSET
    method: msgspec.Raw | msgspec.UnsetType = msgspec.UNSET
    params: msgspec.Raw | msgspec.UnsetType = msgspec.UNSET
    result: msgspec.Raw | msgspec.UnsetType = msgspec.UNSET
    error: msgspec.Raw | msgspec.UnsetType = msgspec.UNSET


class _Error(msgspec.Struct):
    code: int = INTERNAL_ERROR
    message: str = ""


_decode_envelope = msgspec.json.Decoder(_Envelope).decode
_decode_text = msgspec.json.Decoder(str).decode


def parse(line: bytes) -> Message:
    """Parse one line. Never raises."""
    try:
        envelope = _decode_envelope(line)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        if line.lstrip()[:1] != b"{":
            return _unreadable(line)  # fast path for stray output, which can be huge
        try:
            envelope = _decode_envelope(_repair_json(line))
        except (ValueError, RecursionError):
            return _unreadable(line)
    method = _non_null(envelope.method)
    if method is not None:
        return _parse_call(envelope, bytes(method))
    if envelope.id is not msgspec.UNSET:
        return _parse_response(envelope)
    return Invalid("neither a method nor an id")


def bad_utf8(line: bytes) -> bytes:
    """Return the text around the first invalid UTF-8 byte, or empty bytes if there is none."""
    if line.isascii():
        return b""
    try:
        line.decode()
    except UnicodeDecodeError as exc:
        before = excerpt_of_end(line[: exc.start].decode(), _QUOTED_BYTES // 2)
        return (before + excerpt(line[exc.start :], _QUOTED_BYTES // 2)).encode()
    return b""


def find_frame_start(line: bytes) -> int:
    """Return the offset of a frame that follows stray text on the same line, or 0.

    This happens when a plugin prints progress without a newline. The frame must contain
    ``jsonrpc``, because a log entry may also have an ``id``.
    """
    if b'"jsonrpc"' not in line:
        return 0
    for match in islice(_FRAME_START.finditer(line), _MAX_FRAME_STARTS):
        if not isinstance(parse(line[match.start() :]), Invalid):
            return match.start()
    return 0


def peek_method_and_id(head: bytes) -> tuple[str, Id | None]:
    """Return the top-level method and id of a possibly truncated line.

    A missing method is an empty string, and a missing id is None.
    """
    method, id = "", None
    depth, previous, key = 0, b"", b""
    for match in _TOKEN.finditer(head):
        token = match.group()
        if token == b'"' or (match.end() == len(head) and token[:1].isalnum()):
            break  # truncated token
        if token in b"{[":
            depth += 1
        elif token in b"}]":
            depth -= 1
        elif depth == 1:
            if token in b":,":
                key = previous if token == b":" else b""
            elif key == b'"id"' and id is None:
                id = _read_id(token)
            elif key == b'"method"' and not method and token[:1] == b'"':
                method = token[1:-1].decode("utf-8", "replace")[:_MAX_NAME_BYTES]
        previous = token
    return method, id


def escape_line_ends(data: bytes) -> bytes:
    """Escape the characters that JSON allows in a string, but at which some readers end a line.

    Among them are Node 24's ``readline``, Java's ``Scanner`` and Python's ``splitlines``.
    """
    if not data.isascii():
        for end in "\x85\u2028\u2029":
            data = data.replace(end.encode(), b"\\u%04x" % ord(end))
    return data


def encode_request(id: int, method: str, params: bytes) -> bytes:
    """Encode a request. ``params`` is already JSON."""
    frame = b'{"jsonrpc":"2.0","id":%d,"method":"%b","params":%b}' % (id, method.encode(), params)
    return escape_line_ends(frame)


def encode_notification(method: str, params: bytes) -> bytes:
    """Encode a notification. ``params`` is already JSON."""
    frame = b'{"jsonrpc":"2.0","method":"%b","params":%b}' % (method.encode(), params)
    return escape_line_ends(frame)


def encode_result(id: Id, result: bytes) -> bytes:
    """Encode a response. ``result`` is already JSON."""
    frame = b'{"jsonrpc":"2.0","id":%b,"result":%b}' % (_encode_id(id), result)
    return escape_line_ends(frame)


def encode_error(id: Id | None, code: int, message: str, kind: str = "") -> bytes:
    data = {"data": {"kind": kind}} if kind else {}
    error = msgspec.json.encode({"code": code, "message": message, **data})
    frame = b'{"jsonrpc":"2.0","id":%b,"error":%b}' % (_encode_id(id), error)
    return escape_line_ends(frame)


def _parse_call(envelope: _Envelope, raw: bytes) -> Message:
    if len(raw) > _MAX_NAME_BYTES:
        return Invalid("the method name is too long", needs_response=True)
    try:
        method = _decode_text(raw)
    except (msgspec.DecodeError, UnicodeDecodeError):
        return Invalid("the method is not a string", needs_response=True)
    params = _non_null(envelope.params) or _EMPTY
    if envelope.id is msgspec.UNSET or (
        method in _NOTIFICATIONS and _non_null(envelope.id) is None
    ):
        return Notification(method, params)
    id = _read_id(bytes(envelope.id))
    if id is None:
        return Invalid("an id must be a string or an integer", needs_response=True)
    return Request(id, method, params)


def _parse_response(envelope: _Envelope) -> Message:
    id = None if envelope.id is msgspec.UNSET else _read_id(bytes(envelope.id))
    raw_error = _non_null(envelope.error)
    error = None if raw_error is None else _read_error(bytes(raw_error))
    if id is None:
        return Invalid("a response without a usable id", error=error)
    # The Go SDK leaves an empty result out.
    return Response(id, (None if error else _non_null(envelope.result)) or _EMPTY, error)


def _read_error(raw: bytes) -> tuple[int, str]:
    try:
        error = decode(raw, _Error)
    except ValueError:
        error = _Error(message=f"malformed error: {excerpt(raw, _QUOTED_BYTES)}")
    return error.code, error.message


def _non_null(member: msgspec.Raw | msgspec.UnsetType) -> msgspec.Raw | None:
    """Return an envelope member, or None if it is absent or null."""
    if member is msgspec.UNSET:
        return None
    view = memoryview(member)  # avoid copying a large result
    return None if len(view) == len(_NULL) and bytes(view) == _NULL else member


def _encode_id(id: Id | None) -> bytes:
    # Ids must be echoed exactly, and msgspec cannot encode integers over 64 bits.
    return b"%d" % id if isinstance(id, int) else msgspec.json.encode(id)


def _read_id(raw: bytes) -> Id | None:
    if len(raw) > _MAX_NAME_BYTES:
        return None
    if raw.isdigit():
        return int(raw)
    try:
        value = msgspec.json.decode(raw)
    except (msgspec.DecodeError, UnicodeDecodeError):
        return None
    return value if isinstance(value, int | str) and not isinstance(value, bool) else None


def _unreadable(line: bytes) -> Invalid:
    first = line.lstrip()[:1]
    try:
        json.loads(line)
    except (ValueError, RecursionError):
        method, id = peek_method_and_id(line[:_HEAD_BYTES])
        return Invalid("not JSON", json=first in (b"{", b"["), response_id=None if method else id)
    # An array may be a JSON-RPC batch that expects a response. A scalar is stray output.
    return Invalid("not a JSON object", json=first == b"[", needs_response=first == b"[")


def decode(raw: msgspec.Raw | bytes, kind: type[T]) -> T:
    """Decode params or a result leniently. Raises ``ValueError``.

    Lone surrogates and invalid UTF-8 are replaced, since they usually come from command output.
    Null members count as absent, which is how many languages write them.
    """
    try:
        return msgspec.json.decode(raw, type=kind)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as exc:
        text = bytes(raw)
        if isinstance(exc, msgspec.ValidationError) and b"null" not in text:
            raise
        try:
            return msgspec.json.decode(_repair_json(text), type=kind)
        except RecursionError as exc:
            raise ValueError(str(exc)) from exc


def _repair_json(text: bytes) -> bytes:
    """Convert sloppy JSON to strict JSON. Raises ``ValueError``.

    Repairs lone surrogates, invalid UTF-8, raw control characters and NaN, and drops null members.
    """
    value = json.loads(text.decode("utf-8", "replace"), strict=False)
    return json.dumps(_repair_value(value), ensure_ascii=False).encode()


def _repair_value(value: object) -> object:
    if isinstance(value, str):
        return value.encode("utf-8", "replace").decode()
    if isinstance(value, list):
        return [_repair_value(item) for item in cast("list[object]", value)]
    if isinstance(value, dict):
        pairs = cast("dict[str, object]", value).items()
        clean = ((str(_repair_value(key)), _repair_value(item)) for key, item in pairs)
        return {key: item for key, item in clean if item is not None}
    if isinstance(value, float) and not math.isfinite(value):
        return None
    return value
