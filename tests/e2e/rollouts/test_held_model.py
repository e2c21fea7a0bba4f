"""Generated weeks of a team with twelve machines, judged by the manual's rule for held changes.

The project is from ``init``. Its playbook has two tasks, a page and a setting, and a machine is the
two files that they write. A bad setting darkens a screen, or takes its machine off the network.

:class:`Rule` is the oracle. It sees only those files before and after each command, and never a
note, a record or an event. The checkouts have no Git history, so that ``newer_commit`` cannot stop
an older checkout before the rule is put to the test.
"""

import json
import os
import shutil
from dataclasses import dataclass
from datetime import datetime, timedelta
from random import Random

import pytest
import yaml

from preflight.errors import TargetOfflineError
from preflight.targets.local.target import LocalTarget
from preflight_tui.command.main import run
from tests.support.command import preflight
from tests.support.site import sh

pytestmark = pytest.mark.tier("full")

NAMES = [f"pc{number:02}" for number in range(1, 13)]
TASKS = ("page", "setting")  # the page comes first, so that a late refusal leaves a trace
CLOCK_ERRORS = {"slow": timedelta(days=-400), "fast": timedelta(days=400), "ci": timedelta()}
WAVES = "--waves 1,3,rest --soak 2ms --max-failed 0"


def is_bad(files):
    return files["setting"].endswith(("darkens", "silences"))


def differences(files, wanted):
    return {task for task in wanted if files[task] != wanted[task]}


@dataclass
class Halt:
    checkout: str
    broken: str
    change: dict[str, str]  # what each of its tasks wrote
    suspects: dict[str, set[str]]  # by the machine that has noted them

    def is_in(self, playbook):
        return self.change.items() <= playbook.items()


class Rule:
    def __init__(self):
        self.halts = []
        self.broken_by = {}  # the tasks of the halts at each machine that is still broken

    def holding(self, name, playbook, would_change):
        """Return the halts that keep a playbook from a machine."""
        halts = (halt for halt in self.halts if halt.is_in(playbook))
        return [halt for halt in halts if halt.suspects.get(name, set()) & would_change]

    def may_go_by_record(self, name, playbook, checkout):
        """Return whether a checkout knows of a halt that the machine has not noted."""
        own = (halt for halt in self.halts if halt.checkout == checkout != "ci")
        return any(halt.is_in(playbook) and name not in halt.suspects for halt in own)

    def after_change(self, name, tasks, files):
        for halt in self.halts:
            halt.suspects.get(name, set()).difference_update(tasks)
        if not is_bad(files):
            self.broken_by.pop(name, None)

    def after_halt(self, checkout, playbook, broken, tasks, suspects, waiting):
        tasks = self.broken_by[broken] = tasks | self.broken_by.get(broken, set())
        change = {task: playbook[task] for task in tasks}
        self.halts.append(Halt(checkout, broken, change, {name: {*suspects} for name in waiting}))

    def after_replacement(self, name):
        self.broken_by.pop(name, None)
        for halt in self.halts:
            halt.suspects.pop(name, None)


class Team:
    def __init__(self, folder, config, monkeypatch, capfd):
        self.folder, self.monkeypatch, self.capfd = folder, monkeypatch, capfd
        self.rule, self.diary, self.refusals = Rule(), [], 0
        self.commits = [dict.fromkeys(TASKS, "0")]
        self.switched_off, self.note_files, self.clock_error = set(), {}, timedelta()
        hosts = [{"name": name, "transport": "local"} for name in NAMES]
        self.config = config | {"inventory": {"hosts": hosts}}
        for name in NAMES:
            self.install(name)

    def install(self, name):
        for task, content in self.commits[0].items():
            (self.folder / f"{name}.{task}").write_text(content)

    def files(self, name):
        return {task: (self.folder / f"{name}.{task}").read_text() for task in TASKS}

    def answers(self, name):
        return not (name in self.switched_off or self.files(name)["setting"].endswith("silences"))

    def broken(self):
        return [name for name in NAMES if is_bad(self.files(name))]

    def edit(self, task, effect=""):
        self.commits.append(self.commits[-1] | {task: f"{len(self.commits)} {effect}"})

    def revert(self):
        good = next(commit for commit in reversed(self.commits) if not is_bad(commit))
        self.commits.append(self.commits[-1] | {"setting": good["setting"]})

    def replace(self, name):
        self.diary.append(f"{name} is replaced")
        self.install(name)
        for note in (self.folder / "notes").rglob(self.note_files[name]):
            note.unlink()
        self.rule.after_replacement(name)

    def command(self, checkout, playbook, line):
        project = self.folder / checkout
        if checkout == "ci":
            shutil.rmtree(project, ignore_errors=True)
        project.mkdir(exist_ok=True)
        machine = f"{self.folder}/{{{{ target.name }}}}"
        tasks = [
            {"name": task, "tags": task, "file": {"dest": f"{machine}.{task}", "content": content}}
            for task, content in playbook.items()
        ]
        health = [sh(f"! grep -q darkens {machine}.setting")]
        (project / "site.yml").write_text(json.dumps({"tasks": tasks, "health": health}))
        (project / "preflight.yml").write_text(json.dumps(self.config))
        self.monkeypatch.chdir(project)
        self.clock_error = CLOCK_ERRORS[checkout]
        self.capfd.readouterr()
        code = run([*line.split(), "--no-ui"])
        self.output = "".join(self.capfd.readouterr())
        self.diary.append(f"{checkout}: {line} with {playbook}, off {sorted(self.switched_off)}")
        self.expect(code in (0, 1), "the run starts")
        return code

    def expect(self, condition, promise):
        assert condition, "\n".join([promise, *self.diary, self.output[-1500:]])

    def foresee(self, playbook, tag=""):
        """Return what the machines that answer need, and the halts that hold it from each."""
        wanted = {tag: playbook[tag]} if tag else playbook
        needs = {n: differences(self.files(n), wanted) for n in NAMES if self.answers(n)}
        held = {name: self.rule.holding(name, playbook, needs[name]) for name in needs}
        return needs, {name: halts for name, halts in held.items() if halts}

    def apply(self, checkout, playbook, flags):
        """Return the exit code, and the tasks that have changed each machine."""
        before = {name: self.files(name) for name in NAMES}
        code = self.command(checkout, playbook, f"apply site.yml {flags}")
        changed = {n: tasks for n in NAMES if (tasks := differences(before[n], self.files(n)))}
        self.diary.append(f"  changed {' '.join(changed) or 'nothing'}")
        for name, tasks in changed.items():
            self.rule.after_change(name, tasks, self.files(name))
        return code, changed

    def plain_apply(self, checkout, behind=0, tag=""):
        playbook = self.commits[-1 - behind]
        needs, held = self.foresee(playbook, tag)
        code, changed = self.apply(checkout, playbook, tag and f"--tags {tag}")
        for name, tasks in needs.items():
            if name in held:
                self.expect(name not in changed, f"{name} has a held change, and stays untouched")
            elif tasks and not self.rule.may_go_by_record(name, playbook, checkout):
                self.expect(changed.get(name) == tasks, f"{name} has no held change, and goes on")
        if held:
            self.refusals += 1
            self.expect(code == 1 and "rollout_stopped" in self.output, "a refusal says why")
        elif not (self.switched_off or is_bad(playbook) or self.broken()):
            is_complete = all(self.files(name) == playbook for name in NAMES)
            self.expect(code == 0 or not is_complete, "a fix or a revert succeeds")

    def check(self, checkout):
        playbook = self.commits[-1]
        needs, held = self.foresee(playbook)
        code = self.command(checkout, playbook, "check site.yml")
        if held:
            self.expect(code == 1, "the check of a held change fails")
            offer = f"Next: preflight apply site.yml {WAVES}\n"
            self.expect(offer in self.output, "the offer has the halted rollout's flags")
        elif len(needs) == len(NAMES) and not any(h.is_in(playbook) for h in self.rule.halts):
            self.expect(code == 0, "the check of a fix or a revert passes")

    def rollout(self, checkout, behind=0, tag=""):
        """With a tag, it leaves out the broken machines, as the manual advises."""
        playbook, was_broken = self.commits[-1 - behind], self.broken()
        needs, held = self.foresee(playbook, tag)
        flags = WAVES
        if tag:
            flags += f" --tags {tag}" + "".join(f" -t !{name}" for name in was_broken)
        is_known_bad = any(
            "setting" in halt.suspects[name]
            and halt.broken in was_broken
            and self.files(halt.broken)["setting"] == playbook["setting"]
            for name, halts in held.items()
            for halt in halts
        )
        _, changed = self.apply(checkout, playbook, flags)
        newly_broken = set(self.broken()).difference(was_broken)
        self.expect(len(newly_broken) <= (not is_known_bad), "a change breaks only one machine")

        broken = changed.keys() & self.broken()
        proven = {task for name in changed.keys() - broken for task in changed[name]}
        waiting = [name for name, tasks in needs.items() if tasks and name not in changed]
        # One of the manual's limits: no rollout has broken a machine that a plain apply left dark.
        for name in broken & (newly_broken | self.rule.broken_by.keys()):
            tasks = changed[name]
            self.rule.after_halt(checkout, playbook, name, tasks, tasks - proven, waiting)
        if not (tag or is_bad(playbook) or any(h.is_in(playbook) for h in self.rule.halts)):
            silent = [h for h in self.rule.halts if not self.answers(h.broken)]
            awaited = [h for h in silent if h.broken in self.rule.broken_by]
            for name in waiting:
                must_wait = any(h.suspects.get(name, set()) & needs[name] for h in awaited)
                self.expect(must_wait, "a fix or a revert waits only for a silent broken machine")


@pytest.fixture(scope="module")
def config_from_init(tmp_path_factory):
    folder = tmp_path_factory.mktemp("init")
    assert preflight(folder, "init", "new").code == 0
    return yaml.safe_load((folder / "new/preflight.yml").read_text())


@pytest.fixture
def team(tmp_path, config_from_init, monkeypatch, capfd):
    connect = LocalTarget.__aenter__

    async def connect_unless_silent(target):
        team.note_files.setdefault(target.name, target.note_file)
        if not team.answers(target.name):
            raise TargetOfflineError("no answer")
        return await connect(target)

    class WrongClock(datetime):
        @classmethod
        def now(cls, tz=None):
            return datetime.now(tz) + team.clock_error

        @classmethod
        def fromtimestamp(cls, timestamp, tz=None):
            return datetime.fromtimestamp(timestamp, tz) + team.clock_error

    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "notes"))
    monkeypatch.setattr("gc.freeze", lambda: None)  # the commands run in the process of the tests
    monkeypatch.setattr("gc.set_threshold", lambda _: None)
    team = Team(tmp_path, config_from_init, monkeypatch, capfd)
    monkeypatch.setattr(LocalTarget, "__aenter__", connect_unless_silent)
    monkeypatch.setattr("preflight.events.types.datetime", WrongClock)
    monkeypatch.setattr("preflight.engine.note_settings.datetime", WrongClock)
    return team


DAYS = (
    "same rollout",
    "page rolled out",
    "page alone",
    "older checkout",
    "replaced PC",
    "wrong fix",
    "broken one off",
    "others off",
)


def live_through(day, team, random):
    checkout = random.choice([*CLOCK_ERRORS])
    some_apply = random.choice([team.rollout, team.plain_apply])
    match day:
        case "same rollout":
            team.rollout(checkout)
        case "page rolled out":
            team.edit("page")
            team.rollout(checkout)
        case "page alone":
            team.edit("page")
            some_apply(checkout, tag="page")
        case "older checkout":
            some_apply(checkout, behind=random.randrange(1, min(4, len(team.commits))))
        case "replaced PC":
            team.replace(random.choice(team.broken() or NAMES))
        case "wrong fix":
            team.edit("setting", "darkens")
            team.rollout(checkout)
        case "broken one off":
            team.switched_off = set(team.broken()[:1])
        case "others off":
            team.switched_off = set(random.sample(NAMES, 2))


@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "8"))))
def test_no_plain_apply_spreads_a_held_change_and_none_refuses_its_fix(team, seed):
    random = Random(seed)

    def anyone():
        return random.choice([*CLOCK_ERRORS])

    if random.random() < 0.5:  # the machines then have notes before the halt
        team.edit("page")
        team.rollout(anyone())
    if random.random() < 0.25:
        team.edit("page")
    team.edit("setting", random.choice(["darkens", "darkens", "silences"]))
    team.rollout(anyone())
    team.plain_apply(anyone())
    assert (team.refusals, team.broken()) == (1, NAMES[:1])

    for day in (DAYS[seed % len(DAYS)], *random.choices(DAYS, k=4)):
        if team.broken() == NAMES:  # an edit was applied without waves
            break
        live_through(day, team, random)
        random.choice([team.plain_apply, team.plain_apply, team.check])(anyone())

    team.switched_off = set()
    if random.random() < 0.5:
        team.revert()
    else:
        team.edit("setting")
    team.check(anyone())
    random.choice([team.rollout, team.plain_apply])(anyone())
    team.plain_apply(anyone())


@pytest.mark.tier("ci")
def test_a_held_change_is_refused_to_another_checkout_until_it_is_fixed(team):
    team.edit("setting", "darkens")
    team.rollout("fast")
    team.edit("page")
    team.plain_apply("ci")
    assert (team.refusals, team.broken()) == (1, NAMES[:1])
    team.edit("setting")
    team.plain_apply("slow")
    assert [team.files(name) for name in NAMES] == [team.commits[-1]] * len(NAMES)


def test_a_page_that_was_shipped_between_two_halts_is_no_part_of_the_second(team):
    for _ in range(2):
        team.edit("setting", "darkens")
        team.rollout("ci")
        team.edit("page")
        team.plain_apply("ci")
    assert (team.refusals, team.broken()) == (2, NAMES[:1])
