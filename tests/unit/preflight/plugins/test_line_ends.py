"""No frame contains a character at which a common reader ends a line."""

import json

import msgspec
import pytest

from preflight.events.masking.forms import _quoted
from preflight.plugins.rpc import messages
from preflight.plugins.verify.conversation import serialize
from preflight_sdk import codec

TEXT = "é\n\r\v\f\x1c\x1d\x1e\x85\u2028\\\u2029Å"  # the last byte of Å is 0x85
RAW = msgspec.json.encode(TEXT)
FRAMES = {
    "request": lambda: messages.encode_request(1, "check", RAW),
    "notification": lambda: messages.encode_notification("cancel", RAW),
    "result": lambda: messages.encode_result(TEXT, RAW),
    "error": lambda: messages.encode_error(TEXT, 1, TEXT),
    "verify": lambda: serialize({"params": TEXT}).encode(),
    "sdk": lambda: codec.encode({TEXT: TEXT}),
    "sdk with a surrogate": lambda: codec.encode({"id": codec.Raw(RAW), "result": "\ud800"}),
}


@pytest.mark.parametrize("kind", FRAMES)
def test_frame_is_one_line_with_the_same_text(kind: str) -> None:
    (line,) = FRAMES[kind]().decode().splitlines()
    assert TEXT in json.loads(line).values()
    assert "é" in line


def test_masking_knows_a_secret_as_a_frame_spells_it() -> None:
    assert messages.escape_line_ends(RAW).decode()[1:-1] in _quoted(TEXT)
