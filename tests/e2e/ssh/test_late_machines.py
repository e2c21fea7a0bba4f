"""A run that waits for a switched-off machine is in nobody's way, and delivers nothing outdated."""

import json
import re
import shlex
import signal

import pytest

from preflight.engine.concurrent_runs import find_active_runs, without_released
from tests.support.command import RunningCommand
from tests.support.team import QUICK_RETRIES, Team
from tests.support.waiting import wait_until

pytestmark = pytest.mark.tier("ci")

WAIT = "apply", "site.yml", "--wait-for-targets", "5m"
WAVES = "--waves", "1,rest", "--soak", "0"


@pytest.fixture
def team(servers, folder):
    with Team(folder, servers.isolated(), ["early", "late"]) as team:
        team.switch_on("early")
        yield team


def start_waiting(team, clone, *flags):
    """Return an apply that has finished the early machine, and holds no machine."""
    run = team.start(clone, *WAIT, *flags)
    run.wait_for("target_waiting", target="late")
    wait_until(lambda: not without_released(find_active_runs(clone, team.names, dry_run=False)))
    return run


def end_of_late(team, run):
    if "late" not in team.online:
        team.switch_on("late")
    run.finish()
    return run.wait_for("target_finished", target="late")


@pytest.mark.parametrize("flags", [(), WAVES, ("--processes", "2")], ids=str)
def test_waiting_run_is_in_nobodys_way(team, flags):
    ana = team.clone("ana")
    run = start_waiting(team, ana, *flags)
    for busy in ((), ("--if-busy", "leave"), ("--if-busy", "wait")):
        other = team.start(ana, "apply", "other.yml", "--allow-offline", *busy)
        assert other.finish() == 0
        assert not any(event.get("code") == "target_busy" for event in other.events)
    assert end_of_late(team, run)["status"] == "ok"
    assert (run.finish(), team.page("late")) == (0, "1")


@pytest.mark.parametrize("flags", [(), WAVES, ("--processes", "2")], ids=str)
def test_late_machine_does_not_get_what_a_colleague_has_replaced(team, flags):
    ana, bob = team.clone("ana"), team.clone("bob")
    run = start_waiting(team, ana, *flags)
    team.commit(bob)
    assert team.start(bob, "apply", "site.yml", "--allow-offline", "--run-id=newer").finish() == 0
    end = end_of_late(team, run)
    assert (run.finish(), end["warning"], team.page("late")) == (1, "run_outdated", "")
    assert "run newer by bob has applied site.yml to early" in end["message"]

    _, *advised = shlex.split(re.findall("`(.*?)`", end["message"])[0])
    assert team.start(bob, *advised).finish() == 0
    assert team.page("late") == "2"


@pytest.mark.parametrize(
    ("flags", "page"), [((), "1"), (("-e", "notice=fire"), "")], ids=["repeat", "withdrawn notice"]
)
@pytest.mark.parametrize("other", ["ana", "bob"])
def test_only_a_repeat_stops_nothing(team, flags, page, other):
    clones = {name: team.clone(name) for name in ("ana", "bob")}
    run = start_waiting(team, clones["ana"], *flags)
    (team.folder / "page-early").write_text("drift")
    assert team.start(clones[other], "apply", "site.yml", "-t", "early").finish() == 0
    if other == "ana":  # her records must be enough
        team.switch_off("early")
    end_of_late(team, run)
    assert team.page("late") == page


def test_apply_from_before_the_run_stops_nothing(team):
    ana, bob = team.clone("ana"), team.clone("bob")
    assert team.start(bob, "apply", "site.yml", "-t", "early", "-e", "a=b").finish() == 0
    assert end_of_late(team, start_waiting(team, ana))["status"] == "ok"


def test_run_says_if_no_finished_machine_answers(team):
    run = start_waiting(team, team.clone("ana"))
    team.switch_off("early")
    assert end_of_late(team, run)["status"] == "ok"
    summaries = [event["summary"] for event in run.events if event["type"] == "diagnostic"]
    assert any(text.endswith("none of its other targets answers") for text in summaries)


@pytest.mark.parametrize("edit", ["draft", "commit"])
def test_edit_of_a_source_during_the_wait_is_not_delivered(team, edit):
    ana = team.clone("ana")
    run = start_waiting(team, ana)
    if edit == "commit":
        team.commit(ana)
    else:
        (ana / "page.txt").write_text("draft")
    assert "page.txt was edited while this run waited" in end_of_late(team, run)["message"]
    assert team.page("late") == ""
    assert team.start(ana, "apply", "site.yml", "-t", "late").finish() == 0
    assert team.page("late") == (ana / "page.txt").read_text()


@pytest.mark.parametrize("name", ["site.yml", "preflight.yml"])
def test_edit_of_the_playbook_or_the_inventory_stops_the_run(team, name):
    ana = team.clone("ana")
    run = start_waiting(team, ana)
    (ana / name).write_text((ana / name).read_text() + "\n")
    assert f"{name} was edited while this run waited" in end_of_late(team, run)["message"]
    assert team.page("late") == ""


@pytest.mark.parametrize("is_retry", [True, False])
def test_run_without_finished_machines_asks_the_others(team, is_retry):
    ana, bob = team.clone("ana"), team.clone("bob")
    assert team.start(ana, "apply", "site.yml", "--allow-offline").finish() == 0
    run = team.start(ana, *(("retry", *WAIT[2:]) if is_retry else (*WAIT, "-t", "late")))
    run.wait_for("target_waiting")
    team.commit(bob)
    assert team.start(bob, "apply", "site.yml", "-t", "early").finish() == 0
    assert (end_of_late(team, run)["warning"], team.page("late")) == ("run_outdated", "")


@pytest.mark.parametrize(("targets", "page"), [("early", "1"), ("all", "")])
def test_variables_of_a_later_apply_count_for_the_machines_that_it_selects(team, targets, page):
    ana = team.clone("ana")
    run = start_waiting(team, ana, "-t", "late")
    flags = "-t", targets, "-e", "a=b", "--allow-offline"
    assert team.start(ana, "apply", "site.yml", *flags).finish() == 0
    end_of_late(team, run)
    assert team.page("late") == page


def test_earlier_edits_and_those_of_other_files_stop_nothing(team):
    ana = team.clone("ana")
    (ana / "page.txt").write_text("on purpose")
    run = start_waiting(team, ana)
    (ana / "page.txt").touch()
    (ana / "other.yml").write_text("tasks: []")
    assert (end_of_late(team, run)["status"], team.page("late")) == ("ok", "on purpose")


def test_late_machine_that_another_run_holds_counts_as_offline(team):
    ana, hold = team.clone("ana"), team.folder / "hold-late"
    hold.touch()
    first = team.start(ana, "apply", "site.yml", "-t", "late", "--wait-for-targets", "5m")
    first.wait_for("target_waiting")
    second = team.start(ana, "apply", "other.yml", "-t", "late", "--wait-for-targets", "4s")
    second.wait_for("target_waiting")
    second.send(signal.SIGSTOP)  # so that the first run wins
    team.switch_on("late")
    wait_until(lambda: team.page("late"))
    second.send(signal.SIGCONT)
    assert second.finish() == 1
    assert "was using it" in second.wait_for("target_unreachable")["reason"]
    hold.unlink()
    assert first.finish() == 0


def test_older_of_two_waiting_runs_does_not_undo_the_newer(team):
    ana = team.clone("ana")
    older = start_waiting(team, ana, "-t", "late", "-e", "notice=fire")
    newer = start_waiting(team, ana, "-t", "late")
    older.send(signal.SIGSTOP)
    assert end_of_late(team, newer)["status"] == "ok"
    (team.folder / "page-late").write_text("withdrawn")
    older.send(signal.SIGCONT)
    assert end_of_late(team, older)["warning"] == "run_outdated"
    assert team.page("late") == "withdrawn"


def test_queued_run_does_not_keep_a_late_machine_from_the_run_that_it_waits_for(team):
    ana, hold = team.clone("ana"), team.folder / "hold-early"
    hold.touch()
    first = team.start(ana, *WAIT)
    first.wait_for("target_waiting")
    second = team.start(ana, "apply", "other.yml")
    second.wait_for("diagnostic", code="target_busy")
    team.switch_on("late")
    first.wait_for("target_finished", target="late", status="ok")
    hold.unlink()
    assert (first.finish(), second.finish()) == (0, 0)


def test_apply_with_a_barrier_keeps_its_offline_machines(team):
    ana = team.clone("ana")
    tasks = [{"shell": {"script": "true"}, "barrier": True}]
    (ana / "site.yml").write_text(json.dumps({"tasks": tasks}))
    team.start(ana, *WAIT).wait_for("target_waiting")
    assert team.start(ana, "apply", "other.yml", "-t", "late", "--if-busy", "leave").finish() == 2


@pytest.mark.parametrize("changed_by", [None, "ana", "bob"])
def test_late_wave_heeds_the_health_of_machines_that_no_other_run_has_changed(team, changed_by):
    clones = {name: team.clone(name) for name in ("ana", "bob")}
    run = start_waiting(team, clones["ana"], *WAVES)
    if changed_by:
        assert team.start(clones[changed_by], "apply", "other.yml", "-t", "early").finish() == 0
    (team.folder / "broken-early").touch()
    end_of_late(team, run)
    is_halted = run.wait_for("run_finished").get("is_halted", False)
    assert (is_halted, team.page("late")) == ((False, "1") if changed_by else (True, ""))


def test_rollout_does_not_watch_released_machines(team):
    ana = team.clone("ana")
    often = "from preflight.run.rollout import watching; watching.WATCH_INTERVAL_S = 0.05"
    run = team.start(ana, *WAIT, *WAVES, prelude=often)
    run.wait_for("target_waiting")
    wait_until(lambda: not without_released(find_active_runs(ana, team.names, dry_run=False)))
    (team.folder / "broken-early").touch()
    assert team.start(ana, "apply", "other.yml", "-t", "early").finish() == 0
    assert (end_of_late(team, run)["status"], run.finish()) == ("ok", 0)


def test_report_offers_no_repeat_of_the_withdrawn_notice(team):
    ana = team.clone("ana")
    with RunningCommand(ana, [*WAIT, "-e", "notice=fire"], prelude=QUICK_RETRIES) as run:
        wait_until(lambda: team.history("early"))
        (team.folder / "page-early").write_text("fire")
        assert team.start(ana, "apply", "site.yml", "-t", "early").finish() == 0
        team.switch_on("late")
        outcome = run.end()
    assert "out of date" in outcome.out
    assert "notice=fire" not in outcome.out
