"""What a pass could not examine is hidden, and so keeps its alert."""

import pytest

from preflight.errors import Reason
from preflight.events import CheckOutcome, HealthChecked, TaskFinished
from preflight.project.playbook.model import TaskSpec
from preflight.watch.observation import Observation, task_cause


def test_a_playbook_that_cannot_be_checked_hides_only_its_own_checks():
    observation = Observation()
    observation.add_health("site.yml", [], HealthChecked(phase="after", verdict="unknown"))
    assert observation.sighting("unhealthy", "site.yml#health:player") == "hidden"
    assert observation.sighting("unhealthy", "site.yml.old#health:player") == "gone"


@pytest.mark.parametrize(
    ("status", "reason", "sighting"),
    [
        ("ok", "", "absent"),
        ("skipped", Reason.WHEN_FALSE, "absent"),
        ("skipped", Reason.DEPENDENCY_FAILED, "hidden"),
        ("failed", Reason.MODULE_ERROR, "hidden"),
        ("changed", "", "hidden"),  # as long as an apply is about to change it
    ],
)
def test_drift_has_ended_only_if_its_task_is_in_order(status, reason, sighting):
    observation = Observation()
    observation.add_task("site.yml", TaskFinished(task="motd", status=status, reason=reason))
    assert observation.sighting("drift", task_cause("site.yml", "motd")) == sighting


@pytest.mark.parametrize(
    ("status", "reason", "kinds"),
    [
        ("failed", Reason.TARGET_UNREACHABLE, ["offline"]),
        ("failed", Reason.MODULE_ERROR, ["check_failed"]),
        ("ignored", Reason.TARGET_UNREACHABLE, []),
    ],
)
def test_a_check_that_loses_its_connection_means_offline(status, reason, kinds):
    observation = Observation()
    observation.add_task("site.yml", TaskFinished(task="motd", status=status, reason=reason))
    assert [found.kind for found in observation.summary()] == kinds


def spec(key, name="", **fields):
    return TaskSpec(key=key, name=name or key, module="shell", **{"params": {}, **fields})


def outcome(key, verdict, **fields):
    return CheckOutcome(key=key, name=key, verdict=verdict, message="full", **fields)


def seen(specs, *checks, verdict="unhealthy"):
    observation = Observation()
    health = HealthChecked(phase="after", verdict=verdict, checks=list(checks))
    observation.add_health("site.yml", specs, health)
    return observation


def later_sightings(first, later):
    """Return what the later pass says about each problem of the first."""
    problems = {cause: found for cause, found in first.examined.items() if found is not None}
    return [later.sighting(found.kind, cause) for cause, found in problems.items()]


def disks(*, ignored=False, **verdicts):
    items = [outcome(key, verdict) for key, verdict in verdicts.items()]
    return seen([spec("Disk")], outcome("Disk", "unhealthy", items=items, ignored=ignored))


def test_each_item_of_a_loop_is_a_problem_of_its_own():
    first = disks(c="unhealthy", d="unhealthy", e="unhealthy", f="healthy")
    (found,) = first.summary()
    assert found.detail == "Disk: item c: full; also failed: Disk: item d, Disk: item e"
    later = disks(c="healthy", d="unhealthy")
    assert later_sightings(first, later) == ["absent", "present", "gone"]


def test_a_loop_that_fails_as_a_whole_hides_its_items():
    later = seen([spec("Disk")], outcome("Disk", "unknown"), verdict="unknown")
    assert later_sightings(disks(c="unhealthy"), later) == ["hidden"]


def test_an_ignored_failure_is_no_problem():
    assert disks(c="unhealthy", ignored=True).summary() == []
    assert seen([spec("Disk")], outcome("Disk", "unhealthy", ignored=True)).summary() == []


@pytest.mark.parametrize(
    ("depends_on", "verdict", "sighting"),
    [(["Page"], "unhealthy", "hidden"), (["Page"], "healthy", "gone"), ([], "unhealthy", "gone")],
)
def test_a_check_that_needs_a_failed_one_is_hidden(depends_on, verdict, sighting):
    specs = [spec("Page"), spec("Screen", depends_on=depends_on)]
    first = seen(specs, outcome("Screen", "unhealthy"))
    later = seen(specs, outcome("Page", verdict), verdict=verdict)
    assert later_sightings(first, later) == [sighting]


def test_a_check_is_recognised_after_an_edit_or_among_its_namesakes():
    def failing(key, **commands):
        specs = [spec(each, "Check", params={"cmd": cmd}) for each, cmd in commands.items()]
        verdicts = {each: "unhealthy" if each == key else "healthy" for each in commands}
        return seen(specs, *(outcome(each, verdict) for each, verdict in verdicts.items()))

    assert later_sightings(failing("a", a="df"), failing("a", a="df -h")) == ["present"]
    first = failing("a", a="df", b="ping")
    assert later_sightings(first, failing("b", a="ping", b="df")) == ["present"]
    assert later_sightings(first, failing("", a="df")) == ["absent"]


def test_a_check_without_an_answer_is_named_and_no_check_is_no_problem():
    blind = seen([spec("Screen")], outcome("Screen", "unknown"), verdict="unknown")
    assert [(found.kind, found.detail) for found in blind.summary()] == [
        ("unknown", "Screen: full")
    ]
    assert seen([], verdict=None).summary() == []
