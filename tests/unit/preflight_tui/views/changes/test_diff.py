"""The rendering of diffs."""

from __future__ import annotations

import random

import pytest

from preflight.events import Change
from preflight_tui.views.changes import diff
from preflight_tui.views.changes.diff import diff_lines


def _texts(*changes: Change) -> list[str]:
    return ["".join(text for text, _ in line) for line in diff_lines(list(changes))]


@pytest.mark.parametrize(
    ("before", "after", "word"),
    [(None, "a", "new"), ("a", None, "removed"), ("a", "b", "changed")],
)
def test_change_is_labelled_new_removed_or_changed(
    before: str | None, after: str | None, word: str
) -> None:
    assert _texts(Change(path="/etc/motd", before=before, after=after))[0] == f"/etc/motd  {word}"


def test_added_and_removed_lines_differ_in_sign_and_style() -> None:
    lines = diff_lines([Change(path="f", before="same\nold", after="same\nnew")])
    assert [("-old", "error")] in lines
    assert [("+new", "ok")] in lines
    assert [(" same", "")] in lines


def test_whole_text_diff_has_no_hunk_header() -> None:
    assert _texts(Change(path="f", before=None, after="a\nb"))[1:] == ["+a", "+b", ""]
    assert _texts(Change(path="mode", before="0644", after="0600"))[1:] == ["-0644", "+0600", ""]
    part = _texts(Change(path="f", before="a\nb", after="a\nc"))
    assert part[1:] == ["@@ -1,2 +1,2 @@", " a", "-b", "+c", ""]


def test_changes_are_separated_by_blank_lines() -> None:
    assert _texts(Change(path="one"), Change(path="two")) == ["one  new", "", "two  new", ""]


def test_diff_contains_no_control_sequences() -> None:
    shown = _texts(Change(path="f\x1b[2J", before="a\x1b]52;c;eA==\x07", after="b\x9b2J\x00"))
    assert not any(char in line for line in shown for char in "\x1b\x07\x9b\x00")


@pytest.mark.parametrize(
    ("before", "after", "shown"),
    [
        ("a\r\n", "a\n", ["-a\\r", "+a"]),
        ("a \n", "a\n", ["-a·", "+a"]),
        ("a\t\n", "a\n", ["-a\\t", "+a"]),
        ("a\n", "a", ["-a", "+a", "\\ No newline at end of file"]),
        ("a", "a\n", ["-a", "\\ No newline at end of file", "+a"]),
        ("\x1b[31ma\n", "a\n", ["-\\x1b[31ma", "+a"]),
        ("a\tb c\n", "a\n", ["-a      b c", "+a"]),
    ],
)
def test_invisible_differences_are_made_visible(before, after, shown):
    assert _texts(Change(path="f", before=before, after=after))[1:-1] == shown


@pytest.mark.parametrize("char", ["\ufeff", "\u200b", "\u202e"])
def test_zero_width_difference_is_visible(char: str) -> None:
    lines = _texts(Change(path="f", before="a", after=f"{char}a"))
    assert lines[1:3] == ["-a", f"+\\u{ord(char):04x}a"]


def _shown(change: Change, *, whole_digests: bool = False) -> list[str]:
    return [parts[0][0] for parts in diff_lines([change], whole_digests=whole_digests)[1:-1]]


def test_only_a_digest_that_stands_for_content_is_shortened() -> None:
    old, new = f"sha256 {'a' * 64}", f"5 bytes, sha256 {'b' * 32}"
    digests = Change(path="f", before=old, after=new, before_kind="digest", after_kind="digest")
    assert _shown(digests) == [f"-sha256 {'a' * 12}…", f"+5 bytes, sha256 {'b' * 12}…"]
    assert _shown(digests, whole_digests=True) == [f"-{old}", f"+{new}"]
    assert _shown(Change(path="f", before=old, after=new)) == [f"-{old}", f"+{new}"]


def test_digests_that_begin_alike_stay_whole() -> None:
    old, new = f"sha256 {'a' * 64}", f"sha256 {'a' * 63}b"
    change = Change(path="f", before=old, after=new, before_kind="digest", after_kind="digest")
    assert _shown(change) == [f"-{old}", f"+{new}"]


def test_appended_lines_are_shown_as_difflib_would_show_them(monkeypatch):
    rng = random.Random(0)
    changes = []
    for _ in range(200):
        words = [str(number) for number in range(rng.choice([2, 20, 500]))] + ["", "@a"]
        before = "\n".join(rng.choices(words, k=rng.choice([1, 2, 3, 4, 30, 250])))
        before += rng.choice(["\n", "\n", ""])
        added = "\n".join(rng.choices(words, k=rng.randint(1, 5))) + rng.choice(["\n", ""])
        changes.append(Change(path="list", before=before, after=before + added))
    shown = diff_lines(changes), [diff.edited_lines(change) for change in changes]
    monkeypatch.setattr(diff, "_appended", lambda _before, _after: [])
    assert shown == (diff_lines(changes), [diff.edited_lines(change) for change in changes])


def test_appended_line_needs_no_comparison_of_the_whole_file(monkeypatch):
    monkeypatch.delattr(diff, "unified_diff")
    change = Change(path="list", before="a\nb\nc\nd\n", after="a\nb\nc\nd\ne\n")
    assert _texts(change)[1:-1] == ["@@ -2,3 +2,4 @@", " b", " c", " d", "+e"]
    assert diff.edited_lines(change) == ["+e"]
