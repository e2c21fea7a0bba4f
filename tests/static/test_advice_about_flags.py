"""No message that reaches the console spells out advice about a flag of the command line."""

from __future__ import annotations

import ast
import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
# These answer a flag that was typed, or belong to commands that the console does not run.
NOT_IN_THE_CONSOLE = re.compile(
    r"/(bundles|verify)/|cluster\.py|secrets/store\.py|plugins/requirements\.py|events/schema\.py"
    r"|keys/page\.py"
)
NO_ADVICE = re.compile(
    r"^-|omit --cluster|preflight secret|for a bundle|stage --tags|write -e name=value"
    r"|run with --fail-fast"  # for porting an Ansible playbook, which has no other way
    r"|to read as root"  # the console asks instead
    r"|\n|curl|attributes-only|status --json$"  # scripts
)


def texts_in(path):
    """Yield a file's strings, with a word in place of each value, and without docstrings."""
    tree = ast.parse(path.read_text("utf-8"))
    skipped = {id(node.value) for node in ast.walk(tree) if isinstance(node, ast.Expr)}
    for node in ast.walk(tree):
        if isinstance(node, ast.JoinedStr):
            skipped |= set(map(id, node.values))
            yield "".join(
                part.value if isinstance(part, ast.Constant) else "x" for part in node.values
            )
        elif isinstance(node, ast.Constant) and id(node) not in skipped:
            yield str(node.value)


def test_no_message_that_reaches_the_console_spells_out_advice_about_a_flag():
    sources = (path.read_text("utf-8") for path in (ROOT / "preflight_tui/command").rglob("*.py"))
    flags = {flag for source in sources for flag in re.findall(r'"(--[a-z][a-z-]*)"', source)}
    advice = re.compile(f" ({'|'.join(flags)})(?![\\w-])|(?:pass|add|with) -[et] ")
    paths = [
        path
        for folder in ("core/preflight", "preflight_tui/views", "preflight_tui/console")
        for path in (ROOT / folder).rglob("*.py")
        if not NOT_IN_THE_CONSOLE.search(path.as_posix()) and path.name != "advice.py"
    ]
    found = [text for path in paths for text in texts_in(path) if advice.search(text)]
    assert found
    assert [text for text in found if not NO_ADVICE.search(text)] == []
