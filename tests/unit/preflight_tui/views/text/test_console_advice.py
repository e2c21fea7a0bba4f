"""The console never advises a flag of the command line."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

from preflight.advice import Advice
from preflight.events import Line, PlanRefused, TaskOutput, Violation, encode
from preflight_tui.views.text.console_advice import event_for_console, for_console

pytestmark = pytest.mark.tier("ci")

ROOT = Path(__file__).parents[5]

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


@pytest.mark.tier("full")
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


@pytest.mark.parametrize("advice", Advice, ids=lambda advice: advice.name)
def test_each_advice_loses_its_flag_and_keeps_the_text_around_it(advice):
    text = advice.format(name="pc-1.a", warning="newer_commit", selector="'!a,!pc-2'")
    violation = Violation(task="a", module="", reason="", message=f"(cause {text}).")
    refused = PlanRefused(violations=[violation])
    (shown,) = event_for_console(refused, encode(refused)).violations
    assert re.fullmatch(r"\(cause .*\)\.", shown.message)
    assert not re.search(r" -|[{}]", shown.message)


def test_the_console_s_way_has_the_values_of_the_advice():
    text = for_console(Advice.IGNORE_WARNING.format(warning="newer_commit") + ".")
    assert text == "set 'newer_commit: ignore' under warnings in preflight.yml until that is done."


@pytest.mark.parametrize(
    ("recorded", "shown"),
    [
        ("merge it, or go back on purpose with --ignore-warning x", "merge it, or to roll back"),
        ("timed out: increase --timeout on a slow link", "timed out"),
    ],
)
def test_advice_in_a_record_of_release_0_15_loses_its_flag(recorded, shown):
    text = for_console(recorded)
    assert text.startswith(shown)
    assert "--" not in text


def test_an_event_is_reworded_but_the_output_of_a_task_is_not():
    text = "it changed while it was read: try again with --checksum"
    refused = PlanRefused(violations=[Violation(task="a", module="", reason="", message=text)])
    (violation,) = event_for_console(refused, encode(refused)).violations
    assert violation.message == "it changed while it was read: try again"
    output = TaskOutput(lines=[Line("out", text)])
    assert event_for_console(output, encode(output)) == output
    assert for_console("rsync: unknown option --checksum") == "rsync: unknown option --checksum"
