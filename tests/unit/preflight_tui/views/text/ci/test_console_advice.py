"""The console never advises a flag of the command line."""

from __future__ import annotations

import re

import pytest

from preflight.advice import Advice
from preflight.events import Line, PlanRefused, TaskOutput, Violation, encode
from preflight_tui.views.text.console_advice import event_for_console, for_console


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
