"""Edits of ``preflight.yml`` preserve everything else in it."""

from __future__ import annotations

import difflib

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from preflight.errors import ConfigError
from preflight.parsing.source import parse_source
from preflight.secrets.config_editor import set_value

DB = ("secrets", "entries", "db")
FILE = {"file": "secrets/db.age"}
ADDED = "    db: {file: secrets/db.age}"


def added(text: str, changed: str) -> list[str]:
    lines = list(difflib.ndiff(text.splitlines(), changed.splitlines()))
    assert not [line for line in lines if line.startswith("- ")], changed
    return [line[2:] for line in lines if line.startswith("+ ")]


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        ("", ["secrets:", "  entries:", ADDED]),
        ("# only a comment", ["secrets:", "  entries:", ADDED]),
        ("project: p # mine\n", ["secrets:", "  entries:", ADDED]),
        ("project: p\nvars:\n  a: |\n    x\n\n    y\n", ["secrets:", "  entries:", ADDED]),
        ("secrets:\ninventory: {hosts: []}\n", ["  entries:", ADDED]),
        ("secrets:\n  identity: k # mine\n\n# next\nvars: {}\n", ["  entries:", ADDED]),
        ("secrets:\n  entries:\n  identity: k\n", [ADDED]),
        (
            "secrets:\n  entries:\n    a: {file: a.age}  # first\n    # b: {file: b}\nvars: {}\n",
            [ADDED],
        ),
        (
            "secrets:\n    entries:\n        a:\n            file: a.age\n",
            ["        db: {file: secrets/db.age}"],
        ),
        ("secrets:\n  recipients:\n  - age1x # Bo\n", ["  entries:", ADDED]),
        ("---\nsecrets:\n  identity: 'k'", ["  entries:", ADDED]),
    ],
)
@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_an_entry_is_added_and_nothing_else_changes(text: str, lines: list[str], end: str) -> None:
    text = text.replace("\n", end)
    changed = set_value("preflight.yml", text, DB, FILE)
    assert added(text, changed) == lines
    assert end not in text or changed.count("\n") == changed.count(end)


@pytest.mark.parametrize(
    ("text", "changed"),
    [
        ("secrets: {}\n", "secrets: {entries: {db: {file: secrets/db.age}}}\n"),
        ("secrets: ~ # none\n", "secrets: {entries: {db: {file: secrets/db.age}}} # none\n"),
        ("{secrets: {entries: }}", "{secrets: {entries: {db: {file: secrets/db.age}} }}"),
        (
            "secrets: {entries: {a: {file: b}, }} # x\n",
            "secrets: {entries: {a: {file: b}, db: {file: secrets/db.age}, }} # x\n",
        ),
        ("secrets: {entries: {db: {file: old}}}", None),
    ],
)
def test_entry_is_added_to_a_flow_mapping(text: str, changed: str | None) -> None:
    if changed is None:
        with pytest.raises(ConfigError, match=r"set secrets\.entries\.db to \{file: "):
            set_value("preflight.yml", text, DB, FILE)
    else:
        assert set_value("preflight.yml", text, DB, FILE) == changed


def test_recipients_keep_their_comments() -> None:
    text = (
        "secrets:\n  recipients:  # who\n    - age1a  # Ada\n    - age1b  # Bo\n"
        "    - 'age1c'  # Cy\n  identity: k\n"
    )
    path = ("secrets", "recipients")
    changed = set_value("preflight.yml", text, path, ["age1a", "age1c", "ssh-rsa AAAA= me@x"])
    new = "    - ssh-rsa AAAA= me@x\n" if "- ssh-rsa" in changed else '    - "ssh-rsa AAAA= me@x"\n'
    assert changed == text.replace("    - age1b  # Bo\n", "").replace("# Cy\n", f"# Cy\n{new}")
    assert set_value("preflight.yml", "secrets: {recipients: [a]}", path, ["b", "c"]) == (
        "secrets: {recipients: [b, c]}"
    )


def test_identity_is_replaced_in_place() -> None:
    path = ("secrets", "identity")
    assert set_value(
        "preflight.yml", 'secrets:\n  identity: "old"  # mine\n', path, "~/new key"
    ) == ("secrets:\n  identity: ~/new key  # mine\n")


def test_aliased_mapping_must_be_edited_by_hand() -> None:
    shared = "vars: &x {a: 1}\nsecrets: {entries: *x}\n"
    with pytest.raises(ConfigError, match=r"set secrets\.entries\.db to \{file: "):
        set_value("preflight.yml", shared, DB, FILE)


@given(st.text(min_size=1, max_size=12).filter(lambda text: text.isprintable()), st.booleans())
@example(".5", False)
@example(".inf", True)
def test_any_name_and_file_can_be_written(name: str, flow: bool) -> None:
    entries = " {a: {file: a}}" if flow else "\n    a: {file: a}"
    text = f"secrets:\n  entries:{entries}\n"
    if name == "a":
        return
    changed = set_value("preflight.yml", text, ("secrets", "entries", name), {"file": name})
    data = parse_source("preflight.yml", changed).data
    assert data == {"secrets": {"entries": {"a": {"file": "a"}, name: {"file": name}}}}
