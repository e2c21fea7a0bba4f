"""The manual and the help use the terms of the glossary in docs/start/how-it-works.md."""

from __future__ import annotations

import re

import pytest

from preflight_tui.command.parser import build_parser, top_parser
from preflight_tui.command.registry import COMMANDS
from preflight_tui.console.keys.table import TABLE
from tests.support.pages import ROOT

INSTEAD = {
    r"\bPreflight\b(?!\s1\.0)": "preflight, or for the predecessor Preflight 1.0",
    r"(?i)\b(upstream|original|old|Go) preflight\b": "Preflight 1.0",
    r"(?i)\bcontrol(ling)? (machine|host)s?\b": "controller",
    r"(?i)\b(plugin host|host to plugin|(the|this) host (offers|sends|supports))\b": "preflight",
    r"(?i)\bhealth (test|probe)s?\b": "health check",
    r"(?i)\b(basis|cured|lapsed|namesakes?|rehearsal|unwinding)\b": "words that users know",
    r"(?i)\breview binds?\b": "the review covers",
}
"""Wording to avoid everywhere, and what to write instead.

Other tools' terms, such as Ansible's "check mode", are allowed, because readers search for them.
"""

INSTEAD_IN_MANUAL = {
    r"(?i)\bfilms?\b": "video",
    r"(?i)\bpictures?\b": "image or screenshot",
    r"(?i)\b(USB|the|a) sticks?\b": "USB drive",
    r"(?i)\b(slow|bad|poor|thin) lines?\b": "slow or unreliable connection",
    r"(?i)\broot rights\b": "root privileges",
    r"(?i)\bdue restarts?\b": "pending restart",
    r"(?i)\bheals?\b": "recovers",
    r"(?i)\b(change|folder) notes?\b": "last-change file or ownership file",
}
"""Everyday words, for which an engineer would search by another term."""

USER_PAGES = [
    ROOT / "README.md",
    *(
        page
        for part in ("start", "guides", "reference", "plugins")
        for page in sorted((ROOT / "docs" / part).rglob("*.md"))
    ),
]


def mistakes(text, terms=INSTEAD):
    prose = " ".join(re.sub(r"(?s)```.*?```|`[^`]*`|<!--.*?-->|\]\(.*?\)", "", text).split())
    return [
        f"{found[0]!r}: write {term}"
        for pattern, term in terms.items()
        for found in re.finditer(pattern, prose)
    ]


def help_texts(commands):
    for name, command in commands.items():
        yield build_parser(command, name).format_help()
        yield from help_texts(command.subcommands or {})


@pytest.mark.parametrize(
    "text", ["as Preflight does", "on the control\nmachine", "a loop of films", "with root rights"]
)
def test_other_wording_is_found(text):
    assert len(mistakes(text, INSTEAD | INSTEAD_IN_MANUAL)) == 1


@pytest.mark.parametrize("text", ["in check mode", "the control node", "the folder `films`"])
def test_searched_terms_and_code_are_allowed(text):
    assert mistakes(text, INSTEAD | INSTEAD_IN_MANUAL) == []


@pytest.mark.parametrize("page", USER_PAGES, ids=lambda page: page.relative_to(ROOT).as_posix())
def test_manual_uses_the_glossary(page):
    assert mistakes(page.read_text("utf-8"), INSTEAD | INSTEAD_IN_MANUAL) == []


def test_help_uses_the_glossary():
    texts = [top_parser("preflight").format_help(), *help_texts(COMMANDS)]
    texts += [key.text for key in TABLE]
    assert mistakes("\n".join(texts)) == []
