"""The SDK's JSON codec agrees with the standard library and decodes large frames lazily."""

from __future__ import annotations

import json
import math

import pytest
from hypothesis import given
from hypothesis import strategies as st

from preflight_sdk.codec import LAZY_CHARS, Raw, decode, encode, peek, split
from preflight_sdk.errors import InvalidMessage
from tests.support.nested import LEAVES, nested

JSON = nested([*LEAVES, "\ud800", "é\udfff"])


@given(JSON)
def test_encoding_matches_the_standard_library(value: object) -> None:
    line = encode(value)
    assert b"\n" not in line
    line.decode("utf-8")
    assert json.loads(line) == value
    assert decode(line.decode()) == value


@given(st.dictionaries(st.text(), JSON, max_size=5))
def test_envelope_has_the_members_of_the_object(members: dict[str, object]) -> None:
    for text in (json.dumps(members), json.dumps(members, indent=1, ensure_ascii=False)):
        envelope = split(text.encode("utf-8", "backslashreplace").replace(b"\n", b" "))
        assert envelope.members == members


@given(st.dictionaries(st.sampled_from(["a", "id", "params"]), JSON, max_size=3))
def test_large_members_are_decoded_lazily(members: dict[str, object]) -> None:
    wrapped = {name: {"]}": [value, '"\\']} for name, value in members.items()}
    envelope = split(json.dumps({**wrapped, "padding": "x" * LAZY_CHARS}).encode())
    assert {name: envelope.value(name) for name in members} == wrapped
    assert all(envelope.members[name] is None for name in members), "nothing was decoded"


@pytest.mark.parametrize(
    "text",
    [
        "",
        " ",
        "{",
        '{"a"',
        '{"a":',
        '{"a":1',
        '{"a":1,',
        "{]",
        '{"a" 1}',
        "{1:2}",
        '{"a":1 "b":2}',
        '{"a":"',
        "{}x",
        "nul",
        "[1",
        "-",
        "NaN",
    ],
)
def test_invalid_json_is_a_parse_error(text: str) -> None:
    with pytest.raises(InvalidMessage) as caught:
        split(text.encode())
    assert caught.value.code == -32700


def test_every_truncation_is_a_parse_error() -> None:
    line = rb'{"jsonrpc":"2.0","id":2,"params":{"a":["x",1.5,null,{"b":"\u00e9"}]}}'
    for end in range(1, len(line)):
        peek(line[:end])
        with pytest.raises(InvalidMessage) as caught:
            split(line[:end])
        assert caught.value.code == -32700


def test_invalid_large_member_fails_on_access() -> None:
    envelope = split(b'{"id":7,"params":{"a":,}' + b" " * LAZY_CHARS + b"}")
    assert envelope.members["id"] == 7
    with pytest.raises(ValueError, match=r"."):
        envelope.value("params")


def test_keeps_the_id_verbatim() -> None:
    assert split(b'{"id" :  "\\u0041" }').id_text == '"\\u0041"'


def test_peek_finds_the_id_in_a_truncated_line() -> None:
    seen = peek(b'{"jsonrpc":"2.0","id":12,"result":{"data":"AAAA')
    assert seen.members == {"jsonrpc": "2.0", "id": 12}
    assert peek(b"\xff").members == {}


@pytest.mark.parametrize("value", [math.nan, math.inf, object(), {1, 2}, b"x", {1: 2}])
def test_rejects_non_json_values(value: object) -> None:
    with pytest.raises(TypeError):
        encode({"a": [value]})


def test_lone_surrogate_is_escaped_and_raw_bytes_pass() -> None:
    assert encode(["\ud800é", Raw(b'"AA=="')]) == b'["\\ud800\\u00e9","AA=="]'
    assert encode("é") == '"é"'.encode()


def test_reenables_gc_after_a_large_decode() -> None:
    import gc

    decode("[" + "1," * 600_000 + "1]")
    assert gc.isenabled()
    with pytest.raises(ValueError, match=r"."):
        decode("[" + "1," * 600_000)
    assert gc.isenabled()
