"""Generated histories of two checkouts that roll out, revert and follow the offered command.

Unlike the model of the five rules, this one runs whole commands, with their records and notes.
A machine is a file. Its content may darken the screen, or take the machine off the network.
"""

import json
import re
import shlex
import shutil
import tempfile
from pathlib import Path

import pytest
import yaml
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    precondition,
    rule,
)

from preflight.errors import TargetOfflineError
from preflight.targets.local.target import LocalTarget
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


def apply_with(team, *flags, by="ci"):
    return team.command(by, "apply", "site.yml", *flags)


@pytest.fixture
def waiting(new_team):
    """A team has broken the first machine, switched it off, and edited the change."""
    team = new_team()
    team.edit(f"darkens {NAMES}")
    team.apply("laptop")
    team.switched_off = {"a"}
    team.edit("darkens a")
    return team


def test_the_wait_can_be_made_a_warning(waiting):
    _, output = apply_with(waiting)
    assert "--ignore-warning broken_target_absent" in output
    assert waiting.having(waiting.wanted) == []
    waiting.levels = {"broken_target_absent": "warn"}
    code, output = apply_with(waiting, "-t", "b,c")
    assert (code, waiting.having(waiting.wanted)) == (0, ["b", "c"])
    assert output.index("-t '!a'") < output.index("broken_target_absent") < output.index("wave 1")


def test_nobody_waits_for_a_machine_that_has_left_the_inventory(waiting, monkeypatch):
    monkeypatch.setitem(globals(), "NAMES", "bc")
    assert waiting.apply("ci")[0] == 0
