"""Applies from different checkouts take turns on a machine."""

import json
from contextlib import ExitStack

import pytest

from tests.e2e.state.test_commits import Clone
from tests.support.command import RunningCommand
from tests.support.site import sh
from tests.support.waiting import wait_until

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
