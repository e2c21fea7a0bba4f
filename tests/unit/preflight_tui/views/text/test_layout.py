"""A cut adds up the notes of earlier cuts."""

from preflight_tui.views.text.layout import Layout, more_lines
from preflight_tui.views.text.parts import text_of


def cut_after_one(last):
    lines = Layout([], 80, in_full=False).cut([[("a", "")], [("b", "")], last], 1)
    return [text_of(line).strip() for line in lines]


def test_an_earlier_note_counts_as_the_lines_that_it_replaced():
    assert cut_after_one([("  ", ""), *more_lines(40)]) == ["a", "and 41 more lines"]


def test_output_that_reads_like_a_note_is_one_line():
    assert cut_after_one([("and 40 more lines", "")]) == ["a", "and 2 more lines"]
