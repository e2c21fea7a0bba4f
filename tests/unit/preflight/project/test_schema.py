from __future__ import annotations

from typing import Annotated, Literal

import msgspec
import pytest
from msgspec import Meta

from preflight.modules import BUILTINS
from preflight.project.schema import violations


class Part(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """This docstring must never appear in an error message."""

    dest: str
    ensure: Literal["present", "absent"] | None = None


class Whole(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Neither must this one."""

    part: Part | None = None
    parts: list[Part] = []
    groups: dict[str, Part | None] = {}
    content: str | int | float | bool = ""
    mode: Annotated[str, Meta(pattern="^[0-7]{4}$", description="a mode")] | int | None = None


def messages(data: object) -> list[str]:
    actual = violations(data, Whole, templates=False)
    return [f"{'/'.join(map(str, entry.path))}: {entry.message}" for entry in actual]


@pytest.mark.parametrize(
    ("data", "fragment"),
    [
        ({"part": "x"}, "part: must be a map such as {dest: …}, got 'x'"),
        ({"parts": "x"}, "parts: must be a list such as [{dest: …}], got 'x'"),
        ({"parts": ["x"]}, "parts/0: must be a map such as {dest: …}, got 'x'"),
        ({"parts": {"x": 1}}, "parts: must be a list such as [{dest: …}], got a map"),
        (
            {"part": {"dest": "x", "ensure": "gone"}},
            "part/ensure: must be one of absent, present, got 'gone'",
        ),
        ({"groups": ["x"]}, "groups: must be a map, got a list; write 'name:' instead of '- name'"),
        (
            {"content": {"a": 1}},
            "content: must be a string or a number or true or false, got a map",
        ),
        ({"mode": "0999"}, "mode: must be a mode, got '0999'"),
        ({"mode": [1]}, "mode: must be a mode or an integer, got a list"),
    ],
)
def test_messages_use_yaml_terms(data: object, fragment: str) -> None:
    assert messages(data) == [fragment]


@pytest.mark.parametrize(
    ("data", "fragment"),
    [
        ({"part": {"dst": "x"}}, "part/dst: unknown key 'dst'; did you mean 'dest'?"),
        ({"part": {"path": "x"}}, "part/path: unknown key 'path'; did you mean 'dest'?"),
        ({"groups": {"a": {"dst": "x"}}}, "groups/a/dst: unknown key 'dst'; did you mean 'dest'?"),
    ],
)
def test_misspelt_required_key_is_reported_once(data: object, fragment: str) -> None:
    assert messages(data) == [fragment]


def test_missing_and_unknown_keys_are_both_reported() -> None:
    assert messages({"part": {"state": "absent"}}) == [
        "part: the key 'dest' is missing",
        "part/state: unknown key 'state'; did you mean 'ensure'?",
    ]


def test_templated_string_is_not_checked_before_rendering() -> None:
    late = {"mode": "07{{ vars.n }}", "part": {"dest": "x", "ensure": "{{ vars.a }}sent"}}
    assert violations(late, Whole, templates=True) == []
    assert len(violations(late, Whole, templates=False)) == 2
    assert len(violations({"groups": "{{ vars.a }}x"}, Whole, templates=True)) == 1


@pytest.mark.parametrize(
    ("module", "params", "error"),
    [
        ("download", {"url": "{{ base }}/a", "dest": "/a"}, ""),
        ("download", {"url": "secret:link", "dest": "/a"}, ""),
        ("download", {"url": "http://a:{{ port }}/", "dest": "/a"}, ""),
        ("sync", {"src": "a", "dest": "{{ root }}/films", "delete": True}, ""),
        ("file_line", {"path": "/a", "marker": "{{ marker }}", "block": "a"}, ""),
        ("file", {"dest": "/a", "validate": ["visudo", "{{ argument }}"]}, ""),
        ("file", {"dest": "{{ a }}", "src": "{{ b }}.txt", "content": "c"}, "mutually exclusive"),
        ("file", {"dest": "/a", "src": "{{ may_be_empty }}", "content": "c"}, ""),
        ("download", {"url": "http://a/", "dest": "/a/", "owner": "{{ who }}"}, "names a folder"),
    ],
)
def test_only_rules_that_read_a_template_wait_for_it(module, params, error):
    found = "".join(
        found.message for found in violations(params, BUILTINS[module].params, templates=True)
    )
    assert error in found
    assert bool(found) == bool(error)
