"""Encode and decode events as NDJSON."""

from __future__ import annotations

import re
from functools import cache
from typing import cast

import msgspec

from preflight.events.types import AnyEvent, Event, EventWithFacts

_encoder = msgspec.json.Encoder()
_C1_CONTROL = re.compile(rb"\xc2[\x80-\x9f]")  # JSON allows these raw, but terminals obey them


@cache
def _decoder() -> msgspec.json.Decoder[AnyEvent]:
    """Build the decoder on first use, since most runs only write events."""
    return msgspec.json.Decoder(AnyEvent)


def encode(event: Event) -> bytes:
    """Encode an event as one line of JSON, including the newline."""
    return to_json(event) + b"\n"


def to_json(value: object) -> bytes:
    """Encode data as JSON. Lone surrogates, as in a non-UTF-8 path, become ``?``."""
    try:
        data = _encoder.encode(value)
    except UnicodeEncodeError:
        data = _encoder.encode(_replace_surrogates(msgspec.to_builtins(value)))
    if b"\xc2" not in data:
        return data
    return _C1_CONTROL.sub(lambda match: b"\\u%04x" % match[0][1], data)


def _replace_surrogates(value: object) -> object:
    """Replace lone surrogates in all nested strings."""
    if isinstance(value, str):
        return value.encode("utf-8", "replace").decode()
    if isinstance(value, list):
        return [_replace_surrogates(item) for item in cast("list[object]", value)]
    if isinstance(value, dict):
        pairs = cast("dict[object, object]", value).items()
        return {_replace_surrogates(key): _replace_surrogates(item) for key, item in pairs}
    return value


def decode(line: bytes) -> AnyEvent | None:
    """Decode one line of a run record; return ``None`` if it is truncated or unknown.

    This lets readers skip event types added by a newer engine.
    """
    event = decode_as_stored(line)
    if isinstance(event, EventWithFacts) and not event.has_facts:
        from preflight.events.from_text import with_facts  # its patterns would slow every start

        return with_facts(event)
    return event


def decode_as_stored(line: bytes) -> AnyEvent | None:
    """Like :func:`decode`, but without filling the fields that an older release did not write."""
    try:
        return _decoder().decode(line)
    except (msgspec.DecodeError, UnicodeDecodeError):
        return None
