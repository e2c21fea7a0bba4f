"""A run that waits for a switched-off machine is in nobody's way, and delivers nothing outdated."""

import re
import shlex
import signal

import pytest

from preflight.engine.concurrent_runs import find_active_runs, without_released
from tests.support.team import Team
from tests.support.waiting import wait_until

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


@pytest.mark.full_except("()")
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


@pytest.mark.full_except("None")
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
