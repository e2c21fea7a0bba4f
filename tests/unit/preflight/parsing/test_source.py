from __future__ import annotations

import contextlib
from pathlib import Path
from typing import cast

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from preflight.errors import ConfigError
from preflight.parsing.nested import json_pointer, resolve_reference
from preflight.parsing.source import parse_source, read_source


@pytest.mark.parametrize(
    ("written", "value"),
    [
        ("NO", "NO"),
        ("yes", "yes"),
        ("off", "off"),
        ("0644", "0644"),
        ("755", 755),
        ("12:30", "12:30"),
        ("1e3", "1e3"),
        ("1.10", "1.10"),
        ("1.5", 1.5),
        ("-7", -7),
        ("+7", "+7"),
        ("1_000", "1_000"),
        ("0x1F", "0x1F"),
        (".5", ".5"),
        ("2026-01-02", "2026-01-02"),
        ("=", "="),
        ("true", True),
        ("False", False),
        ("~", None),
        ("", None),
        ("null", None),
        ('"5"', "5"),
        ("!!str 5", "5"),
        ("99999999999999999999", "99999999999999999999"),
        ("|\n  a\n  b", "a\nb"),
    ],
)
def test_scalar_keeps_its_literal_value(written: str, value: object) -> None:
    data = cast("dict[str, object]", parse_source("p.yml", f"a: {written}").data)
    assert data == {"a": value}
    assert type(data["a"]) is type(value)


@pytest.mark.parametrize(
    ("text", "line", "column", "hint"),
    [
        ("a: 1\nb: 2\na: 3", 3, 1, "already defined on line 1: remove one"),
        ("- name: a\n  shell: b\n  name: c", 3, 3, "add the missing dash; otherwise remove one"),
        ("a:\n\t- b", 2, 1, "use spaces"),
        ("a:\n  - b: c\n\t\td: 1", 3, 1, "use spaces"),
        ("x: 1\na: *.txt", 2, 5, "begins with * must be in quotes"),
        ("a: *anchor", 1, 4, "begins with * must be in quotes"),
        ("a: @x", 1, 4, "in quotes"),
        ("a: %x", 1, 4, "in quotes"),
        ("a: `x`", 1, 4, "in quotes"),
        ("a: {{ vars.x }}", 1, 5, "a template must be in quotes"),
        ("a: {{ vars.x }} y", 1, 17, "a template must be in quotes"),
        ("a: {b: /c/{{ vars.x }}, d: 1}", 1, 11, "a template must be in quotes"),
        ("a: {b: #ff0000}\nc: 1", 1, 8, "an unquoted # starts a comment"),
        ("a: 'Don't'\nb: 1", 1, 9, "the other kind of quotes"),
        ('a: "A" and b', 1, 8, "the other kind of quotes"),
        ("a:1\nb: 2", 1, 3, "add a space after the colon"),
        ("a:\n  -b: 1\n   c: 2", 2, 6, "add a space after the -"),
        ("a = 1\nb: 2", 1, 4, "use a colon instead of ="),
        ("a: b: c", 1, 5, "in quotes"),
        ("80: x", 1, 1, 'write "80" in quotes'),
        ("true: x", 1, 1, 'write "true" in quotes'),
        ("[a]: x", 1, 1, "a key must be a string"),
        ("<<: 5", 1, 5, "<< must be a map"),
        ("a: &a {b: 1}\nc:\n  <<: *a\n  <<: *a", 4, 3, "write <<: [*first, *second]"),
        ("a: &a\n  b: {<<: *a}", 1, 4, "refers to a value that contains it"),
        ("a: !thing x", 1, 4, "tag"),
        ("a: 1\n---\nb: 2", 2, 1, "one document"),
        ("a: &x [*x]", 1, 4, "alias"),
        ('a: "\\d"', 1, 5, "single quotes"),
        ("a:\n  - name b\n    c: 1", 3, 6, "end that one with a colon"),
        ("a: 1\n  b: 2", 2, 4, "indent it like the line above"),
        ('a: "b\nc: 1\n', 1, 4, "the quote that begins here is never closed"),
        ("a: [b, c\nd: 1", 2, 2, "or the [ on line 1 is not closed"),
        ("a: [\n", 2, 1, "a value is missing here, or an earlier [ or { is not closed"),
        ("a: {b: c d: 1}", 1, 11, "a comma or quotes are missing here"),
        ("a: {b: x in [c], d: '{{ e }}'}", 1, 13, "a comma or quotes are missing here"),
        ("a:\n  - b: 1\n   c: 1", 3, 4, "indent this line like the other keys of its item"),
        ("a:\n  - b: 1\n   - c: 1", 3, 4, "indent this line like the other list items"),
        ("tasks:\n  - name: a\n  name: b\n    c: 1", 3, 3, "add '- ' if this line starts a new"),
        ("- name: a\nname: b", 2, 1, "add '- ' if this line starts a new"),
        ("a:\n\u00a0 b: 1", 2, 1, "only looks like a space"),
        ("a:\n  b: |\n  some text\n", 3, 3, "belongs to the value above: indent it more"),
        ("a: 0\n<<<<<<< HEAD\nb: 1\n=======\nb: 2\n>>>>>>> b\n", 2, 1, "remove the lines <<<<<<<"),
        ("a:\n  \u2013 b: 1\n  \u2013 b: 2", 3, 3, "only looks like a list dash"),
    ],
)
def test_yaml_pitfall_is_reported_with_location_and_hint(
    text: str, line: int, column: int, hint: str
) -> None:
    with pytest.raises(ConfigError) as caught:
        parse_source("p.yml", text)
    problem = caught.value.problems[0]
    assert (problem.file, problem.line, problem.column) == ("p.yml", line, column)
    assert hint in problem.message


def test_all_problems_are_reported_together() -> None:
    with pytest.raises(ConfigError) as caught:
        parse_source("p.yml", "a: 1\na: 2\n5: x\nb: !t x\n")
    assert [problem.line for problem in caught.value.problems] == [2, 3, 4]


def test_an_alias_stands_for_its_value() -> None:
    data = parse_source("p.yml", "a: &x [1, 2]\nb: *x").data
    assert data == {"a": [1, 2], "b": [1, 2]}


@pytest.mark.parametrize(
    ("written", "value"),
    [
        ("{<<: *one, b: 5}", {"a": 1, "b": 5, "in": {"x": 1}}),
        ("{b: 5, <<: *one}", {"a": 1, "b": 5, "in": {"x": 1}}),
        ("{<<: *one, in: {y: 2}}", {"a": 1, "b": 2, "in": {"y": 2}}),
        ("{<<: [*two, *one]}", {"a": 1, "b": 3, "c": 4, "in": {"x": 1}}),
        ("{<<: {<<: *two, c: 6}, d: 7}", {"b": 3, "c": 6, "d": 7}),
        ('{"<<": 1}', {"<<": 1}),
    ],
)
def test_explicit_keys_override_merged_ones(written: str, value: object) -> None:
    text = f"one: &one {{a: 1, b: 2, in: {{x: 1}}}}\ntwo: &two {{b: 3, c: 4}}\ngot: {written}\n"
    source = parse_source("p.yml", text)
    assert cast("dict[str, object]", source.data)["got"] == value


def test_merged_value_keeps_its_source_location() -> None:
    source = parse_source("p.yml", "a: &a\n  b: 1\n  c: 2\nd:\n  <<: *a\n  c: 3\n")
    assert source.position(("d", "b")) == (2, 6)
    assert source.position(("d", "c"), key=True) == (6, 3)


def test_error_in_merged_map_is_reported_once() -> None:
    text = "a: &a {5: 1}\nb: [{<<: *a}, {<<: *a}, *a]"
    with pytest.raises(ConfigError) as caught:
        parse_source("p.yml", text)
    assert [str(problem) for problem in caught.value.problems] == [
        'p.yml:1:8: at /a: a key must be a string: write "5" in quotes'
    ]


def test_exponential_merges_are_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("preflight.parsing.source._MAX_VALUES", 5000)
    keys = ", ".join(f"k{number}: 1" for number in range(100))
    with pytest.raises(ConfigError, match="too large"):
        parse_source("p.yml", f"a: &a {{{keys}}}\nb: {{<<: [{', '.join(['*a'] * 100)}]}}")


def test_exponential_aliases_are_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("preflight.parsing.source._MAX_VALUES", 5000)
    lines = ["a0: &a0 [x, x, x, x, x, x, x, x, x, x]"]
    for level in range(1, 9):
        lines.append(f"a{level}: &a{level} [{', '.join([f'*a{level - 1}'] * 10)}]")
    with pytest.raises(ConfigError, match="too large"):
        parse_source("p.yml", "\n".join(lines))


@pytest.mark.parametrize("text", ["- x\n" * 100, "-\n" * 100, f"[{'a,' * 100}]", "a: [[1],[2]]\n"])
def test_alias_limit_ignores_literal_values(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("preflight.parsing.source._MAX_VALUES", 1)
    assert parse_source("p.yml", text).data


def test_deep_nesting_is_an_error() -> None:
    with pytest.raises(ConfigError, match=r"^p\.yml:.*nest"):
        parse_source("p.yml", "[" * 5000 + "]" * 5000)


def test_keys_and_values_have_positions() -> None:
    source = parse_source("p.yml", "tasks:\n  - shell:\n      cmd: x\n")
    assert source.position(("tasks", 0, "shell", "cmd")) == (3, 12)
    assert source.position(("tasks", 0, "shell", "cmd"), key=True) == (3, 7)
    assert source.position(("tasks", 0, "missing")) == (2, 5)


def test_json_pointer_escaping() -> None:
    assert json_pointer(("a/b", 0, "c~d")) == "/a~1b/0/c~0d"


def test_reference_is_unescaped_as_a_url_and_then_as_a_pointer() -> None:
    root = {"a/b": {"c d": {"~1": 7}}}
    assert resolve_reference(root, "#/a~1b/c%20d/~01") == 7
    assert resolve_reference(root, "#") is root
    assert resolve_reference(root, "#/a/b") is None


def test_missing_file_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"none\.yml: cannot be read: No such file"):
        read_source(tmp_path / "none.yml")


def test_a_file_that_is_not_utf8_names_the_line(tmp_path: Path) -> None:
    path = tmp_path / "p.yml"
    path.write_bytes(b"a: 1\nb: \xff\n")
    with pytest.raises(ConfigError, match=r"p\.yml:2: is not UTF-8"):
        read_source(path)


@settings(max_examples=50, deadline=None)
@given(st.text(max_size=60))
def test_any_text_is_a_document_or_a_config_error(text: str) -> None:
    with contextlib.suppress(ConfigError):
        assert parse_source("p.yml", text).file == "p.yml"


@settings(max_examples=50, deadline=None)
@given(st.integers(-(10**17), 10**17) | st.floats(allow_nan=False, allow_infinity=False))
def test_a_number_is_printed_as_it_was_written(number: float) -> None:
    data = cast("list[object]", parse_source("p.yml", f"[{number}]").data)
    assert str(data[0]) == str(number)


@pytest.mark.parametrize("text", ["a: 1\n---\n", "---\na: 1\n--- # end\n...\n", "---\n---\na: 1"])
def test_empty_documents_are_ignored(text: str) -> None:
    assert parse_source("f", text).data == {"a": 1}


def test_a_second_document_is_never_dropped() -> None:
    with pytest.raises(ConfigError, match=r"f:3:1: .* only one document"):
        parse_source("f", "a: 1\n---\n---\nb: 2\n")


def test_values_are_counted_while_parsing(monkeypatch):
    monkeypatch.setattr("preflight.parsing.source._MAX_NODES", 1000)
    assert parse_source("a.yml", f"[{'1,' * 999}]").data == [1] * 999
    with pytest.raises(ConfigError, match=r"a\.yml.*limit of 1,000 keys and values: split it"):
        parse_source("a.yml", f"[{'1,' * 1000} }} the parser never gets to this mistake")
