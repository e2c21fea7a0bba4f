"""The report, Markdown, JUnit and the console agree on what became of each machine."""

from xml.etree.ElementTree import fromstring

import pytest

from preflight.errors import Reason
from preflight.events import (
    CancelSent,
    Counts,
    HealthChecked,
    PlanRefused,
    PluginCleanup,
    PluginStopped,
    TargetFinished,
    TargetUnreachableEvent,
    TaskFinished,
    TaskStarted,
    Violation,
)
from preflight_tui.command.shared.formats.junit import junit_sink
from preflight_tui.views.run_screens.summary import find_problems
from tests.support.report_forms import (
    FORMS,
    as_markdown,
    as_text,
    store_of,
    whole_run,
    written_by,
)

TASK = {"target": "a", "task": "t"}
BEGUN = TaskStarted(**TASK, name="Play", module="player", index=0, phase="apply")
CANCELLED = TaskFinished(**TASK, name="Play", status="cancelled")
SENT = CancelSent(**TASK, plugin="player", method="apply", request_id=1, grace_ms=2000)
KILLED = PluginStopped(target="a", plugin="player", pid=1, how="killed")
CUT_SHORT = PluginCleanup(**TASK, plugin="player", op="exec", subject="rm lock", error="stopped")
REFUSAL = Violation(task="t", module="m", reason="unknown_module", message="no such module")
ENDED = {"target": "a", "counts": Counts(), "message": "any words"}
CASES = [
    ("left alone", "failed", [TargetFinished(**ENDED, status="failed", warning="newer_commit")]),
    ("failed", "failed", [TargetFinished(**ENDED, status="failed", warning="custom_fact_failed")]),
    (
        "not as reviewed",
        "refused",
        [TargetFinished(**ENDED, status="refused", reason=Reason.NOT_AS_REVIEWED)],
    ),
    (
        "of unknown health",
        "failed",
        [HealthChecked(target="a", phase="after", verdict="unknown", reason="no answer")],
    ),
    ("unchanged", "ok", [TaskFinished(**TASK, status="skipped", reason=Reason.CANNOT_TELL)]),
    ("unchanged", "ok", [TaskFinished(**TASK, status="ok", held_back="an older film")]),
    ("not approved", "ok", [TaskFinished(**TASK, status="skipped", reason=Reason.NOT_APPROVED)]),
    ("up to date", "ok", []),
    ("changed", "ok", [TaskFinished(**TASK, status="changed")]),
    ("failed", "failed", [TaskFinished(**TASK, status="failed", error="disk full")]),
    ("offline", "unreachable", [TargetUnreachableEvent(target="a", reason="no route")]),
    (
        "with no login",
        "unreachable",
        [TargetUnreachableEvent(target="a", reason="wrong password", login_failed=True)],
    ),
    ("refused", "refused", [PlanRefused(target="a", violations=[REFUSAL])]),
    ("unhealthy", "failed", [HealthChecked(target="a", phase="after", verdict="unhealthy")]),
    ("cancelled", "cancelled", [BEGUN, SENT, CANCELLED]),
    ("in an unknown state", "cancelled", [BEGUN, SENT, KILLED, CANCELLED]),
    ("in an unknown state", "cancelled", [BEGUN, SENT, CUT_SHORT, CANCELLED]),
    ("not started", "not_started", []),
]


@pytest.mark.parametrize(("word", "status", "events"), CASES)
def test_every_form_has_the_same_outcome(word, status, events):
    run = whole_run(["a"], events, mode="apply", statuses={"a": status})
    junit = written_by(junit_sink, run)
    assert f"1 machine {word}." in as_text(run)
    assert f"1 machine {word}." in as_markdown(run)
    assert store_of(run).outcome_of(0, is_over=True).word == word
    released = {"with no login": "not logged in"}.get(word, word)
    assert fromstring(junit).find(".//property").attrib == {"name": "outcome", "value": released}
    if status in ("failed", "refused", "unreachable"):
        message = fromstring(junit).find(".//*[@type]").get("message")
        assert f" on a: {message}\n" in as_markdown(run)
    totals = fromstring(junit).attrib
    assert (totals["errors"] == totals["failures"] == "0") == (status == "ok")
    for text in (as_text(run), as_markdown(run), junit):
        assert ("Clean-up did not finish" in text) == (word == "in an unknown state")


def test_markdown_tells_a_failed_check_from_the_tasks_that_it_left_out():
    events = [
        TaskFinished(target="a", task="t", name="Copy", status="failed", error="disk full"),
        TaskFinished(
            target="a", task="u", name="Start", status="skipped", reason=Reason.DEPENDENCY_FAILED
        ),
    ]
    lines = as_markdown(whole_run(["a"], events, statuses={"a": "failed"})).splitlines()
    assert [line for line in lines if line.startswith("**")] == [
        "**failed** on a: Copy failed: disk full",
        "**not checked** on a: Start",
    ]


def test_every_form_groups_failures_alike():
    errors = {name: f"{name} is not a folder: /tmp/x.{n}f00ba4" for n, name in enumerate("abc")}
    errors["d"] = "disk full"
    events = [
        TaskFinished(target=name, task="t", name="Copy", status="failed", error=error)
        for name, error in errors.items()
    ]
    run = whole_run(errors, events, statuses=dict.fromkeys(errors, "failed"))
    for form in FORMS:
        assert (form(run).count("is not a folder"), form(run).count("disk full")) == (1, 1)
    assert "**failed** on d: Copy failed: disk full" in as_markdown(run)
    assert [problem.rows for problem in find_problems(store_of(run))] == [[0, 1, 2], [3]]
    failures = [each.text for each in fromstring(written_by(junit_sink, run)).iter("failure")]
    assert failures == [
        *(f"Copy failed: {errors[name]}\nthe same problem on a, b, c" for name in "abc"),
        "Copy failed: disk full",
    ]


def test_the_largest_group_is_first_and_shows_nothing_that_is_untrue_of_a_machine():
    errors = {"a": ("t", "disk full"), "b": ("u", "got 404")}
    errors |= {name: ("u", f"got 503 at 12:00:0{n}") for n, name in enumerate("cde")}
    events = [
        TaskFinished(target=name, task=task, name=task, status="failed", error=error)
        for name, (task, error) in errors.items()
    ]
    run = whole_run(errors, events, statuses=dict.fromkeys(errors, "failed"))
    for form in FORMS:
        assert form(run).index("got 503") < min(map(form(run).index, ["got 404", "disk full"]))
    assert "got 503 at 12:00:00  (on c, d, e; as worded on c)" in as_text(run)
    reasons = [problem.reason for problem in find_problems(store_of(run))]
    assert reasons == ["got 503 at …", "disk full", "got 404"]
