"""The manual, the help and the messages use the glossary of docs/start/how-it-works.md."""

from __future__ import annotations

import ast
import re

import pytest

from preflight_tui.command.parser import build_parser, top_parser
from preflight_tui.command.registry import COMMANDS
from preflight_tui.console.keys.table import TABLE
from tests.support.pages import ROOT

INSTEAD = {
    r"\bPreflight\b(?!\s[12]\.0)": "preflight, or for the predecessor Preflight 1.0 or 2.0",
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

INSTEAD_OF_EVERYDAY = {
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

INSTEAD_IN_MESSAGES = {
    r"(?i)\b(sign(s|ed|ing)?|sign (it|\w+ account)) (in|out)\b": "log in or log out",
    r"(?i)\bgo back on purpose\b": "roll back",
    r"(?i)\badministrator rights\b": "administrator privileges",
    r"(?i)\bslow link\b": "slow connection",
    r"(?i)\b(at|leads|finally) home\b": "the home screen",
    r"\b(is|was|are|still) due\b": "pending",
    r"\b(next|later|last|No) pass\b": "polling cycle",
    r"\blacks?\b": "is missing",
    r"\bbeside\b": "next to",
    r"\balike\b": "the same",
    r"\b(is text|got a text)\b": "string",
}
"""Words that the manual may use in another meaning, but that a message does not need."""

KEPT_MESSAGES = {
    "core/preflight/events/from_text/failures.py": ["put the module beside"],
    "core/preflight/events/from_text/messages.py": ["go back on purpose with --", "a slow link"],
    "core/preflight/modules/screen.py": ["the picture changed", "picture moves", "shows a picture"],
    "core/preflight/modules/windows/registry.py": ["until the account has signed in"],
    "core/preflight/plugins/discovery.py": ["beside the executable", "beside the link"],
    "core/preflight/plugins/failures.py": ["beside the plugin"],
    "core/preflight/plugins/verify/requirements.py": ["answer alike"],
    "preflight_tui/demo/site.py": ["beside the executable"],
}
"""Old words that must stay: in the result of a check, in a JSON value, or in text that we parse."""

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


def string_literals(source):
    """Yield each string of a Python file but its docstrings, with ``{}`` for inserted values."""
    skipped = set()
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Expr):
            skipped.add(node.value)
        elif isinstance(node, ast.JoinedStr):
            skipped.update(node.values)
            yield "".join(part.value if is_string(part) else "{}" for part in node.values)
        elif is_string(node) and node not in skipped:
            yield node.value


def is_string(node):
    return isinstance(node, ast.Constant) and isinstance(node.value, str)


def messages(source):
    """Yield the strings that are prose: not a name, a script, a style sheet or a task's params."""
    for text in string_literals(source):
        is_script = text.strip().count("\n") > 1
        is_params = re.match(r"\{\w+: ", text)
        if " " in text and not (is_script or is_params):
            yield re.sub(r"\S*[/\\]\S*", "", text)  # a path may have any name


def mistakes_in_messages(source, kept=()):
    found = []
    for message in messages(source):
        for phrase in kept:
            message = message.replace(phrase, "")
        found += mistakes(message, INSTEAD_OF_EVERYDAY | INSTEAD_IN_MESSAGES)
    return found


@pytest.mark.parametrize(
    "text", ["as Preflight does", "on the control\nmachine", "a loop of films", "with root rights"]
)
def test_other_wording_is_found(text):
    assert len(mistakes(text, INSTEAD | INSTEAD_OF_EVERYDAY)) == 1


@pytest.mark.parametrize("text", ["in check mode", "the control node", "the folder `films`"])
def test_searched_terms_and_code_are_allowed(text):
    assert mistakes(text, INSTEAD | INSTEAD_OF_EVERYDAY) == []


@pytest.mark.parametrize("page", USER_PAGES, ids=lambda page: page.relative_to(ROOT).as_posix())
def test_manual_uses_the_glossary(page):
    assert mistakes(page.read_text("utf-8"), INSTEAD | INSTEAD_OF_EVERYDAY) == []


def test_help_uses_the_glossary():
    texts = [top_parser("preflight").format_help(), *help_texts(COMMANDS)]
    texts += [key.text for key in TABLE]
    assert mistakes("\n".join(texts), INSTEAD | INSTEAD_OF_EVERYDAY | INSTEAD_IN_MESSAGES) == []


def test_only_the_messages_of_a_source_file_are_searched():
    source = """
"Plays a film."
path = "copy it to /srv/films"
error = f"{name} is not a film"
"""
    assert mistakes_in_messages(source) == ["'film': write video"]


@pytest.mark.parametrize("package", ["core", "preflight_tui"])
def test_messages_use_the_glossary(package):
    found = {}
    for path in sorted((ROOT / package).rglob("*.py")):
        name = path.relative_to(ROOT).as_posix()
        found[name] = mistakes_in_messages(path.read_text("utf-8"), KEPT_MESSAGES.get(name, ()))
    assert {name: wrong for name, wrong in found.items() if wrong} == {}
