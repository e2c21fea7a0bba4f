"""Generated histories of two checkouts that roll out, revert and follow the offered command.

Unlike the model of the five rules, this one runs whole commands, with their records and notes.
A machine is a file. Its content may darken the screen, or take the machine off the network.
"""

import hashlib
import json
import os
import re
import shlex
import shutil
import tempfile
from contextlib import contextmanager
from pathlib import Path
from random import Random

import pytest
import yaml
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    precondition,
    rule,
)

from preflight.errors import TargetOfflineError
from preflight.notes.changes import ChangeTracker
from preflight.run.rollout.driver import Rollout
from preflight.targets.local.target import LocalTarget
from preflight.warnings import Warn
from preflight_tui.command.main import run
from tests.support.site import Site, sh

NAMES = "abc"
checkouts = st.sampled_from(["laptop", "ci"])  # the CI job's is fresh each time
harms = st.sampled_from(["darkens", "silences"])


class Team(RuleBasedStateMachine):
    def __init__(self, folder, monkeypatch, capfd):
        super().__init__()
        self.folder = Path(tempfile.mkdtemp(dir=folder))
        self.monkeypatch, self.capfd = monkeypatch, capfd
        monkeypatch.setenv("XDG_STATE_HOME", str(self.folder / "notes"))
        monkeypatch.setattr(LocalTarget, "venue", self, raising=False)
        self.wanted = self.last_good = "version 0"
        self.versions, self.offer, self.repaired = 0, None, set()
        self.page, self.has_waves, self.levels = "", True, {}
        self.task_name, self.vault = "Show", None
        self.switched_off = set()
        self.checks_version = False  # a health check then fails until the machine has the change
        for name in NAMES:
            (self.folder / name).write_text(self.wanted)

    def add_secret(self):
        """Give the playbook a task that reads a secret, which every checkout pulls."""
        self.vault = Site(self.folder / "vault")
        self.vault.targets(*NAMES)
        self.vault.write("value", "open sesame")
        self.vault.run("secret", "identity", "generate", "--out", "key.txt")
        self.vault.run("secret", "encrypt", "word", "--from-file", "value", "--identity", "key.txt")

    def content(self, name):
        return (self.folder / name).read_text()

    def suffers(self, name, harm):
        return bool(re.search(f"{harm} [a-c]*{name}", self.content(name)))

    def is_silent(self, name):
        if name in self.switched_off:
            return True
        return self.suffers(name, "silences") and (name, self.content(name)) not in self.repaired

    def having(self, content):
        return [name for name in NAMES if self.content(name) == content]

    def command(self, checkout, *words):
        """Pull, run a command, and return its exit code and output."""
        project = self.folder / checkout
        if checkout == "ci":
            shutil.rmtree(project, ignore_errors=True)
        project.mkdir(exist_ok=True)
        hosts = [{"name": name, "transport": "local"} for name in NAMES]
        config = {"inventory": {"hosts": hosts}, "warnings": self.levels}
        if self.vault:
            shutil.copytree(self.vault.folder, project, dirs_exist_ok=True)
            config = yaml.safe_load(self.vault.read("preflight.yml")) | config
        (project / "preflight.yml").write_text(json.dumps(config))
        screen = f"{self.folder}/{{{{ target.name }}}}"
        is_dark = f"grep -q 'darkens [a-c]*{{{{ target.name }}}}' {screen}"
        playbook = {
            "rollout": {"waves": 1, "soak": "1ms"},
            "tasks": [{"name": self.task_name, "file": {"dest": screen, "content": self.wanted}}],
            "health": [sh(f"test -e ../no-harm-yet || ! {is_dark}")],
        }
        if self.checks_version:
            shows = f"grep -qxF '{{{{ wanted }}}}' {screen}"
            playbook["vars"] = {"wanted": self.wanted}
            playbook["health"] = [sh(f"{shows} && (test -e ../no-harm-yet || ! {is_dark})")]
        if not self.has_waves:
            del playbook["rollout"]
        if self.vault:
            playbook["tasks"].append({"file": {"dest": f"{screen}.key", "content": "secret:word"}})
        if self.page:
            page = {"dest": f"{screen}.page", "content": self.page}
            playbook["tasks"].append({"tags": "content", "file": page})
        (project / "site.yml").write_text(json.dumps(playbook))
        self.monkeypatch.chdir(project)
        code = run([*words] if words[0] == "status" else [*words, "--no-ui"])
        return code, self.capfd.readouterr().out

    def apply(self, checkout, *words):
        code, output = self.command(checkout, *words or ("apply", "site.yml"))
        assert code in (0, 1), output
        if code == 0:
            assert self.having(self.wanted) == [*NAMES], "nothing that was reverted is left"
            self.offer = None
        else:
            (offer,) = re.findall(r"^(?:Next|To go on).*?: preflight (.*)", output, re.MULTILINE)
            self.offer = checkout, *shlex.split(re.sub(r" -t '!.'", "", offer))
        return code, output

    def roll_out(self, checkout):
        """Apply, and go on without a broken machine that no longer answers, as it is offered."""
        _, output = self.apply(checkout)
        for offer in re.findall(r"^To go on without .*?: preflight (.*)", output, re.MULTILINE):
            self.command(checkout, *shlex.split(offer))

    def try_out(self, checkout, *words):
        """Run a command, and undo it. Return its output, and what the machines showed then."""
        before = Path(tempfile.mkdtemp(dir=self.folder.parent)) / "team"
        shutil.copytree(self.folder, before)
        _, output = self.command(checkout, *words)
        contents = [self.content(name) for name in NAMES]
        shutil.rmtree(self.folder)
        before.rename(self.folder)
        return output, contents

    def words_for_playbooks(self):
        _, output = self.command("laptop", "status", "--output", "json")
        return [target["configuration"] for target in json.loads(output)]

    def edit(self, effect=""):
        self.versions += 1
        self.wanted = f"version {self.versions} {effect}"

    @rule(checkout=checkouts)
    def a_good_change_reaches_every_machine_that_answers(self, checkout):
        self.edit()
        self.last_good = self.wanted
        self.roll_out(checkout)
        assert self.having(self.wanted) == [name for name in NAMES if not self.is_silent(name)]

    @precondition(lambda self: not all(map(self.is_silent, NAMES)))
    @rule(harm=harms, first=checkouts, second=checkouts)
    def a_bad_change_breaks_one_machine_whoever_repeats_it(self, harm, first, second):
        self.edit(f"{harm} {NAMES}")
        self.roll_out(first)
        (broken,) = self.having(self.wanted)
        is_anyone_left = any(name != broken and not self.is_silent(name) for name in NAMES)
        _, output = self.apply(second)
        assert self.having(self.wanted) == [broken]
        if is_anyone_left:
            assert f"!{broken}" in output, "the halt says how to go on"
            _, report = self.command(second, "check", "site.yml")
            assert broken in re.search("an earlier rollout stopped at (.*)", report)[1]
            assert "up to date" not in report

    @rule(harm=harms, checkout=checkouts)
    def a_change_breaks_only_the_last_machine(self, harm, checkout):
        self.edit(f"{harm} {NAMES[-1]}")
        self.apply(checkout)

    @precondition(lambda self: self.offer)
    @rule(with_repair=st.booleans())
    def revert_and_follow_the_offer(self, with_repair):
        self.wanted = self.last_good
        if with_repair:  # staff bring the silent machines back, with their content
            self.repaired |= {(name, self.content(name)) for name in NAMES}
        code, _ = self.apply(*self.offer)
        assert (code == 0) == (not any(map(self.is_silent, NAMES)))


@pytest.fixture
def new_team(tmp_path, monkeypatch, capfd):
    connect = LocalTarget.__aenter__

    async def connect_unless_silent(target):
        if target.venue.is_silent(target.name):
            raise TargetOfflineError("no answer")
        return await connect(target)

    monkeypatch.setattr(LocalTarget, "__aenter__", connect_unless_silent)
    monkeypatch.setattr("gc.freeze", lambda: None)  # the commands run in the process of the tests
    monkeypatch.setattr("gc.set_threshold", lambda _: None)
    return lambda: Team(tmp_path, monkeypatch, capfd)


@pytest.mark.full_for("switch it on-laptop")
@pytest.mark.parametrize("second", ["laptop", "ci"])
@pytest.mark.parametrize("way_on", ["leave it out", "switch it on"])
def test_a_machine_that_was_only_switched_off_in_its_soak_blocks_nothing_for_good(
    new_team, second, way_on
):
    team = new_team()
    team.edit("silences a")
    team.apply("laptop")
    _, output = team.apply(second)
    assert "a halt is open at a, so the others wait" in output
    assert team.having(team.wanted) == ["a"]
    if way_on == "leave it out":
        assert team.command(second, "apply", "site.yml", "-t", "!a")[0] == 0
    team.repaired.add(("a", team.wanted))
    team.apply(second)
    assert team.having(team.wanted) == [*NAMES]


@pytest.fixture
def halted(new_team):
    """A team whose laptop has cut off the first machine."""
    team = new_team()
    team.edit(f"silences {NAMES}")
    team.apply("laptop")
    return team


@pytest.mark.full_for("ci")
@pytest.mark.parametrize("checkout", ["laptop", "ci"])
def test_a_halt_outlasts_other_tags_and_other_targets(halted, checkout):
    halted.page = "new"
    halted.command(checkout, "apply", "site.yml", "--tags", "content")
    assert halted.content("b.page") == halted.content("c.page") == "new"
    _, report = halted.command(checkout, "check", "site.yml", "-t", "c")
    assert "A halt is open: an earlier rollout stopped at a\n" in report
    halted.apply(checkout)
    assert halted.having(halted.wanted) == ["a"]
    _, output = halted.command(checkout, "apply", "site.yml", "-t", "c")
    assert "To go on without a: " in output
    assert halted.having(halted.wanted) == ["a"]


def test_a_checkout_without_the_bad_change_does_not_release_it(halted):
    bad, halted.wanted, halted.page = halted.wanted, halted.last_good, "new"
    halted.apply("ci")
    halted.wanted = bad
    halted.apply("ci")
    assert halted.having(bad) == ["a"]


def test_a_repaired_machine_with_a_newer_commit_is_not_taken_for_silent(halted, monkeypatch):
    def compare(_tracker, _account):
        return Warn.NEWER_COMMIT.saying("run `git pull` first") if warned.pop(0) else None

    (halted.folder / "a").write_text(halted.last_good)
    warned = [True, False, False]
    monkeypatch.setattr(ChangeTracker, "compare", compare)
    _, output = halted.command("laptop", "apply", "site.yml", "--concurrency", "1")
    assert "fix the error that kept this run from checking a" in output
    assert "!a" not in output
    assert "back online" not in output
    assert halted.having(halted.wanted) == []


def apply_with(team, *flags, by="ci"):
    return team.command(by, "apply", "site.yml", *flags)


def cancel_in_soak(team, checkout):
    """Roll out a change whose harm shows only after the first soak was cancelled."""
    soak, grace = Rollout._soak, team.folder / "no-harm-yet"

    async def cancelled(rollout):
        rollout._control.cancel("", "operator")
        await soak(rollout)

    grace.touch()
    with team.monkeypatch.context() as patch:
        patch.setattr(Rollout, "_soak", cancelled)
        assert apply_with(team, "--soak", "1m", by=checkout)[0] == 130
    grace.unlink()


@pytest.mark.full_except("0")
@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "6"))))
def test_a_bad_change_and_all_wrong_fixes_break_one_machine(new_team, seed):
    team, random = new_team(), Random(seed)
    team.page = "first"
    team.edit(f"darkens {NAMES}")
    has_halted = False
    for day in range(7):
        checkout = random.choice(["laptop", "ci"])
        if random.random() < 0.5:
            team.page = f"day {day}"
        else:
            team.edit(f"darkens {NAMES}")
        # An interrupted soak alone keeps nobody waiting, so a is absent only after a halt.
        event = random.choice(["cancel", "apply", *["off", "unselected"] * has_halted])
        team.switched_off = {"a"} if event == "off" else set()
        if event == "cancel":
            cancel_in_soak(team, checkout)
        else:
            flags = ["-t", "b,c"] if event == "unselected" else []
            code, output = apply_with(team, *flags, by=checkout)
            assert code == 1
            assert "-t '!a'" in output
            has_halted = True
        assert [name for name in NAMES if team.suffers(name, "darkens")] == ["a"], (day, event)
    team.switched_off = set()
    team.edit("mends")
    assert team.apply("ci")[0] == 0


def replace_machine(team, name):
    """Put a blank computer in the machine's place."""
    (team.folder / name).write_text("blank")
    key = repr(["", "site.yml", name]).encode()
    (note,) = (team.folder / "notes").rglob(f"{hashlib.sha256(key).hexdigest()[:32]}.json")
    note.unlink()


@pytest.mark.full_except("0", "1")
@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "8"))))
def test_no_history_breaks_a_second_machine_and_the_offers_lead_to_the_fix(new_team, seed):
    team, random = new_team(), Random(seed)
    team.checks_version = seed % 2 == 1
    team.page = "first"
    team.add_secret()
    team.edit(f"darkens {NAMES}")
    bad, diary = team.wanted, []
    if has_halted := random.random() < 0.6:
        apply_with(team, by="laptop")
    else:
        cancel_in_soak(team, "laptop")
    events = ["edit", "rename", "rekey", "revert", "cancel", "off", "replace", "single"]
    for day, event in enumerate(random.sample(events, len(events))):
        # Only the laptop knows of a cancelled soak while its machine is off or has been replaced.
        needs_record = event in ("off", "replace", "single", "revert") and not has_halted
        checkout = "laptop" if needs_record else random.choice(["laptop", "ci"])
        diary.append((event, checkout))
        team.switched_off = {"a", random.choice(NAMES)} if event == "off" else set()
        if event == "edit":
            team.page = f"day {day}"
            team.edit(f"darkens {NAMES}")
            bad = team.wanted
        elif event == "rename":
            team.task_name = f"Show {day}"
        elif event == "rekey":
            team.vault.run("secret", "rekey")
        elif event == "revert":  # and somebody restores the change before a has had the revert
            team.wanted = team.last_good
            apply_with(team, "-t", "b,c", by=checkout)
            team.wanted = bad
        elif event == "replace":
            replace_machine(team, "a")
        if event == "cancel":
            cancel_in_soak(team, checkout)
        else:
            assert apply_with(team, *["-t", "b"] * (event == "single"), by=checkout)[0] == 1, diary
            has_halted |= event not in ("off", "single")
        assert [name for name in NAMES if team.suffers(name, "darkens")] == ["a"], diary

    team.switched_off, checkout = set(random.choice(["", "a"])), "laptop"
    team.edit("mends")
    code, output = apply_with(team, by=checkout)
    if code:
        (offer,) = re.findall(r"^To go on without a: preflight (.*)", output, re.MULTILINE)
        assert team.command(checkout, *shlex.split(offer))[0] == 0, diary
        team.switched_off = set()
        team.apply("ci")
    assert team.having(team.wanted) == [*NAMES], diary
    assert "A halt is open" not in team.command("ci", "check", "site.yml")[1], diary


def test_a_cancelled_soak_opens_a_halt(new_team):
    team = new_team()
    team.edit(f"darkens {NAMES}")
    cancel_in_soak(team, "laptop")
    team.switched_off = {"a"}
    for team.has_waves in (True, False):
        assert "a halt is open at a" in apply_with(team, by="laptop")[1]
    assert team.having(team.wanted) == ["a"]


def test_a_replacement_that_already_has_the_change_must_pass_its_soak(waiting):
    replace_machine(waiting, "a")
    waiting.switched_off = set()
    (waiting.folder / "a").write_text(waiting.wanted)
    with restarted(waiting):
        assert "halted in wave 1: a is unhealthy" in " ".join(
            apply_with(waiting)[1].lower().split()
        )
    assert waiting.having(waiting.wanted) == ["a"]


@contextmanager
def restarted(team):
    """Let the dark screens look healthy, until a soak begins."""
    soak, grace = Rollout._soak, team.folder / "no-harm-yet"

    async def crashing(rollout):
        grace.unlink(missing_ok=True)
        await soak(rollout)

    grace.touch()
    with team.monkeypatch.context() as patch:
        patch.setattr(Rollout, "_soak", crashing)
        yield
    grace.unlink(missing_ok=True)


def test_a_machine_that_a_rollout_did_not_change_owes_no_soak(new_team):
    team = new_team()
    team.edit()
    (team.folder / "a").write_text(team.wanted)
    assert "wave 1" in team.apply("ci")[1]
    assert "wave 1" not in team.apply("ci")[1]


@pytest.fixture
def waiting(new_team):
    """A team has broken the first machine, switched it off, and edited the change."""
    team = new_team()
    team.edit(f"darkens {NAMES}")
    team.apply("laptop")
    team.switched_off = {"a"}
    team.edit("darkens a")
    return team


def test_a_broken_machine_that_comes_online_late_still_goes_first(waiting, monkeypatch):
    emit_plan = Rollout._emit_plan

    def switch_on(rollout):
        emit_plan(rollout)
        waiting.switched_off = set()

    monkeypatch.setattr(Rollout, "_emit_plan", switch_on)
    assert "wave 1 starts: a\n" in apply_with(waiting, "--wait-for-targets", "5m")[1]
    assert waiting.having(waiting.wanted) == ["a"]


def test_the_wait_can_be_made_a_warning(waiting):
    _, output = apply_with(waiting)
    assert "--ignore-warning broken_target_absent" in output
    assert waiting.having(waiting.wanted) == []
    waiting.levels = {"broken_target_absent": "warn"}
    code, output = apply_with(waiting, "-t", "b,c")
    assert (code, waiting.having(waiting.wanted)) == (0, ["b", "c"])
    assert output.index("-t '!a'") < output.index("broken_target_absent") < output.index("wave 1")


@pytest.mark.parametrize("checkout", ["laptop", "ci"])
def test_an_apply_all_at_once_never_waits(waiting, checkout):
    apply_with(waiting, "--waves", "rest", "--soak", "0", by=checkout)
    assert "b" in waiting.having(waiting.wanted)


def test_nobody_waits_for_a_machine_that_has_left_the_inventory(waiting, monkeypatch):
    monkeypatch.setitem(globals(), "NAMES", "bc")
    assert waiting.apply("ci")[0] == 0


def test_nobody_waits_for_a_machine_that_a_revert_has_repaired(waiting):
    waiting.wanted, waiting.switched_off = waiting.last_good, set()
    waiting.apply("ci")
    waiting.edit()
    assert apply_with(waiting, "-t", "b,c")[0] == 0


@pytest.mark.parametrize("is_edited", [True, False])
def test_a_refusal_for_an_unselected_machine_offers_a_command_that_goes_on(waiting, is_edited):
    if not is_edited:
        waiting.wanted = waiting.content("a")
    _, output = apply_with(waiting, "-t", "b,c", by="laptop")
    report = output[output.index("\n! ") :]
    assert report.count("so the others wait") == 1
    (offer,) = re.findall("To go on without a: preflight (.*)", report)
    waiting.command("laptop", *shlex.split(offer))
    assert "b" in waiting.having(waiting.wanted)


@pytest.mark.full_for("False")
@pytest.mark.parametrize("is_revert", [True, False])
def test_no_warning_once_another_checkout_has_ended_the_halt(waiting, is_revert):
    waiting.wanted, waiting.switched_off = waiting.last_good if is_revert else "mended", set()
    assert waiting.apply("ci")[0] == 0
    waiting.edit()
    code, output = apply_with(waiting, "-t", "b,c", by="laptop")
    assert code == 0
    assert not re.search(r"\bhalt", output)  # the name of the test's folder has "_halt"
