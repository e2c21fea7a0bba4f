"""The expensive tests of ``../test_machine_lock.py``."""

import re
import shlex
import signal
import sys
from xml.etree import ElementTree

import pytest

from tests.e2e.state.test_machine_lock import NOTICE, ending
from tests.e2e.state.test_machine_lock import office as office
from tests.support.site import sh

MAIN = "from preflight_tui.__main__ import main_headless; main_headless()"
NO_PATIENCE = "from preflight.run.target import machine_lock; machine_lock.WAIT_S = 0.0"


def test_a_junit_report_has_each_task_once(office):
    ben = office.start(office.ben, "--output", "junit", until="before", events=False)
    office.ana.apply("-t", "a")
    office.let_go("ben-before")
    assert ben.finish() == 0
    assert len(ElementTree.fromstring("".join(ben.printed)).findall(".//testcase")) == 5


def test_an_overlap_does_not_keep_an_emergency_notice_from_the_others(office):
    ana = office.start(office.ana, "-t", "b", *NOTICE, "--concurrency", "1", until="between")
    office.ben.apply("-t", "a", "--if-busy", "go")
    office.let_go("ana-between")
    assert (ending(ana), office.files("b")) == ((1, "overlapped"), ["ana", "ana"])


def test_an_apply_waits_at_its_login_and_says_for_whom(office):
    ana = office.start(office.ana, until="between")
    ben = office.start(office.ben, events=False)
    line = ben.until("locked by")
    assert re.search(r"a locked by ana since \d\d:\d\d \(site.yml, run by-ana\): waiting up", line)
    office.ben.run("check", "site.yml", "-t", "a")
    office.ben.run("exec", "-t", "a", "--", "true")
    office.ben.apply("-t", "b")
    assert (office.machines / "a-program").read_text() == "ana"
    office.let_go("ana-between")
    assert (ana.finish(), ben.finish(), office.files()) == (0, 0, ["ben", "ben"])


@pytest.mark.parametrize("has_ended", [False, True])
@pytest.mark.parametrize(
    "flags", [(), ("--waves", "1", "--soak", "0", "--processes", "2")], ids=str
)
def test_an_apply_starts_again_if_another_has_come_before_its_first_change(
    office, has_ended, flags
):
    """Ben has found the sign correct, and Ana then changes it."""
    ben = office.start(office.ben, *flags, until="before")
    ana = office.start(office.ana, "-e", "sign=closed", until="" if has_ended else "between")
    if has_ended:
        assert ana.finish() == 0
    office.let_go("ben-before")
    busy = ben.wait_for("target_busy", user="ana", run="by-ana")
    assert (busy["remaining_ms"] == 0) == has_ended
    if not has_ended:
        office.let_go("ana-between")
    assert (ana.finish(), ben.finish(), office.files()) == (0, 0, ["ben", "ben"])
    assert (office.machines / "a-sign").read_text() == "open"
    counts = ben.wait_for("target_finished")["counts"]
    assert (counts["ok"], counts["changed"], counts["skipped"]) == (2, 3, 0)


def test_a_review_is_compared_again_after_the_wait(office):
    office.ben.run("check", "site.yml", "-t", "a", "--save", "review.json")
    ben = office.start(office.ben, "--reviewed", "review.json", until="before")
    office.ana.apply("-t", "a")
    office.let_go("ben-before")
    assert (ending(ben), office.files()) == ((3, "not-as-reviewed"), ["ana", "ana"])


@pytest.mark.parametrize("kind", ["leave", "impatient", "barrier"])
def test_an_apply_that_gives_up_changes_nothing_and_its_retry_skips_nothing(office, kind):
    flags = {"leave": ["--if-busy", "leave"], "impatient": [], "barrier": ["--if-busy", "wait"]}
    office.write_playbook({**sh("true"), "barrier": kind == "barrier"})
    ben = office.start(office.ben, *flags[kind], until="before", prelude=NO_PATIENCE)
    ana = office.start(office.ana, "-e", "sign=closed", until="between")
    office.let_go("ben-before")
    assert ending(ben) == (1, "target_busy")
    assert "ana's apply of site.yml (run by-ana)" in ben.wait_for("target_finished")["message"]
    office.let_go("ana-between")
    assert (ana.finish(), office.files()) == (0, ["ana", "ana"])
    office.ben.run("retry")
    assert ((office.machines / "a-sign").read_text(), *office.files()) == ("open", "ben", "ben")


def test_an_apply_that_a_task_starts_neither_waits_nor_fails_its_parent(office):
    args = [sys.executable, "-c", MAIN, "apply", "site.yml", "-t", "a", "--if-busy", "wait"]
    office.write_playbook({**sh(f"cd ../ben; {shlex.join(args)}"), "when": "who == 'ana'"})
    office.ana.apply("-t", "a")
    assert office.files() == ["ben", "ben"]


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGINT], ids=["killed", "cancelled"])
def test_the_lock_ends_with_its_apply_although_a_daemon_of_it_runs_on(office, number):
    alive = office.machines / "daemon"
    daemon = f"(while [ -e {alive} ]; do sleep 0.1; done) >/dev/null 2>&1 &"
    office.write_playbook({**sh(daemon), "when": "who == 'ana'"}, office._gate("last"))
    alive.touch()
    office.callback(alive.unlink)
    ana = office.start(office.ana, until="last")
    ben = office.start(office.ben)
    ben.wait_for("target_busy")
    ana.send(number)
    assert (ben.finish(), office.files()) == (0, ["ben", "ben"])


def test_an_apply_warns_and_goes_on_if_no_lock_can_be_made(office):
    (office.machines / "state").touch()
    assert "going on without a lock" in office.ana.apply("-t", "a")
    assert office.files() == ["ana", "ana"]
