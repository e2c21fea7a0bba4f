"""Escape sequences inside a secret do not hide it from masking."""

import json

import pytest

from preflight.events.masking import MASK, Secrets, StreamMasker

SECRET = "tok_ABCDEF123456789"


@pytest.mark.parametrize(
    "escape", ["\x1b[m\x1b[K", "\x1b(B\x1b[m\x0f", "\x9b1m", "\x1b]8;;file:a\x1b\\", "\x1b[?25l"]
)
def test_secret_is_masked_wherever_the_sequence_is(escape):
    secrets = Secrets([SECRET])
    for at in range(1, len(SECRET)):
        text = f"a {SECRET[:at]}{escape}{SECRET[at:]} b"
        assert secrets.mask(text) == f"a {MASK} b"
        assert StreamMasker(secrets).mask([text], "task", "out") == [f"a {MASK} b"]


def test_coloured_secret_is_followed_into_the_next_chunk():
    streams = StreamMasker(Secrets([SECRET]))
    chunks = ["a \x1b[31mtok_\x1b[mAB", "CDEF123456789 b"]
    assert [streams.mask([chunk], "task", "out")[0] for chunk in chunks] == [
        f"a {MASK}",
        f"{MASK} b",
    ]


def test_secret_in_a_link_is_masked_and_other_lines_keep_their_colours():
    lines = ["\x1b[31mred\x1b[m", f"\x1b]8;;http://a/{SECRET}\x07link"]
    assert Secrets([SECRET]).mask_lines(lines) == [lines[0], lines[1].replace(SECRET, MASK)]


@pytest.mark.parametrize("spell", [json.dumps, repr])
def test_secret_is_masked_after_its_sequences_were_spelled_out(spell):
    text = spell("\x1b[01;31m\x1b[Ktok_\x1b[m\x1b[KABCDEF123456789")
    assert Secrets([SECRET]).mask(text) == spell(MASK)
