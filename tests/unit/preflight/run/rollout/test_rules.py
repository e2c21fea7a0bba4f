"""The five rules, on generated histories of a small venue.

The real runner, review and rollout run on simulated machines. The model keeps its own account of
what each machine has received, and tests the rules whenever one is changed.
"""

import asyncio
import os
import random
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule

from preflight.control import RunControl
from preflight.errors import ModuleError, Reason, TargetOfflineError
from preflight.events import (
    Change,
    RolloutChanged,
    RunFinished,
    RunStarted,
    TargetInfo,
    TaskFinished,
    WaveChanged,
)
from preflight.events.bus import Bus
from preflight.interfaces.module import ApplyResult, CheckResult, Requirements
from preflight.interfaces.target import Account, ExecResult
from preflight.notes.settings import NoteSettings
from preflight.plan.planner import TargetPlan
from preflight.plan.review import VERSION, Review
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import TaskSpec
from preflight.project.rollout import RolloutOptions
from preflight.run.context import RunContext
from preflight.run.rollout.outcome import PastApply, targets_to_resume
from preflight.run.rollout.planning import plan_waves
from preflight.run.runner import Runner, RunOptions
from tests.support.events import Recorder
from tests.support.runner_harness import RootTarget
from tests.support.waiting import default_timeout

NAMES = ["k0", "k1", "k2", "k3", "k4"]
HOSTS = [Host(name=name, transport="local") for name in NAMES]
PROJECT = Project(folder=Path(), hosts=HOSTS, has_inventory=True)
# The others skip the task. Without a review, the decoder cannot be checked before the page is new.
USERS = {"page": NAMES, "film": ["k1", "k4"], "decoder": ["k2", "k3", "k4"]}
names, pieces = st.sampled_from(NAMES), st.sampled_from([*USERS])
jobs = st.fixed_dictionaries(
    {
        "waves": st.sampled_from(["1,rest", "1", "2,rest", "k3,2", "rest,k0"]),
        "max_failed": st.sampled_from([0, 0, 2]),
        "concurrency": st.sampled_from([1, 8]),
        "seed": st.integers(0, 99),
        "is_fresh": st.booleans(),
        "unreviewed": st.none() | st.sets(names, max_size=1),
    }
)


@dataclass
class Machine:
    is_online: bool = True
    is_dead: bool = False
    note: bytes = b""
    has: dict = field(default_factory=dict)


class Connection(RootTarget):
    info = TargetInfo(family="linux", runtime_kind="posix-shell")
    is_online = True

    @property
    def account(self):
        return Account(uid=0, sudo=True, note=self.machine.note.decode())

    async def __aenter__(self):
        if not self.is_online:
            raise TargetOfflineError("no answer")
        return self

    async def exec(self, script, *, short, keep_bytes, env=None, become=None):
        """The only scripts are those that read and write the note."""
        if env and env["NOTE"]:
            self.machine.note = env["NOTE"].encode()
        return ExecResult(stdout=self.machine.note)

    async def __aexit__(self, *exc):
        pass


class Job:
    """One rollout, and its only module. The ``unreviewed`` machines were off for its review."""

    def __init__(self, venue, *, concurrency, seed, unreviewed, **options):
        self.venue, self.concurrency, self.random = venue, concurrency, random.Random(seed)
        self.is_reviewed = unreviewed is not None
        online = {name for name in NAMES if venue.machines[name].is_online}
        self.included = online.difference(unreviewed or ())
        self.dark = set(filter(venue.is_dark, NAMES))
        self.resumed = targets_to_resume(venue.history, NAMES)
        self.plan = plan_waves(RolloutOptions(soak="1ms", **options), PROJECT, NAMES, self.resumed)
        self.resumed |= venue.remembering(self.included)
        self.notes = NoteSettings(
            run_id=venue.now,
            started_at=venue.now,
            known_runs=frozenset(venue.known),
            has_waves=True,
            may_write=True,
        )
        self.has_suspect = any(self.only_dark_have(piece) for piece in USERS)
        current = [name for name in self.included - self.dark if not venue.lacks(name)]
        self.in_use = {piece for piece, who in USERS.items() if set(who).intersection(current)}
        self.checked, self.changed, self.first = set(), [], {}
        review = self.review() if self.is_reviewed else None
        self.checked.clear()
        asyncio.run(self.run(online, review=review))
        self.is_halted = bool(self.recorder.of(RolloutChanged, state="halted"))

    def review(self):
        asyncio.run(self.run(self.included, dry_run=True))
        approved = {}
        for event in self.recorder.of(TaskFinished):
            if event.difference:
                approved.setdefault(event.target, {})[event.task] = event.difference
        seen = {name: [*tasks] for name, tasks in approved.items()}
        off = sorted(set(NAMES) - self.included)
        return Review(run_id="", approved=approved, seen=seen, unreachable=off, version=VERSION)

    async def run(self, online, *, dry_run=False, review=None):
        def connect(host):
            target = Connection(host.name)
            target.is_online = host.name in online
            target.machine = self.venue.machines[host.name]
            return target

        bus = Bus("run")
        self.recorder = Recorder(bus)
        context = RunContext(
            make_target=connect,
            open_modules=self.open_modules,
            control=RunControl(bus),
            emit=bus.emit,
            emit_lines=bus.emit_lines,
            hide=bus.hide,
            playbook=Path("site.yml"),
            dry_run=dry_run,
            review=review,
            notes=None if dry_run else self.notes,
        )
        users = ({"command": NAMES} if self.venue.has_command else {}) | USERS
        tasks = [
            TaskSpec(key=key, name=key, module="set", params={}, when=f"target.name in {who}")
            for key, who in users.items()
        ]
        health = [] if dry_run else [TaskSpec(key="health", name="", module="look", params={})]
        usual = {"vars": {}, "tasks": tasks, "health": health, "needs_facts": False}
        plans = [TargetPlan(host=host, in_waves=not dry_run, **usual) for host in HOSTS]
        rollout = None if dry_run else self.plan
        options = RunOptions(playbook="", version="", concurrency=self.concurrency, rollout=rollout)
        async with default_timeout():
            await Runner(plans, context, options).run()
        (self.end,) = self.recorder.of(RunFinished)
        assert self.end.status != "crashed", [
            e for e in self.recorder.events if hasattr(e, "detail")
        ]

    @asynccontextmanager
    async def open_modules(self, target, scope):
        yield self

    def get(self, name):
        return self

    def is_plugin(self, name):
        return False

    def requires(self, name):
        return Requirements()

    async def check(self, args, ctx):
        for _ in range(self.random.randrange(4)):
            await asyncio.sleep(0)
        name, venue = ctx.target.name, self.venue
        self.checked.add(name)
        if ctx.task == "health" and venue.is_dark(name):
            raise ModuleError("dark", Reason.UNHEALTHY)
        if ctx.task == "decoder" and not self.is_reviewed and "page" in venue.lacks(name):
            return CheckResult(needs_change=False, cannot_tell=True)
        if ctx.task == "command" or ctx.task in venue.lacks(name):
            return CheckResult(needs_change=True, changes=[Change(path=ctx.task, after="new")])
        return CheckResult(needs_change=False)

    async def apply(self, args, ctx):
        name, piece, venue = ctx.target.name, ctx.task, self.venue
        assert name in self.included <= self.checked, "rule 1"
        if piece in self.in_use and venue.is_dark(self.first.get(piece, name)):
            self.first[piece] = name  # the other one was not the first to get it
        first = self.first.setdefault(piece, name)
        if first != name:
            soaks = self.recorder.of(WaveChanged, state="soaking")
            assert any(first in each.targets for each in soaks), "rule 2"
            assert not venue.is_dark(first), "rule 2"
        if name not in self.changed:
            self.begin(name)
        if piece in USERS:
            assert name in self.dark or not self.only_dark_have(piece), "rule 2"
            venue.machines[name].has[piece] = venue.wanted[piece]
        return ApplyResult()

    def begin(self, name):
        rounds = self.recorder.of(WaveChanged, state="running")
        earlier = {target for each in rounds[:-1] for target in each.targets}
        ended = earlier.intersection(self.changed).difference(rounds[-1].targets)
        ended = {each for each in ended if not self.venue.lacks(each)}
        assert sum(map(self.venue.is_dark, ended)) <= self.plan.max_failed, "rule 4"
        if name not in self.resumed and not self.has_suspect:
            assert self.resumed & self.included <= earlier, "rule 5"
            if name in self.dark:
                assert not any(map(self.venue.lacks, self.included - self.dark)), "rule 3"
        self.changed.append(name)

    def only_dark_have(self, piece):
        venue = self.venue
        visible = {piece, "page"} if piece == "decoder" and not self.is_reviewed else {piece}
        having = [n for n in USERS[piece] if n in self.included and not visible & venue.lacks(n)]
        return bool(having) and all(map(venue.is_dark, having))


class Venue(RuleBasedStateMachine):
    @initialize(has_command=st.booleans(), dead=st.sets(names, max_size=2))
    def set_up(self, has_command, dead):
        self.has_command, self.wanted = has_command, dict.fromkeys(USERS, 1)
        self.machines = {n: Machine(is_dead=n in dead, has=dict(self.wanted)) for n in NAMES}
        self.bad, self.history, self.broken_by_halt = set(), [], set()
        self.now, self.known, self.broken = "000", set(), set()

    def remembering(self, included):
        """Return the machines that a job broke. Another machine's later pass does not count.

        Going on without them takes the entries of a halt, which tests/e2e/rollouts/ covers.
        """
        return {
            name
            for name in self.broken & included
            if self.is_dark(name) and (self.lacks(name) or self.has_command)
        }

    def is_dark(self, name):
        machine = self.machines[name]
        return machine.is_dead or not self.bad.isdisjoint(machine.has.items())

    def lacks(self, name):
        has = self.machines[name].has
        return {key for key, who in USERS.items() if name in who and has[key] != self.wanted[key]}

    @rule(piece=pieces, is_bad=st.booleans())
    def edit(self, piece, is_bad):
        self.wanted[piece] += 1
        if is_bad:
            self.bad.add((piece, self.wanted[piece]))

    @rule(name=names, what=st.sampled_from(["is_online", "is_dead"]))
    def toggle(self, name, what):
        setattr(self.machines[name], what, not getattr(self.machines[name], what))

    def roll_out(self, is_fresh, **options):
        if is_fresh:
            self.history, self.broken_by_halt, self.known = [], set(), set()
        self.now = f"{int(self.now) + 1:03}"
        job = Job(self, **options)
        self.known.add(self.now)
        for name in job.included:
            if not self.is_dark(name):
                self.broken.discard(name)
            elif name not in job.dark:
                self.broken.add(name)
        assert self.broken_by_halt <= job.resumed, "rule 5"
        if any(self.is_dark(name) for key, name in job.first.items() if key not in job.in_use):
            assert job.is_halted, "rule 4"
        if not job.is_halted:
            assert not any(map(self.lacks, job.included))
        if job.end.exit_code == 0:
            assert not any(self.is_dark(name) or self.lacks(name) for name in NAMES)
        self.broken_by_halt -= set(NAMES) if job.changed else job.included
        self.broken_by_halt |= {n for n in NAMES if job.is_halted and self.is_dark(n)} - job.dark
        (started,) = job.recorder.of(RunStarted)
        self.history.insert(0, PastApply(started, job.end, False, job.recorder.events))
        return job

    @rule(job=jobs)
    def apply(self, job):
        self.roll_out(**job)

    @rule(job=jobs)
    def good_content_reaches_every_healthy_target(self, job):
        """Machines stay broken, except those with which rule 5 begins."""
        for piece in USERS:
            self.edit(piece, is_bad=False)
        included = {n for n in NAMES if self.machines[n].is_online} - (job["unreviewed"] or set())
        if job["is_fresh"]:
            self.known = set()
        for name in targets_to_resume(self.history, NAMES) | self.remembering(included):
            self.machines[name].is_dead = False
        done = self.roll_out(**job)
        assert not any(map(self.lacks, done.included - done.dark))

    @rule(piece=pieces, job=jobs)
    def bad_content_reaches_one_healthy_target_however_often_it_is_applied(self, piece, job):
        for each in USERS:
            self.edit(each, is_bad=each == piece)
        healthy = [name for name in NAMES if not self.is_dark(name)]
        for _ in range(2):
            self.roll_out(**job)
        assert sum(map(self.is_dark, healthy)) <= 1

    @rule(job=jobs)
    def a_wrong_fix_breaks_no_other_even_in_a_fresh_checkout(self, job):
        self.edit("page", is_bad=True)
        if self.roll_out(**job).dark != (dark := set(filter(self.is_dark, NAMES))):
            self.edit("page", is_bad=True)
            self.roll_out(**job | {"is_fresh": True})
            assert set(filter(self.is_dark, NAMES)) == dark, "rule 5"


TestRules = Venue.TestCase
TestRules.settings = settings(
    max_examples=int(os.environ.get("PREFLIGHT_TEST_INPUTS", "20")),
    stateful_step_count=8,
    derandomize=True,
    database=None,
    deadline=None,
    suppress_health_check=list(HealthCheck),
)
