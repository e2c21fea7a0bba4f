"""The state of a target, its reason, and the totals."""

from datetime import UTC, datetime

import msgspec
import pytest
from msgspec.structs import replace

from preflight.events import (
    Counts,
    LastChange,
    RolloutChanged,
    RolloutPlan,
    RunStarted,
    TargetFinished,
    TaskFinished,
    encode,
)
from preflight.history.findings import Assessment, Cause, PendingTask, Uncertainty
from preflight.history.target_history import Health, Result, TargetHistory
from preflight.project.inventory.hosts import Host
from preflight.records.apps import App, AppList, read_apps, save_apps
from preflight.records.last_seen import Sighting
from preflight.records.run_folders import RECORD_NAME, create_run_folder, list_runs
from preflight.status.answers import condition_of, configuration_of
from preflight.status.state import state_of
from preflight.status.targets import TargetStatus, fleet_status
from preflight_tui.console.home.target_table import TargetTable
from preflight_tui.views.status import fleet
from preflight_tui.views.status.target_facts import cause_lines, detail_lines, fact_lines
from preflight_tui.views.text.parts import text_of

NOW = datetime(2026, 3, 12, 12, tzinfo=UTC).timestamp()
TODAY, EARLIER = "2026-03-12T10:00:00Z", "2026-03-09T10:00:00Z"
LATER = "2026-03-12T11:00:00Z"
UP = Sighting(checked_at=TODAY, reachable=True, seen_at=TODAY)
FINE = TargetStatus(Host(name="a"), UP, TargetHistory(), assessment=Assessment({"site.yml": TODAY}))
DRIFT = Assessment({"site.yml": TODAY}, [PendingTask("site.yml", "page", "Page", TODAY)])
DARK = TargetHistory(health={"site.yml": Health("unhealthy", "dark", TODAY, "1", "site.yml")})
OFF = TargetHistory(
    health={
        "s.yml": Health("unknown", "unreachable: off", TODAY, "1", "s.yml", is_unreachable=True)
    }
)
FULL = TargetHistory([Result(TODAY, "1", "apply", "site.yml", "failed", message="disk full")])
CASES = [
    ({}, "in_order", ""),
    ({"assessment": Assessment({"site.yml": EARLIER})}, "in_order", "as of 3 days ago"),
    ({"assessment": None}, "loading", ""),
    ({"assessment": Assessment()}, "unchecked", "no playbook has run here"),
    ({"sighting": Sighting()}, "unchecked", "not contacted yet"),
    ({"assessment": DRIFT}, "pending", "1 change: Page"),
    ({"history": FULL}, "in_order", ""),
    ({"history": FULL, "assessment": None}, "failed", "disk full"),
    ({"history": FULL, "assessment": DRIFT}, "failed", "disk full; still to do: Page"),
    ({"history": DARK}, "unhealthy", "dark"),
    ({"history": DARK, "active_run": "2"}, "unhealthy", "dark"),
    ({"sighting": replace(UP, reachable=False)}, "offline", "last seen 2 hours ago"),
    ({"sighting": Sighting(checked_at=TODAY, error="no route")}, "offline", "no route"),
    ({"sighting": Sighting(checked_at=TODAY, error="off"), "history": OFF}, "offline", "off"),
    ({"history": OFF}, "unknown", "health unknown: unreachable: off"),
]


@pytest.mark.parametrize(("fields", "state", "reason"), CASES)
def test_a_target_has_one_state_and_its_reason(fields, state, reason):
    status = replace(FINE, **fields)
    assert (state_of(status), fleet.reason_for(status, NOW)) == (state, reason)
    assert fleet.matching([status], state) == [status]


def test_a_problem_is_stated_once_with_its_cause_first():
    failure = Uncertainty(
        Cause.FAILED, "site.yml", {"a": "Install the new player"}, detail="disk full"
    )
    found = Assessment({"site.yml": TODAY}, uncertainties=[failure])
    status = replace(FINE, history=replace(FULL, health=DARK.health), assessment=found)
    assert fleet.reason_for(status, NOW) == 'disk full, in "Install the new player"; dark'
    details = "\n".join(map(text_of, [*cause_lines(status, NOW), *fact_lines(status, NOW)]))
    assert details.count("disk full") == 1
    assert details.index("disk full") < details.index("dark")
    assert row_of(status, 64)[1] == "✗ a unhealthy 2h failed disk full"


def test_a_health_check_that_timed_out_comes_before_pending_changes():
    health = Health("unknown", "timed out", TODAY, "1", "site.yml")
    status = replace(FINE, history=TargetHistory(health={"site.yml": health}), assessment=DRIFT)
    assert fleet.reason_for(status, NOW) == "health unknown: timed out; 1 change: Page"
    assert row_of(status, 80)[1].endswith("timed out")


def test_an_offline_target_is_not_said_to_be_seen_just_now():
    sighting = replace(UP, reachable=False, seen_at="2026-03-12T11:59:30Z")
    assert fleet.reason_for(replace(FINE, sighting=sighting), NOW) == "stopped answering just now"


@pytest.mark.parametrize(
    ("outcome", "at", "reason"),
    [
        ("unreachable", LATER, "as of 2 hours ago, before the last check failed to reach it"),
        ("cancelled", LATER, "as of 2 hours ago, before the last check was cancelled"),
        ("unfinished", LATER, "as of 2 hours ago, before the last check died"),
        ("unreachable", EARLIER, ""),  # a pass of `watch` has checked it since
        ("ok", LATER, ""),
    ],
)
def test_in_order_has_its_age_after_a_run_that_was_cut_short(outcome, at, reason):
    status = replace(FINE, history=TargetHistory([Result(at, "2", "check", "site.yml", outcome)]))
    assert (state_of(status), fleet.reason_for(status, NOW)) == ("in_order", reason)


def test_a_machine_that_tells_of_an_apply_is_not_said_to_have_had_none():
    sighting = replace(UP, last_change=LastChange(at=TODAY))
    status = replace(FINE, assessment=Assessment(), sighting=sighting)
    assert fleet.reason_for(status, NOW) == "not checked from this checkout yet"


def test_the_totals_count_each_target_once_for_each_answer():
    totals = fleet.totals([replace(FINE, **fields) for fields, _, _ in CASES])
    assert [", ".join(text_of(each.parts) for each in counts) for counts in totals.values()] == [
        "2 unhealthy, 3 offline, 1 unknown, 1 not seen, 8 online",
        "2 failed, 1 running, 1 to apply, 1 to check, 1 loading, 9 up to date",
    ]


WELL = TargetHistory(health={"site.yml": Health("healthy", "", TODAY, "1", "site.yml")})
STOPPED = AppList(asked_at=TODAY, apps=[App(name="player", state="stopped", build="1.4")])


def doubting(cause, **fields):
    return Assessment({"site.yml": TODAY}, [], [Uncertainty(cause, "site.yml")], **fields)


@pytest.mark.parametrize(
    ("fields", "answers"),
    [
        ({"assessment": doubting(Cause.EDITED)}, ("healthy", "edited")),
        ({"assessment": doubting(Cause.INVALID)}, ("healthy", "unknown")),
        (
            {"assessment": doubting(Cause.UNCHECKED, new_health_checks={"site.yml": "Sound"})},
            ("healthy", "unchecked"),
        ),
        (
            {"assessment": doubting(Cause.MISSED), "sighting": replace(UP, reachable=False)},
            ("offline", "behind"),
        ),
        ({"history": DARK, "assessment": DRIFT}, ("unhealthy", "pending")),
        ({"apps": STOPPED}, ("app_down", "up_to_date")),
        ({"apps": replace(STOPPED, asked_at=EARLIER)}, ("healthy", "up_to_date")),
    ],
)
def test_health_and_playbooks_are_answered_apart(fields, answers):
    status = replace(FINE, **{"history": WELL, **fields})
    assert (condition_of(status), configuration_of(status)) == answers
    assert all(fleet.matching([status], word) for word in answers)


def row_of(status, width=120):
    table = TargetTable([status], width, NOW)
    return text_of(table.heading()).split(), " ".join(text_of(table.row(status, NOW)).split())


def test_a_column_that_nobody_fills_is_left_out():
    assert row_of(FINE)[0] == ["machine", "health", "age", "playbooks"]


def test_a_build_stays_while_its_target_is_offline_and_is_doubted_after_an_apply(tmp_path):
    for answer in (STOPPED, *[AppList(asked_at=LATER, error="off")] * 2):
        save_apps(tmp_path, {"a": answer})
    offline = replace(FINE, sighting=replace(UP, reachable=False), apps=read_apps(tmp_path)["a"])
    assert "offline 2h player 1.4 - " in row_of(offline)[1]
    applied = TargetHistory([Result(LATER, "2", "apply", "site.yml", "ok", 1)])
    assert "online 2h player 1.4? - " in row_of(replace(FINE, history=applied, apps=STOPPED))[1]


@pytest.mark.parametrize(
    ("reason", "shown"),
    [
        ("Projector: no answer", 'no answer, in "Projector"'),
        ("Player: it has crashed 3 times (exit code 139): see", "it has crashed 3 times (exit …"),
        ("Log: cannot read x: it is locked", "cannot read x: it is locked"),
        ("The browser is running well: exit code 1", "exit code 1"),
    ],
)
def test_a_row_begins_with_the_cause_and_marks_the_cut(reason, shown):
    name, _, cause = reason.partition(": ")
    health = Health("unhealthy", reason, TODAY, "1", "s.yml", failed_check=name, cause=cause)
    history = TargetHistory(health={"s.yml": health})
    assert row_of(replace(FINE, history=history), 70)[1].endswith(f"up to date {shown}")


def test_a_verdict_stored_by_an_earlier_release_keeps_its_reason():
    health = msgspec.json.decode(
        b'["unhealthy", "Hall: Screen: blank", "%s", "1", "s.yml", null]' % TODAY.encode(),
        type=Health,
    )
    status = replace(FINE, history=TargetHistory(health={"s.yml": health}))
    assert fleet.reason_for(status, NOW) == "Hall: Screen: blank"


def status_after(project, *events, rollout=None, version=""):
    started = RunStarted(
        mode="apply", playbook="", path="site.yml", targets=["a"], version=version, rollout=rollout
    )
    record = create_run_folder(project, "1") / RECORD_NAME
    record.write_bytes(b"".join(map(encode, [started, *events])))
    return fleet_status(project, [Host(name="a")], list_runs(project))[0]


@pytest.mark.parametrize(
    ("changes", "state", "reason"),
    [
        ([], "running", "apply of site.yml"),
        (["paused"], "paused", "the rollout is paused"),
        (["paused", "asking"], "paused", "the rollout needs your decision"),
        (["paused", "running"], "running", "apply of site.yml"),
    ],
)
def test_a_rollout_that_waits_is_not_running(tmp_path, monkeypatch, changes, state, reason):
    monkeypatch.setattr("preflight.status.targets.is_listening", lambda _: True)
    events = [RolloutChanged(state=change, wave=1) for change in changes]
    status = status_after(tmp_path, *events, rollout=RolloutPlan(waves=[]))
    assert (state_of(status), fleet.reason_for(status, NOW)) == (state, reason)


@pytest.mark.parametrize(("other", "word"), [("ok", "not applied"), ("changed", "partly applied")])
def test_an_unapproved_change_is_not_called_applied(tmp_path, other, word):
    status = status_after(
        tmp_path,
        TaskFinished(target="a", task="one", status="skipped", reason="not-approved"),
        TaskFinished(target="a", task="two", status=other),
        TargetFinished(target="a", status="ok", counts=Counts()),
    )
    assert fleet.describe_outcome(status.last_result)[0] == word


def test_a_refusal_that_an_old_record_calls_ok_is_a_failure(tmp_path):
    refusal = {"status": "skipped", "reason": "not-as-reviewed", "message": "it differs"}
    status = status_after(
        tmp_path,
        TaskFinished(target="a", task="one", name="One", **refusal),
        TargetFinished(target="a", status="ok", counts=Counts(skipped=1)),
        version="0.4.0",
    )
    assert fleet.describe_outcome(status.last_result)[0] == "failed"
    reason = fleet.reason_for(replace(status, assessment=DRIFT), NOW)
    assert reason == "One: it differs; it differed from the review; still to do: Page"


def test_an_invalid_playbook_is_named_without_the_projects_folder(tmp_path):
    invalid = Uncertainty(Cause.INVALID, "site.yml", detail=f"{tmp_path / 'site.yml'}:3: bad key")
    found = Assessment({"site.yml": TODAY}, uncertainties=[invalid], folder=str(tmp_path))
    reason = fleet.reason_for(replace(FINE, assessment=found), NOW)
    assert "site.yml:3: bad key" in reason
    assert str(tmp_path) not in reason


def test_the_details_show_the_journal_of_a_crashed_service_as_text():
    health = replace(DARK.health["site.yml"], journal=["[bold]no GPU\x1b[2J"])
    status = replace(FINE, history=TargetHistory(health={"site.yml": health}))
    details = "\n".join(map(text_of, detail_lines(status, [], [], NOW)))
    assert "Journal\n[bold]no GPU" in details
    assert "\x1b" not in details
