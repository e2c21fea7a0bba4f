import io

import pytest

from preflight.errors import Problem
from preflight.events import (
    Counts,
    Diagnostic,
    PluginWarning,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetFinished,
)
from preflight.warnings import Warn, WarningPolicy
from preflight_tui.command.shared.formats.event_text import TextView
from preflight_tui.command.shared.formats.junit import junit_sink
from preflight_tui.command.shared.formats.review import markdown_sink
from preflight_tui.views.results.warnings import LooseErrors, Warnings


def described(*events):
    warnings = Warnings()
    for event in events:
        warnings.add(event, lambda event: event.task.upper())
    return [warning.describe() for warning in warnings]


def warning(target, text, task=""):
    return Diagnostic(level="warning", target=target, task=task, summary=text)


def test_targets_share_a_warning_that_names_them():
    events = [warning(name, f"cannot save {name}.json") for name in ("a", "b", "a")]
    assert described(*events) == ["a, b: for example on a: cannot save a.json"]


def test_target_may_be_named_like_a_word_of_the_warning():
    events = [warning(name, "the kiosk is locked") for name in ("kiosk", "web")]
    assert described(*events) == ["kiosk, web: the kiosk is locked"]


def test_warnings_differ_by_number_and_by_task():
    events = [warning("a", "1 left", "t"), warning("b", "2 left", "t"), warning("b", "1 left", "u")]
    assert described(*events) == ["a: T: 1 left", "b: T: 2 left", "b: U: 1 left"]


def test_plugin_warnings_count_but_other_levels_do_not():
    plugin = PluginWarning(target="a", plugin="p", kind="slow_start", detail="3 s")
    others = [Diagnostic(level="info", summary="x"), Diagnostic(level="error", summary="y")]
    assert described(plugin, *others) == ["a: plugin p slow_start: 3 s"]


def play(sink, *events):
    sink(RunStarted(mode="apply", playbook="p", path="p.yml", targets=["a"], version="1"))
    for event in (*events, TargetFinished(target="a", status="ok", counts=Counts())):
        sink(event)
    counts = {"tasks": Counts(), "targets": TargetCounts(ok=1)}
    sink(RunFinished(status="failed", exit_code=1, elapsed_ms=1, **counts))


def text_of(*events, **options):
    lines = []
    play(TextView(lines.append, **options), *events)
    return "\n".join(lines)


@pytest.mark.parametrize(
    ("count", "verbose", "shown"), [(3, False, 3), (4, False, 1), (4, True, 4)]
)
def test_more_than_three_of_one_name_and_task_are_folded(count, verbose, shown):
    fields = {"level": "warning", "target": "a", "task": "t", "code": "from_script"}
    text = text_of(
        *(Diagnostic(summary=f"lamp {n}", **fields) for n in range(count)), verbose=verbose
    )
    assert (text.count("lamp "), "and 3 more" in text) == (shown, shown == 1)


def test_error_of_no_target_is_in_the_report_the_quiet_output_markdown_and_junit():
    error = Diagnostic(level="error", code="state_not_kept", summary="disk full")
    assert "! disk full" in text_of(error)
    assert "retry" not in text_of(error)
    assert "error  disk full" in text_of(error, quiet=True)
    play(markdown_sink(out := io.StringIO()), error)
    assert "**error**: disk full" in out.getvalue()
    play(junit_sink(out := io.StringIO()), error)
    assert '<error type="warning_as_error" message="disk full"' in out.getvalue()


def test_warnings_about_a_playbook_come_in_line_order():
    found = [Warn.FROM_SCRIPT.about(Problem("odd", file="p.yml", line=n)) for n in (9, 2)]
    assert [each.line for each in WarningPolicy().sift(found)] == [2, 9]


@pytest.mark.parametrize(
    ("films", "lines"),
    [
        ("aba", ["p1: a", "p1: b"]),
        ("abcd", ["p1: a", "p1: and 3 more, which the run's log shows [older_version]"]),
    ],
)
def test_the_report_hides_no_error_of_a_task_that_went_on(films, lines):
    errors = LooseErrors()
    for film in films:
        errors(Diagnostic(target="p1", task="t", level="error", code="older_version", summary=film))
    assert errors.lines() == lines
