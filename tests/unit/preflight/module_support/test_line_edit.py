"""Editing one line preserves every other byte."""

from __future__ import annotations

import codecs
import random
import re

import pytest

from preflight.module_support.line_edit import LineEdit, matches

SSHD = b"%s\nMatch User a\n  A no\nMatch User b\n"
LIGHTDM = b"[LightDM]\n#greeter=x\n\n[Seat:*]\n#greeter=y\nautologin=bo\n[XDMCPServer]\ngreeter=z\n"


@pytest.mark.parametrize(
    ("text", "edit", "after"),
    [
        (b"", {"line": "a"}, b"a\n"),
        (b"a\n", {"line": "a"}, b"a\n"),
        (b"b", {"line": "a"}, b"b\na\n"),
        (b"b\r\n", {"line": "a"}, b"b\r\na\r\n"),
        (b"\n  a \n", {"line": "a"}, b"\n  a \n"),
        (b"x=1\ny\nx=2\ny\n", {"line": "x=3", "like": "x=*"}, b"x=1\ny\nx=3\ny\n"),
        (b"  x=1\r\n#x=2\n", {"line": "x=3", "like": "x=*"}, b"  x=3\r\n#x=2\n"),
        (b"# x is\n#x=1\ny\n", {"line": "x=3", "like": "x=*"}, b"# x is\nx=3\ny\n"),
        (b"A\tyes\n", {"line": "A no", "like": "A *"}, b"A no\n"),
        (b"#A  b\t1\nc\n", {"line": "A b 2", "like": "A b *"}, b"A b 2\nc\n"),
        (b"a=1\rb=1\r", {"regex": "a=1", "replace": "a=2"}, b"a=2\rb=1\r"),
        (b";x=1", {"line": "x=3", "like": "x=*"}, b"x=3"),
        (b"a\nb\nc\n", {"line": "x", "after": "b"}, b"a\nb\nx\nc\n"),
        (b"x\nb\nc\n", {"line": "x", "after": "b"}, b"x\nb\nc\n"),
        (
            b"[a] ; c\nv=1\n[b]\nv=2\n",
            {"line": "v=9", "like": "v=*", "after": "[a]"},
            b"[a] ; c\nv=9\n[b]\nv=2\n",
        ),
        (b"[a]# [b]\r\n[b]\r\n", {"line": "v", "after": "[a]"}, b"[a]# [b]\r\nv\r\n[b]\r\n"),
        (b"b", {"line": "x", "after": "b"}, b"b\nx\n"),
        (b"\xff\nx=1\n", {"line": "x=2", "like": "x=*"}, b"\xff\nx=2\n"),
        (b"x\ny\nx\n", {"line": "x", "absent": True}, b"y\n"),
        (b"x=1\ny\n#x=1\n", {"like": "x=*", "absent": True}, b"y\n#x=1\n"),
        (b"y\n\n", {"line": "x", "absent": True}, b"y\n\n"),
        (b"A yes\n  A no\n", {"line": "A no", "regex": "^A "}, b"A no\n  A no\n"),
        (b"  A no\n", {"line": "A no", "regex": "^A "}, b"  A no\nA no\n"),
        (b"A yes\nA yes\nA no\n", {"line": "A no", "regex": "^A yes"}, b"A no\nA no\nA no\n"),
        (SSHD % b"A yes", {"line": "A no", "like": "A *"}, SSHD % b"A no"),
        (SSHD % b"#A yes", {"line": "A no", "like": "A *"}, SSHD % b"A no"),
        (SSHD % b"B", {"line": "C", "before": "Match *", "match": "first"}, SSHD % b"B\nC"),
        (b"[s*]\n[s1]\n", {"line": "x", "after": "[s*]"}, b"[s*]\nx\n[s1]\n"),
        (b"[s1]\n", {"line": "x", "after": "[s*]"}, b"[s1]\nx\n"),
        (b"a=1\r\nb\nc=1\r\n", {"regex": "=1$", "replace": "=2"}, b"a=2\r\nb\nc=2\r\n"),
        (b"a\nb\n", {"regex": "^(?!#)", "replace": "#"}, b"#a\n#b\n"),
        (b"a\n", {"regex": r"(?<!b\n)\Z", "replace": r"b\n"}, b"a\nb\n"),
        (b"a=x\n", {"regex": "^(a=).*", "replace": r"\180\040b"}, b"a=80 b\n"),
    ],
)
def test_a_line_is_set_or_removed(text: bytes, edit: dict[str, str], after: bytes) -> None:
    assert LineEdit(**edit).apply(text).content == after
    assert LineEdit(**edit).apply(after).content == after


@pytest.mark.parametrize(
    ("line", "like", "changed"),
    [
        ("greeter=k", "greeter=*", (b"#greeter=y", b"greeter=k")),
        ("autologin=al", "autologin=*", (b"autologin=bo", b"autologin=al")),
        ("user=k", "user=*", (b"[Seat:*]\n", b"[Seat:*]\nuser=k\n")),
    ],
)
def test_edit_is_limited_to_its_section(line: str, like: str, changed: tuple[bytes, bytes]) -> None:
    edit = LineEdit(line=line, like=like, after="[Seat:*]")
    assert edit.apply(LIGHTDM).content == LIGHTDM.replace(*changed)


def test_impossible_edit_raises() -> None:
    with pytest.raises(ValueError, match=r"has no line matching '\[b\]'"):
        LineEdit(line="x=1", like="x=*", after="[b]").apply(b"[a]\nx=2\n")
    with pytest.raises(ValueError, match="is not a text file"):
        LineEdit(line="x").apply(codecs.BOM_UTF16_LE + b"a\0b")
    with pytest.raises(ValueError, match="UTF-16 with a BOM"):
        LineEdit(line="x").apply("a=1\n".encode("utf-16-le"))
    with pytest.raises(ValueError, match="has no line matching"):
        LineEdit(line="x", after="[Seat:*]").apply(b"[Seat:seat1]\n")


@pytest.mark.parametrize("edit", [{"line": "a=2"}, {"absent": True}])
def test_lines_that_end_with_cr_are_not_taken_for_one(edit: dict[str, str]) -> None:
    with pytest.raises(ValueError, match="CR alone"):
        LineEdit(like="a=*", **edit).apply(b"a=1\rb=1\r")


def test_regex_from_a_folded_scalar_is_refused_unless_it_can_match() -> None:
    with pytest.raises(ValueError, match="ends with a line break"):
        LineEdit(line="a=2", regex="^a=1$\n").check()
    LineEdit(line="a=2", regex="(?x) ^a=1$\n").check()
    LineEdit(replace="", regex="^a=1$\n").check()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_keeps_its_encoding(encoding: str) -> None:
    edit = LineEdit(line="größe=2", like="größe=*")
    assert edit.apply("größe=1\r\nx".encode(encoding)).content == "größe=2\r\nx".encode(encoding)


def test_edit_is_idempotent() -> None:
    rng = random.Random(7)
    for _ in range(2_000):
        lines = [rng.choice(["a=1", "#a=2", "[s]", " b", "", "a=3"]) for _ in range(6)]
        text = rng.choice(["\n", "\r\n"]).join(lines).encode()
        like, after = rng.choice(["", "a=*", "*b"]), rng.choice(["", "[s]", "*b"])
        edit = LineEdit(line=rng.choice(["a=1", "c"]), like=like, after=after)
        try:
            once = edit.apply(text).content
        except ValueError:
            assert after.strip("*") not in text.decode()
        else:
            assert edit.apply(once).content == once, (text, edit)


def test_no_edit_changes_the_file_on_every_run() -> None:
    """The lines are few, so that the line, the pattern and the anchor often match each other."""
    lines = ["a=1", "a=2", "#a=1", "b=1", "[s]", "[t]", "host x", "host y"]
    patterns = ["a=*", "*=1", "*", "host *", "[*", "#a=*", "[s]", "host x"]
    rng = random.Random(7)
    changed = 0
    for _ in range(2_000):
        text = "\n".join(rng.choices(lines, k=5)).encode()
        anchor = {rng.choice(["after", "before"]): rng.choice(patterns)}
        match = rng.choice([None, "first", "all"])
        edit = LineEdit(line=rng.choice(lines), like=rng.choice(patterns), match=match, **anchor)
        try:
            once = edit.apply(text).content
        except ValueError as exc:
            if str(exc).startswith("would change again on every run"):
                continue
            (pattern,) = anchor.values()
            regex = re.escape(pattern).replace(r"\*", ".*")
            has_anchor = re.search(f"(?m)^{regex}$", text.decode())
            if str(exc).startswith("has no line matching") and not has_anchor:
                continue
            raise
        assert edit.apply(once).content == once, (text, edit)
        changed += once != text
    assert changed > 1_000, "most edits must be made, not refused"


def test_a_heading_after_a_heading_is_refused() -> None:
    with pytest.raises(ValueError, match="would change again on every run"):
        LineEdit(line="[t]", after="[s]").apply(b"[s]\na=1\n")


def test_a_line_that_is_commented_out_satisfies_its_stanza() -> None:
    edit = LineEdit(line="#a=1", like="a=*", after="host y")
    once = edit.apply(b"host x\na=1\nhost y\na=1\n").content
    assert edit.apply(once).content == once == b"host x\na=1\nhost y\n#a=1\n"


@pytest.mark.parametrize("param", ["after", "before"])
@pytest.mark.parametrize("anchor", ["^exit 0", r"\[all\]", "exit 0$", "exit.*", r"exit\s+0", "EOF"])
def test_an_anchor_in_the_style_of_ansible_gets_a_hint(param: str, anchor: str) -> None:
    hint = f"remove {param}" if anchor == "EOF" else rf"only \* is special in {param}"
    with pytest.raises(ValueError, match=f"has no line matching .*{hint}"):
        LineEdit(line="a", **{param: anchor}).apply(b"[all]\nexit 0\n")


def test_asterisk_matches_any_text() -> None:
    assert matches("*", "x")
    assert matches("10.* films*", "  10.0.0.1   films lobby\n")
    assert matches("a*a", "aba")
    assert not matches("a*a", "a")
    assert not matches("a*b*c", "acb")
    assert not matches("", "")
    assert not matches("*a" * 5_000 + "b", "a" * 60_000)


ETH, WLAN = b"interface eth0\n", b"interface wlan0\n"


@pytest.mark.parametrize(
    ("text", "edit", "warned_line"),
    [
        (ETH + b"ip=1\n" + WLAN, {"after": "interface wlan0"}, 2),
        (ETH + b"ip=9\n" + WLAN, {"after": "interface wlan0"}, 2),
        (ETH + WLAN + b"ip=1\n", {"after": "interface eth0"}, 3),
        (ETH + b"ip=9\n", {"after": "interface wlan0"}, 2),
        (ETH + b"ip=1\n" + WLAN, {"after": "interface wlan0", "absent": True}, 2),
        (b"exit 0\nip=9\n", {"before": "exit 0"}, 2),
        (ETH + b"\nip=1\n" + WLAN, {"after": "interface eth0"}, None),
        (ETH + WLAN, {"after": "interface eth0"}, None),
        (b"ip=9\n", {"after": "#ip=0"}, None),
        (b"ip=1\nexit 0\n", {"before": "exit 0"}, None),
    ],
)
def test_a_line_away_from_its_anchor_gets_a_warning(text, edit, warned_line):
    warnings = LineEdit(line="ip=9", like="ip=*", **edit).apply(text).warnings
    expected = [f"line {warned_line} matches"] if warned_line else []
    assert [warning.text.partition(",")[0] for warning in warnings] == expected


@pytest.mark.parametrize("anchor", [{"after": "interface eth0"}, {"before": "interface wlan0"}])
def test_the_match_in_the_stanza_of_the_anchor_is_edited(anchor):
    text = ETH + b"ip=%d\n" + WLAN + b"ip=2\n"
    assert LineEdit(line="ip=9", like="ip=*", **anchor).apply(text % 1) == (text % 9, [])


def test_an_indented_block_belongs_to_its_anchor():
    edit, text = LineEdit(line="p: 2", like="p: *", after="a:"), b"a:\n\n  p: %d\nb:\n  p: 9\n"
    assert edit.apply(text % 1) == edit.apply(text % 2) == (text % 2, [])
    assert "not where after" in edit.apply(b"a:\n  q: 1\nb:\n  p: 9\n").warnings[0].text
    assert edit.apply(b"a:\n  q: 1\np: 9\n") == (b"a:\n  q: 1\np: 2\n", [])


MARKED = b"# BEGIN\n%s\n# END\n"
MATCH = b"Match User a\n  A no\n"
OTHER = b"# BEGIN other\nC no\n" + MATCH + b"# END other\n"


@pytest.mark.parametrize(
    ("text", "edit", "after"),
    [
        (b"X 1\n" + MATCH, {"block": "A yes\nB no"}, b"X 1\n" + MARKED % b"A yes\nB no" + MATCH),
        (MATCH + MARKED % b"B no", {"block": "B no"}, MARKED % b"B no" + MATCH),
        (OTHER, {"block": "B no"}, MARKED % b"B no" + OTHER),
        (OTHER, {"line": "B no", "marker": ""}, b"B no\n" + OTHER),
        (MATCH, {"block": "# b\nMatch User b"}, MATCH + MARKED % b"# b\nMatch User b"),
        (MATCH, {"block": "Host b"}, MATCH + MARKED % b"Host b"),
        (MATCH, {"block": "  B no"}, MATCH + MARKED % b"  B no"),
        (MATCH, {"block": "B no", "after": "A no"}, MATCH + MARKED % b"B no"),
        (
            MATCH,
            {"block": "B no", "before": "A no"},
            b"Match User a\n" + MARKED % b"B no" + b"  A no\n",
        ),
    ],
)
def test_global_settings_of_sshd_go_above_the_first_match(text, edit, after):
    assert LineEdit(**{"marker": "# {mark}", **edit}).apply(text).content == after


@pytest.mark.parametrize(
    ("text", "edit", "expected"),
    [
        (b"x=1\nx=2\nexit\nx=3\n", {"before": "exit"}, b"exit\nx=3\n"),
        (b"x=1\ny\n", {"before": "*", "match": "first"}, b"y\n"),
        (b"x=1\ny\n", {"before": "#x=0"}, b"y\n"),
        (b"y\n", {"before": "exit"}, b"y\n"),
        (b"y\nx=1\n", {"match": "first"}, b"y\n"),
        (b"x=1\nx=2\n", {"match": "all"}, b""),
    ],
)
def test_removal_honours_before_and_match(text, edit, expected):
    assert LineEdit(like="x=*", absent=True, **edit).apply(text).content == expected


@pytest.mark.parametrize(
    ("edit", "error"),
    [
        ({"match": "first"}, "has 2 matching lines"),
        ({"match": "last"}, "has 2 matching lines"),
        ({"before": "exit"}, "has no line matching 'exit'"),
    ],
)
def test_removal_that_cannot_honour_its_params_is_refused(edit, error):
    with pytest.raises(ValueError, match=error):
        LineEdit(like="x=*", absent=True, **edit).apply(b"x=1\nx=2\n")


def test_appending_without_splitting_gives_the_same_result(monkeypatch):
    rng = random.Random(0)
    parts = ["a", "a", "ab", "a b", " ", "\t", "\x0c", "#", "\n", "\n", "\r\n", "\nMatch User a\n"]
    cases = [
        (
            LineEdit(line=rng.choice(["a", " a", "a b", "b "]), match=rng.choice([None, "all"])),
            "".join(rng.choices(parts, k=rng.randrange(9))).encode(),
        )
        for _ in range(2000)
    ]
    results = [edit.apply(text) for edit, text in cases]
    monkeypatch.setattr(LineEdit, "_only_appends", lambda _self: False)
    assert results == [edit.apply(text) for edit, text in cases]


def test_plain_line_is_found_or_appended_without_splitting_the_file(monkeypatch):
    monkeypatch.delattr("preflight.module_support.line_edit.lines_of")
    text = b"a\nb\n"
    assert LineEdit(line="b").apply(text).content is text
    assert LineEdit(line="c").apply(text).content == b"a\nb\nc\n"
