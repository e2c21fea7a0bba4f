"""Applies from different checkouts take turns on a machine."""

import json
import re
import shlex
import signal
import sys
from contextlib import ExitStack

import pytest

from tests.e2e.state.test_commits import Clone
from tests.support.command import RunningCommand
from tests.support.site import sh
from tests.support.waiting import wait_until

MAIN = "from preflight_tui.__main__ import main_headless; main_headless()"
NO_PATIENCE = "from preflight.run.target import machine_lock; machine_lock.WAIT_S = 0.0"
NOTICE = "--waves", "rest", "--soak", "0"


class Office(ExitStack):
    """Ana and Ben write their names to two files. Each can be stopped before or between them."""

    def __init__(self, folder):
        super().__init__()
        self.ana, self.ben = Clone(folder / "ana"), Clone(folder / "ben")
        self.machines = self.ana.machines
        self.machines.mkdir()
        for clone in self.ana, self.ben:
            clone.user = clone.folder.name
            clone.folder.mkdir()
        self.write_playbook()

    def write_playbook(self, *more):
        hosts = [{"name": name, "transport": "local"} for name in "ab"]
        tasks = (
            self._file("sign", "{{ sign | default('open') }}"),
            self._gate("before"),
            self._file("program", "{{ word | default(who) }}"),
            self._gate("between"),
            self._file("settings", "{{ word | default(who) }}"),
        )
        for name in "ab":
            (self.machines / f"{name}-sign").write_text("open")
        for clone in self.ana, self.ben:
            clone.write(
                "preflight.yml", json.dumps({"project": "p", "inventory": {"hosts": hosts}})
            )
            clone.playbook(*tasks, *more, vars={"who": clone.user}, targets=["all"])

    def _file(self, name, content):
        dest = f"{self.machines}/{{{{ target.name }}}}-{name}"
        return {"id": name, "file": {"dest": dest, "content": content}}

    def _gate(self, name):
        gate = f"{self.machines}/{{{{ who }}}}-{name}"
        script = f"while [ -e {gate} ]; do touch {gate}-reached; sleep 0.02; done"
        return {"id": name, **sh(script), "changed_when": False}

    def start(self, clone, *flags, until="", events=True, prelude=""):
        gate = self.machines / f"{clone.user}-{until}"
        if until:
            gate.touch()
        env = {"XDG_STATE_HOME": str(self.machines / "state"), "LOGNAME": clone.user}
        what = [] if "--reviewed" in flags else ["site.yml", "-t", "a"]
        args = ["apply", *what, "--run-id", f"by-{clone.user}", *flags]
        run = RunningCommand(clone.folder, args, events=events, env=env, prelude=prelude)
        self.enter_context(run)
        if until:
            reached = gate.with_name(f"{gate.name}-reached")
            wait_until(lambda: reached.exists() or run.process.poll() is not None)
            assert reached.exists(), run.process.stderr.read()
        return run

    def let_go(self, gate):
        (self.machines / gate).unlink()

    def files(self, target="a"):
        return [
            (self.machines / f"{target}-{name}").read_text() for name in ("program", "settings")
        ]


@pytest.fixture
def office(tmp_path):
    with Office(tmp_path) as office:
        yield office


def ending(run):
    code = run.finish()
    return code, run.wait_for("target_finished", target="a").get("reason", "")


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
@pytest.mark.full_except(flags=())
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


def test_a_rollout_is_not_halted_by_an_apply_that_has_only_met_its_lock(office):
    for clone in office.ana, office.ben:
        playbook = json.loads(clone.read("site.yml"))
        clone.write("site.yml", json.dumps(playbook | {"health": [sh("true")]}))
    waves = "--waves", "1", "--soak", "1ms"
    ben = office.start(office.ben, *waves, "--if-busy", "leave", until="before")
    ana = office.start(office.ana, *waves, until="between")
    office.let_go("ben-before")
    assert ending(ben) == (1, "target_busy")
    assert not ben.wait_for("run_finished").get("open_halts")
    office.let_go("ana-between")
    assert ana.finish() == 0


def test_a_review_is_compared_again_after_the_wait(office):
    office.ben.run("check", "site.yml", "-t", "a", "--save", "review.json")
    ben = office.start(office.ben, "--reviewed", "review.json", until="before")
    office.ana.apply("-t", "a")
    office.let_go("ben-before")
    assert (ending(ben), office.files()) == ((3, "not-as-reviewed"), ["ana", "ana"])


@pytest.mark.full_for("impatient", "barrier")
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


@pytest.mark.full_except(flags=NOTICE)
@pytest.mark.parametrize(
    "flags", [NOTICE, ("--if-busy", "go"), ("--ignore-warning", "target_busy")], ids=str
)
def test_an_apply_that_does_not_wait_fails_the_one_that_it_passes(office, flags):
    ana = office.start(office.ana, until="between")
    assert office.start(office.ben, *flags).finish() == 0
    office.let_go("ana-between")
    assert ending(ana) == (1, "overlapped")
    assert "ben's apply of site.yml" in ana.wait_for("target_finished")["message"]
    office.ana.run("retry")  # which must not skip the task that Ben has undone
    assert office.files() == ["ana", "ana"]


def test_an_emergency_notice_is_not_undone_by_an_apply_that_logged_in_before_it(office):
    ana = office.start(office.ana, until="before")
    office.ben.apply("-t", "a", *NOTICE)
    office.let_go("ana-before")
    assert (ending(ana), office.files()) == ((1, "overlapped"), ["ben", "ben"])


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
