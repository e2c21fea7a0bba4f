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
    r"(?i)\bcontrol(ling)? (node|machine|host)s?\b": "controller",
    r"(?i)\b((managed|remote|target) (node|host)|(managed|target) machine)s?\b": "target",
    r"(?i)\b(plugin host|host to plugin|(the|this) host (offers|sends|supports))\b": "preflight",
    r"(?i)\bdry-run mode\b|\bcheck mode\b": "dry run",
    r"(?i)\bhealth (test|probe)s?\b": "health check",
    r"\bTUI\b": "console",
    r"(?i)\b(basis|cured|lapsed|namesakes?|rehearsal|unwinding)\b": "words that users know",
    r"(?i)\breview binds?\b": "the review covers",
}
"""Wording to avoid, and what to write instead."""

USER_PAGES = [
    ROOT / "README.md",
    *(
        page
        for part in ("start", "guides", "reference", "plugins")
        for page in sorted((ROOT / "docs" / part).rglob("*.md"))
    ),
]


def mistakes(text):
    prose = " ".join(re.sub(r"(?s)```.*?```|`[^`]*`|<!--.*?-->|\]\(.*?\)", "", text).split())
    return [
        f"{found[0]!r}: write {term}"
        for pattern, term in INSTEAD.items()
        for found in re.finditer(pattern, prose)
    ]


def help_texts(commands):
    for name, command in commands.items():
        yield build_parser(command, name).format_help()
        yield from help_texts(command.subcommands or {})


@pytest.mark.parametrize(
    "text", ["as Preflight does", "on the control\nnode", "each remote host", "in check mode"]
)
def test_other_wording_is_found(text):
    assert len(mistakes(text)) == 1


def test_manual_uses_the_glossary():
    found = {page.name: mistakes(page.read_text("utf-8")) for page in USER_PAGES}
    assert {name: wrong for name, wrong in found.items() if wrong} == {}


def test_help_uses_the_glossary():
    texts = [top_parser("preflight").format_help(), *help_texts(COMMANDS)]
    texts += [key.text for key in TABLE]
    assert mistakes("\n".join(texts)) == []
