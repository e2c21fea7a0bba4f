"""Removing control sequences and parsing colours."""

from __future__ import annotations

import unicodedata

import pytest
from hypothesis import given
from hypothesis import strategies as st

from preflight_tui.views.text.sanitize import (
    PLAIN,
    Sgr,
    one_line,
    plain,
    plain_lines,
    plain_output,
    runs,
    without_overwrites,
)


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("plain", "plain"),
        ("\x1b]0;title\x07after", "after"),
        ("\x1b]8;;http://x\x1b\\link\x1b]8;;\x1b\\", "link"),
        ("\x1b]52;c;ZXZpbA==\x07after", "after"),
        ("\x1b[2J\x1b[Hafter", "after"),
        ("\x9b2J\x9d0;x\x9cafter", "after"),
        ("a\x00b\x07c", "abc"),
        ("\x1bcreset", "reset"),
        ("\x1b(0line", "line"),
        ("\x1b[31", "[31"),
        ("\x1b]0;never ended", "]0;never ended"),
        ("50%\r100%", "100%"),
        ("abcdef\rxy", "xy"),
        ("abcdef\r", "abcdef"),
        ("downloading 50%\r\x1b[Kdone", "done"),
        ("downloading 50%\r\x1b[K", ""),
        ("abcd\b\b\bx\x1b[K", "ax"),
        ("abc\b\bxy", "axy"),
        ("\bstart", "start"),
        ("a\tb", "a       b"),
        ("abcd\te", "abcd    e"),
        ("abcdefgh\ti", "abcdefgh        i"),
        ("\x1b[31ma\x1b[0m\tb", "a       b"),
        ("日本語\tb", "日本語  b"),
        ("e\u0301\tb", "e\u0301       b"),
        ("日\u0301\tb", "日\u0301      b"),
        ("50%\rdone\tb", "done    b"),
        ("abcdefghij\rX\tY", "X       Y"),
        ("日本語\rabc", "abc"),
        ("日本\bx", "日 x"),
        ("abc\b\b\b日", "日c"),
        ("日本語\b\b\b\b\b\babc", "abc 語"),
        ("\u202edesrever\u202c", "desrever"),
        ("a\u2028b\u00a0c", "a b c"),
        ("\ud800x\ue000", "�x�"),
        ("❤\ufe0f", "❤"),
        ("[red]x[/] [@click=app.quit]", "[red]x[/] [@click=app.quit]"),
        ("two\nlines", "two lines"),
        ("", ""),
    ],
)
def test_control_sequences_are_removed_and_the_text_stays(text: str, shown: str) -> None:
    assert plain_output(text) == shown


def test_crlf_does_not_overwrite_the_previous_line() -> None:
    """SSH banners use CRLF line endings."""
    assert one_line("not allowed\r\nSystem is booting\r\n") == "not allowed System is booting"


def test_names_show_their_control_characters() -> None:
    assert (
        plain("a\x1b[31m\r\n\t\0\x7f\x9b\u202e\u2028ä")
        == r"a\x1b[31m\r\n\t\x00\x7f\x9b\u202e\u2028ä"
    )


def test_only_line_feeds_end_the_lines_of_a_message() -> None:
    assert plain_lines("a\rb\x0cc\x85\n\td\te\n") == [r"a\rb\x0cc\x85", r"        d\te"]


@pytest.mark.parametrize(
    ("codes", "appearance"),
    [
        ("1;31", Sgr(bold=True, fore=1)),
        ("2;3;4;7;9", Sgr(dim=True, italic=True, underline=True, reverse=True, strike=True)),
        ("97;104", Sgr(fore=15, back=12)),
        ("44", Sgr(back=4)),
        ("38;5;208", Sgr(fore=208)),
        ("38:5:208", Sgr(fore=208)),
        ("48;2;1;2;300", Sgr(back=(1, 2, 255))),
        ("38;5", Sgr()),
        ("38;2;1", Sgr(bold=True)),
        ("38", Sgr()),
        ("58", Sgr()),
        ("", Sgr()),
        ("1;22", Sgr()),
        ("31;39;41;49", Sgr()),
        ("4;24;3;23;7;27;9;29", Sgr()),
    ],
)
def test_sgr_attributes_are_parsed(codes: str, appearance: Sgr) -> None:
    assert runs(f"\x1b[{codes}mx") == [("x", appearance)]


def test_reset_ends_a_style_and_equal_styles_merge() -> None:
    assert runs("\x1b[31mred\x1b[0m and \x1b[0mplain") == [
        ("red", Sgr(fore=1)),
        (" and plain", PLAIN),
    ]
    assert runs("") == []


_HOSTILE = st.text(
    st.one_of(st.characters(), st.sampled_from("\x1b\x9b\x9d[]0;mJ\x07\x9c\\\r\b\t?"))
)


@given(_HOSTILE)
def test_no_control_character_ever_gets_through(text: str) -> None:
    for shown in (plain(text), one_line(text), "".join(part for part, _ in runs(text))):
        bad = [char for char in shown if unicodedata.category(char) in ("Cc", "Cf", "Zl", "Zp")]
        assert bad == []


def test_colour_code_with_thousands_of_digits_is_dropped() -> None:
    assert plain_output(f"a\x1b[{'9' * 5000}mb") == "ab"


def test_resolved_overwrites_keep_their_colours_and_spare_a_prefix() -> None:
    text = "\x1b[1;31mbar 10%\r\x1b[0;48;2;1;2;3mBA\x1b[0m\b\b\b\b_"
    assert runs(without_overwrites(text)) == runs(text)
    assert plain_output("pc  " + without_overwrites(text)) == "pc  _A"
    assert plain_output("pc  " + without_overwrites("10%\x1b[2K\x1b[Gok")) == "pc  ok"


def test_a_redraw_keeps_the_colour_that_was_set_before_it() -> None:
    assert runs("\x1b[31m10%\r20%") == [("20%", Sgr(fore=1))]


def test_a_prefix_does_not_shift_the_tab_stops() -> None:
    assert plain_output("pc  " + without_overwrites("abcde\tf")) == "pc  abcde   f"


@pytest.mark.parametrize(
    ("code", "style"),
    [("30", Sgr(fore=0)), ("40", Sgr(back=0)), ("38;5;0", Sgr(fore=0)), ("48;5;0", Sgr(back=0))],
)
def test_a_redrawn_line_keeps_the_colour_black(code: str, style: Sgr) -> None:
    assert runs(without_overwrites(f"10%\r\x1b[{code}m20%")) == [("20%", style)]
