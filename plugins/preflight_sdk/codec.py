"""Split a byte stream into lines, and encode and decode them as JSON."""

from __future__ import annotations

import gc
import json
import re
from contextlib import suppress
from math import isfinite

from preflight_sdk.errors import INVALID_REQUEST, PARSE_ERROR, InvalidMessage

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

LAZY_CHARS = 64 * 1024
"""In larger frames, params and results are decoded by their consumer, not the reader thread."""

_WHITESPACE = " \t\r\n"
_PAUSE_GC_CHARS = 1 << 20

HEAD_BYTES = 4096
"""The prefix of an oversized line, kept to find its id (docs/plugins/protocol.md, section 1)."""


def _reject_constant(name: str) -> object:
    """Reject NaN and Infinity, which ``json`` accepts by default."""
    raise ValueError(f"{name} is not JSON")


_scan = json.JSONDecoder(parse_constant=_reject_constant).raw_decode
_quote = json.JSONEncoder(ensure_ascii=False).encode
_quote_ascii = json.JSONEncoder().encode


class Raw:
    """Pre-encoded JSON, such as an echoed id or a quoted base64 string."""

    __slots__ = ("data",)

    def __init__(self, data: bytes) -> None:
        self.data = data


class Envelope:
    """The top-level members of a frame. Large ones are decoded on demand by :meth:`value`."""

    __slots__ = ("_spans", "_text", "id_text", "members")

    def __init__(self, text: str) -> None:
        self._text = text
        self._spans: dict[str, tuple[int, int]] = {}
        self.members: dict[str, object] = {}
        self.id_text = ""

    def __contains__(self, name: str) -> bool:
        return name in self.members

    def value(self, name: str) -> object:
        """Return a decoded member, or None if it is missing.

        Raises ValueError if it is invalid JSON or nested too deeply.
        """
        span = self._spans.get(name)
        if span is None:
            return self.members.get(name)
        return decode(self._text[span[0] : span[1]])

    def read_members(self) -> int:
        """Scan the object at the start of the text and return its end index.

        Raises ValueError or IndexError at a syntax error, keeping the members read so far.
        """
        text, i = self._text, _skip_whitespace(self._text, 0)
        if text[i] != "{":
            raise ValueError("not an object")
        i = _skip_whitespace(text, i + 1)
        if text[i] == "}":
            return i + 1
        while True:
            i = _skip_whitespace(text, self._read_member(i))
            if text[i] == "}":
                return i + 1
            if text[i] != ",":
                raise ValueError("a comma is missing")
            i = _skip_whitespace(text, i + 1)

    def _read_member(self, i: int) -> int:
        text = self._text
        if text[i] != '"':
            raise ValueError("a name is missing")
        name, i = _scan(text, i)
        i = _skip_whitespace(text, i)
        if text[i] != ":":
            raise ValueError("a colon is missing")
        start = _skip_whitespace(text, i + 1)
        value, end = self._read_value(str(name), start)
        self.members[str(name)] = value
        if name == "id":
            self.id_text = text[start:end]
        return end

    def _read_value(self, name: str, start: int) -> tuple[object, int]:
        text = self._text
        self._spans.pop(name, None)
        if len(text) <= LAZY_CHARS or text[start] not in "{[":
            try:
                return _scan(text, start)
            except RecursionError:
                pass
        end = _skip_container(text, start)
        self._spans[name] = (start, end)
        return None, end


def split(line: bytes) -> Envelope:
    """Parse a line into an envelope.

    Raises InvalidMessage: -32700 for invalid JSON or UTF-8, -32600 for a non-object.
    """
    try:
        text = line.decode("utf-8")
    except UnicodeDecodeError as exc:
        raise InvalidMessage(PARSE_ERROR, f"invalid UTF-8 at byte {exc.start}") from exc
    envelope = Envelope(text)
    try:
        if text[_skip_whitespace(text, 0)] != "{":
            decode(text)
            raise InvalidMessage(INVALID_REQUEST, "a message must be one JSON object")
        end = envelope.read_members()
    except (ValueError, IndexError) as exc:
        raise InvalidMessage(PARSE_ERROR, "invalid JSON") from exc
    if text[end:].strip(_WHITESPACE):
        raise InvalidMessage(PARSE_ERROR, "more than one value on a line")
    return envelope


def peek(head: bytes) -> Envelope:
    """Return the readable members at the start of a truncated or invalid line."""
    envelope = Envelope(head.decode("utf-8", "replace"))
    with suppress(ValueError, IndexError):
        envelope.read_members()
    return envelope


def decode(text: str) -> object:
    """Decode a JSON value. Raises ValueError if it is invalid or nested too deeply.

    The garbage collector is paused for large input, where it would triple the decoding time.
    """
    pause = len(text) > _PAUSE_GC_CHARS and gc.isenabled()
    if pause:
        gc.disable()
    try:
        value, end = _scan(text, _skip_whitespace(text, 0))
    except RecursionError as exc:
        raise ValueError("nested too deeply") from exc
    finally:
        if pause:
            gc.enable()
    if text[end:].strip(_WHITESPACE):
        raise ValueError("more than one value")
    return value


def encode(value: object) -> bytes:
    """Encode a value as one line of UTF-8 JSON, without the newline.

    Falls back to ASCII escapes if there is a lone surrogate. Raises TypeError for values that JSON
    cannot represent, including NaN.
    """
    try:
        data = b"".join(_chunks(value, _quote))
    except UnicodeEncodeError:
        data = b"".join(_chunks(value, _quote_ascii))
    # JSON allows these characters in a string, but some readers end a line at them.
    if not data.isascii():
        for end in "\x85\u2028\u2029":
            data = data.replace(end.encode(), b"\\u%04x" % ord(end))
    return data


def _chunks(value: object, quote: Callable[[str], str]) -> list[bytes]:
    match value:
        case str():
            return [quote(value).encode()]
        case None:
            return [b"null"]
        case bool():
            return [b"true" if value else b"false"]
        case int():
            return [b"%d" % value]
        case Raw():
            return [value.data]
        case float() if isfinite(value):
            return [repr(value).encode()]
        case dict():
            return _object(value, quote)  # pyright: ignore[reportUnknownArgumentType]
        case list() | tuple():
            return _array(value, quote)  # pyright: ignore[reportUnknownArgumentType]
        case _:
            raise TypeError(f"{value!r} is not JSON serializable")


def _object(value: dict[object, object], quote: Callable[[str], str]) -> list[bytes]:
    out: list[bytes] = []
    for name, member in value.items():
        if not isinstance(name, str):
            raise TypeError(f"JSON keys must be strings, not {type(name).__name__}")
        out += (b"," if out else b"{", quote(name).encode(), b":")
        out += _chunks(member, quote)
    out.append(b"}" if out else b"{}")
    return out


def _array(value: list[object] | tuple[object, ...], quote: Callable[[str], str]) -> list[bytes]:
    out: list[bytes] = []
    for item in value:
        out.append(b"," if out else b"[")
        out += _chunks(item, quote)
    out.append(b"]" if out else b"[]")
    return out


def _skip_whitespace(text: str, i: int) -> int:
    while text[i : i + 1] and text[i] in _WHITESPACE:
        i += 1
    return i


def _skip_container(text: str, start: int) -> int:
    """Return the end index of the object or array at ``start``, without decoding it."""
    flat = r'(?>[^"{}\[\]]++|"(?>[^"\\]++|\\.)*+")*+'
    inner = rf"{flat}(?>[{{\[]{flat}[}}\]]{flat})*+"
    # Skip values up to two levels deep in one match: large frames hold many small values.
    step = re.compile(rf"{flat}(?>[{{\[]{inner}[}}\]]{flat})*+([{{}}\[\]])", re.DOTALL).match
    depth, i = 1, start + 1
    while depth:
        bracket = step(text, i)
        if bracket is None:
            raise ValueError("a bracket is not closed")
        i = bracket.end()
        depth += 1 if text[i - 1] in "{[" else -1
    return i


class Oversize:
    """The prefix and total length, without the newline, of a line over the limit."""

    __slots__ = ("head", "size")

    def __init__(self, head: bytes, size: int) -> None:
        self.head = head
        self.size = size


class Framer:
    """An incremental line splitter.

    A line longer than ``limit`` bytes, not counting the newline, is discarded as it arrives and
    reported as an Oversize.
    """

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._parts: list[bytes] = []
        self._size = 0
        self._head: bytes | None = None

    def feed(self, chunk: bytes) -> list[bytes | Oversize]:
        """Return the lines that this chunk completes."""
        lines: list[bytes | Oversize] = []
        start = 0
        while (end := chunk.find(b"\n", start)) >= 0:
            self._append(chunk[start:end])
            lines.append(self._pop_line())
            start = end + 1
        if start < len(chunk):
            self._append(chunk[start:])
        return lines

    def end(self) -> list[bytes | Oversize]:
        """Return the final line if the stream ended without a newline."""
        return [self._pop_line()] if self._size else []

    def _append(self, piece: bytes) -> None:
        self._size += len(piece)
        if self._head is not None:
            return
        self._parts.append(piece)
        if self._size > self._limit:
            self._head = b"".join(self._parts)[:HEAD_BYTES]
            self._parts.clear()

    def _pop_line(self) -> bytes | Oversize:
        line = b"".join(self._parts) if self._head is None else Oversize(self._head, self._size)
        self._parts = []
        self._size = 0
        self._head = None
        return line
