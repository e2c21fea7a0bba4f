"""Rollouts on a simulated fleet, in which each machine reacts to the change in its own way."""

import asyncio
import random
from collections import Counter
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from msgspec.structs import replace

from preflight.control import RunControl
from preflight.errors import ConfigError, ModuleError, Reason, TargetOfflineError
from preflight.events import (
    Basis,
    HealthChecked,
    HealthStarted,
    RolloutChanged,
    RolloutPlanned,
    RunFinished,
    RunStarted,
    TargetFinished,
    TargetInfo,
    TargetJudged,
    TargetReady,
    TaskFinished,
    TaskStarted,
    WaveChanged,
)
from preflight.events.bus import Bus
from preflight.interfaces.declarations import SourceParams
from preflight.interfaces.module import ApplyResult, CheckResult, Requirements
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import find_project
from preflight.project.playbook.model import TaskSpec
from preflight.project.rollout import RolloutOptions
from preflight.run.context import RunContext
from preflight.run.inputs.task_inputs import ModuleInputs
from preflight.run.rollout import driver, watching
from preflight.run.rollout.outcome import follow_rollout
from preflight.run.rollout.planning import plan_waves, rollout_warnings
from preflight.run.runner import Runner, RunOptions
from preflight.run.scheduling import offline_targets
from preflight.run.task import retries
from tests.support.events import Recorder
from tests.support.runner_harness import RootTarget
from tests.support.waiting import default_timeout, yield_to_loop

NAMES = [f"k{number}" for number in range(12)]
LOBBY = ["k3", "k4"]


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    hosts = "".join(
        f"    - {{name: {name}, address: 127.0.0.1, groups: [{'lobby' * (name in LOBBY)}]}}\n"
        for name in NAMES
    )
    (folder / "preflight.yml").write_text(
        f"inventory:\n  groups: {{lobby: {{}}}}\n  hosts:\n{hosts}"
    )
    return find_project(folder)


@pytest.fixture(autouse=True)
def quick_reconnects(monkeypatch):
    monkeypatch.setattr(offline_targets, "FIRST_DELAY_S", 0.001)
    monkeypatch.setattr(offline_targets, "MAX_DELAY_S", 0.001)


class Machine(RootTarget):
    """A target without processes."""

    fleet = None
    info = TargetInfo(family="linux", runtime_kind="posix-shell")

    async def __aenter__(self):
        await self.fleet.dawdle()
        kind = self.fleet.kinds.get(self.name)
        if kind == "offline" or (kind == "offline later" and self.name in self.fleet.changed):
            raise TargetOfflineError("no answer")
        return self

    async def __aexit__(self, *exc):
        pass


class Fleet:
    """The machines, the one module that changes and checks them, and a run on them."""

    def __init__(self, project, waves, kinds=(), *, count=6, seed=0, **options):
        self.kinds, self.changed, self.checks = dict(kinds), [], Counter()
        self.calls = Counter()
        # Whether "set" is needed only after the first task, or only before it.
        self.late = options.pop("late", None)
        self._random = random.Random(seed)
        self.bus = Bus("run")
        self.recorder, self.control = Recorder(self.bus), RunControl(self.bus)
        context = RunContext(
            make_target=self._make_target,
            open_modules=self._open_modules,
            control=self.control,
            emit=self.bus.emit,
            emit_lines=self.bus.emit_lines,
            hide=self.bus.hide,
            playbook=Path("site.yml"),
            wait_for_targets_s=options.pop("wait", 0),
            module_inputs=lambda _: ModuleInputs(SourceParams(("src",), templates=("src",))),
        )
        change = TaskSpec(
            key="set", name="set", module="set", params={}, barrier=options.pop("barrier", False)
        )
        change, variables = replace(change, **options.pop("task", {})), options.pop("vars", {})
        look = TaskSpec(key="health:look", name="look", module="look", params={})
        look = replace(look, **options.pop("check", {}))
        first = (
            [replace(change, when=True, **options.pop("first_task"))]
            if "first_task" in options
            else []
        )
        plans = [
            TargetPlan(
                host=Host(name=name, transport="local", groups=["cinema"] if name != "k0" else []),
                vars=variables.get(name, {}),
                tasks=[
                    *first,
                    replace(change, module="remote") if self.is_(name, "refused") else change,
                ],
                health=[look],
                needs_facts=False,
                in_waves=True,
            )
            for name in NAMES[:count]
        ]
        overrides = options.pop("plan", {})
        plans = [replace(plan, **overrides) for plan in plans]
        concurrency, unproven = options.pop("concurrency", 32), options.pop("unproven", ())
        fail_fast = options.pop("fail_fast", False)
        wanted = RolloutOptions(waves=waves, **{"soak": "1ms", **options})
        self.plan = plan_waves(wanted, project, NAMES[:count], unproven)
        run = RunOptions(playbook="site", version="0", concurrency=concurrency, rollout=self.plan)
        self.runner = Runner(plans, context, replace(run, fail_fast=fail_fast))

    def is_(self, name, *kinds):
        return self.kinds.get(name) in kinds

    def _make_target(self, host):
        target = Machine(host.name)
        target.fleet = self
        return target

    @asynccontextmanager
    async def _open_modules(self, target, scope):
        yield self

    def get(self, name):
        return self

    def is_plugin(self, name):
        return False

    def requires(self, name):
        return Requirements(remote=name == "remote")

    async def dawdle(self):
        for _ in range(self._random.randrange(8)):
            await asyncio.sleep(0)

    async def check(self, args, ctx):
        await self.dawdle()
        name = ctx.target.name
        self.calls[name, ctx.task] += 1
        if not ctx.task.startswith("health:"):
            if self.is_(name, "check fails once") and self.calls[name, ctx.task] == 1:
                raise ModuleError("busy")
            if self.is_(name, "check fails"):
                raise ModuleError("no")
            if ctx.task == "set" and self.late is not None:
                return CheckResult(needs_change=(name in self.changed) == self.late)
            return CheckResult(needs_change=not self.is_(name, "converged"))
        self.checks[name] += name in self.changed
        symptom = self.kinds.get(name, "") if self.checks[name] else ""
        symptom = symptom.removesuffix(" later") if self.checks[name] > 1 else symptom
        if symptom == "blank" or self.is_(name, "was blank"):
            raise ModuleError("blank", Reason.UNHEALTHY)
        if self.is_(name, "cured", "relapses") and not self.checks[name]:
            raise ModuleError("blank", Reason.UNHEALTHY)
        if self.is_(name, "relapses") and self.checks[name] > 1:
            raise ModuleError("blank", Reason.UNHEALTHY)
        if symptom == "no capture":
            raise ModuleError("no capture")
        return CheckResult(needs_change=False)

    async def apply(self, args, ctx):
        name = ctx.target.name
        self.changed.append(name)
        await self.dawdle()
        if self.is_(name, "cancelled"):
            self.control.cancel(name, "operator")
            await asyncio.Event().wait()
        if self.is_(name, "fails", "crashes"):
            raise ModuleError("no") if self.is_(name, "fails") else RuntimeError("a bug")
        return ApplyResult()

    def on(self, kind, action, **fields):
        """Call ``action`` soon after the first matching event."""

        def sink(event):
            if isinstance(event, kind) and all(getattr(event, k) == v for k, v in fields.items()):
                self.bus.remove_sink(sink)
                asyncio.get_running_loop().call_soon(action)

        self.bus.add_sink(sink)

    async def run(self):
        async with default_timeout():
            code = await self.runner.run()
        finished = Counter(event.target for event in self.recorder.of(TargetFinished))
        assert finished == Counter(name for wave in self.plan.waves for name in wave.targets)
        return code

    @property
    def rounds(self):
        started = self.recorder.of(WaveChanged, state="running")
        return [f"{event.wave}: {' '.join(event.targets)}" for event in started]

    @property
    def states(self):
        return [event.state for event in self.recorder.of(RolloutChanged)]


@pytest.mark.parametrize(
    "waves", ["", "0", "0%", "101%", "-1", "1.5", "1,,2", "rest,1", "lobby,lobby", "loby"]
)
def test_rejects_bad_waves(project, waves):
    with pytest.raises(ConfigError):
        plan_waves(RolloutOptions(waves=waves), project, NAMES, ())


async def test_a_size_takes_from_a_group_if_nothing_else_is_left(project):
    fleet = Fleet(project, "1,lobby,k0,k1,k2", count=5)
    assert await fleet.run() == 0
    assert fleet.rounds[:2] == ["1: k3", "2: k4"]


async def test_the_waves_hold_only_reachable_targets_that_need_a_change(project):
    kinds = {"k0": "offline", "k1": "was blank", **dict.fromkeys(NAMES[2:8], "converged")}
    fleet = Fleet(project, "1,50%,rest", kinds, count=12)
    assert (await fleet.run(), fleet.states) == (1, [])
    assert fleet.rounds == ["1: k8", "2: k9 k10", "3: k11", "4: k1"]
    (planned,) = fleet.recorder.of(RolloutPlanned)
    assert (planned.in_order, planned.offline) == (NAMES[2:8], ["k0"])
    assert planned.seq < fleet.recorder.of(TaskStarted, phase="apply")[0].seq


async def test_targets_in_order_are_checked_once_and_do_not_soak(project):
    fleet = Fleet(project, "1", dict.fromkeys(NAMES, "converged"), soak="1h", barrier=True)
    assert (await fleet.run(), fleet.rounds) == (0, [])
    assert list(fleet.calls.values()) == [1] * 12
    assert fleet.recorder.of(RunFinished)[0].tasks.ok == 6


async def test_an_ignored_failure_of_the_first_check_is_not_up_to_date(project):
    fleet = Fleet(project, "1", {"k0": "check fails once"}, count=1, task={"ignore_errors": True})
    assert (await fleet.run(), fleet.changed) == (0, ["k0"])


async def test_a_variable_of_a_health_check_needs_proof(project):
    pages = {name: {"page": "right" if name == "k0" else "typo"} for name in NAMES}
    kinds, check = dict.fromkeys(NAMES[1:], "was blank"), {"params": {"url": "{{ page }}"}}
    fleet = Fleet(project, "1,rest", kinds, check=check, vars=pages)
    assert (await fleet.run(), fleet.changed) == (1, ["k0", "k1"])


@pytest.mark.parametrize(("allowed", "code"), [(1, 1), (2, 0)])
async def test_a_lost_connection_gets_the_retries_of_the_checks(
    project, monkeypatch, allowed, code
):
    fleet, outage = Fleet(project, "1,rest", check={"retries": allowed}), ["no answer"] * 2

    async def connect(_machine):
        if fleet.changed and outage:
            raise TargetOfflineError(outage.pop())

    monkeypatch.setattr(Machine, "__aenter__", connect)
    monkeypatch.setattr(retries, "FIRST_DELAY_S", 0)
    assert await fleet.run() == code


async def test_cancelling_a_target_that_waits_for_its_wave_leaves_it_out(project):
    fleet = Fleet(project, "1", count=3)
    fleet.on(WaveChanged, lambda: fleet.control.cancel("k1", "operator"))
    assert (await fleet.run(), fleet.changed) == (130, ["k0", "k2"])


async def test_a_first_install_is_a_rollout_like_any_other(project):
    fleet = Fleet(project, "1,rest", dict.fromkeys(NAMES, "cured"), count=3)
    assert (await fleet.run(), fleet.rounds) == (0, ["1: k0", "2: k1 k2"])
    assert len(fleet.recorder.of(WaveChanged, state="soaking")) == 2


async def test_the_limit_counts_failures_across_waves(project):
    fleet = Fleet(project, "1", {"k0": "fails", "k2": "blank later"}, max_failed=1)
    assert await fleet.run() == 1
    assert fleet.rounds == ["1: k0", "2: k1", "3: k2"]
    assert fleet.recorder.of(RunFinished)[0].targets.failed == 2


async def test_a_halt_spares_the_members_that_wait_for_a_slot(project):
    fleet = Fleet(project, "rest", dict.fromkeys(NAMES, "blank"), count=12, concurrency=2, soak=0)
    assert await fleet.run() == 1
    assert len(fleet.changed) <= 2


def delay_login(monkeypatch, fleet, name, kind, **fields):
    """Keep a machine from answering until there is such an event."""
    may_answer, connect = asyncio.Event(), Machine.__aenter__
    fleet.on(kind, may_answer.set, **fields)

    async def connect_late(machine):
        if machine.name == name:
            await may_answer.wait()
            await yield_to_loop(200)
        return await connect(machine)

    monkeypatch.setattr(Machine, "__aenter__", connect_late)


async def test_all_at_once_does_not_wait_for_a_question_about_another_target(project, monkeypatch):
    fleet = Fleet(project, "rest", {"k1": "no capture"}, count=2, soak=0)
    delay_login(monkeypatch, fleet, "k0", RolloutChanged, state="asking")
    fleet.on(TargetJudged, lambda: fleet.control.steer("accept"), target="k0")
    with fleet.control.attended():
        assert (await fleet.run(), fleet.changed) == (1, ["k1", "k0"])


@pytest.mark.parametrize("option", ["barrier", "fail_fast"])
async def test_all_at_once_may_have_to_check_all_first(project, monkeypatch, option):
    fleet = Fleet(project, "rest", count=2, soak=0, **{option: True})
    delay_login(monkeypatch, fleet, "k0", HealthChecked, target="k1")
    assert (await fleet.run(), fleet.rounds) == (0, ["1: k0 k1"])


async def test_a_halt_after_a_head_start_knows_all_that_wait(project, monkeypatch):
    fleet = Fleet(project, "rest", dict.fromkeys(NAMES, "blank"), concurrency=2, soak=0)
    delay_login(monkeypatch, fleet, "k0", TargetJudged)
    assert (await fleet.run(), len(fleet.changed), fleet.states) == (1, 2, ["halted"])
    assert follow_rollout(fleet.recorder.events).queued == set(NAMES[:6])


async def test_a_sick_target_gets_no_head_start_that_would_halt_the_others(project):
    fleet = Fleet(project, "rest", {"k0": "was blank"}, count=12, concurrency=2, soak=0)
    assert (await fleet.run(), len(fleet.changed), fleet.states) == (1, 12, [])


async def test_a_pause_holds_a_head_start(project, monkeypatch):
    fleet = Fleet(project, "rest", count=2, soak=0)
    delay_login(monkeypatch, fleet, "k0", RolloutChanged, state="paused")
    fleet.on(TargetJudged, lambda: fleet.control.steer("pause"))
    fleet.on(RolloutPlanned, lambda: fleet.control.steer("halt"))
    assert (await fleet.run(), fleet.rounds) == (130, ["1: k1"])


async def test_targets_that_come_online_still_go_in_waves(project):
    fleet = Fleet(project, "1,rest", dict.fromkeys(NAMES, "offline"), count=3, wait=600)
    fleet.on(TargetJudged, lambda: fleet.kinds.update(k1="blank"), target="k2")
    assert await fleet.run() == 1
    assert fleet.changed == ["k1"]


async def test_a_late_target_gets_a_wave_of_its_own(project):
    fleet = Fleet(project, "1,rest", {"k0": "offline"}, count=3, wait=600, concurrency=1)
    fleet.on(WaveChanged, fleet.kinds.clear, wave=2, state="passed")
    assert await fleet.run() == 0
    assert fleet.rounds == ["1: k1", "2: k2", "3: k0"]


async def test_a_pause_holds_the_next_wave(project):
    fleet = Fleet(project, "1,rest", soak=0)
    fleet.on(TargetJudged, lambda: fleet.control.steer("pause"))
    paused = asyncio.Event()
    fleet.on(RolloutChanged, paused.set)
    running = asyncio.create_task(fleet.run())
    async with default_timeout():
        await paused.wait()
    await yield_to_loop(200)
    assert fleet.changed == ["k0"]
    fleet.control.steer("continue")
    assert (await running, len(fleet.changed), fleet.states) == (0, 6, ["paused", "running"])


@pytest.mark.parametrize("how", ["halt", "cancel"])
async def test_a_stop_during_a_soak_leaves_the_wave_unproven(project, how):
    fleet = Fleet(project, "1,rest", soak="1h")
    control = fleet.control
    stop = {"halt": lambda: control.steer("halt"), "cancel": lambda: control.cancel("", "signal")}
    fleet.on(WaveChanged, stop[how], state="soaking")
    assert (await fleet.run(), fleet.changed) == (130, ["k0"])
    assert follow_rollout(fleet.recorder.events, ()).unproven == {"k0"}


async def test_a_resumed_target_is_not_excused_as_already_unhealthy(project):
    fleet = Fleet(project, "1,rest", {"k2": "was blank"}, unproven=["k2"])
    assert (await fleet.run(), fleet.changed) == (1, ["k2"])


def test_warns_if_the_first_wave_is_empty(project):
    plan = plan_waves(RolloutOptions(waves="lobby,rest"), project, ["k0", "k1"], ())
    (empty,) = rollout_warnings(plan)
    assert "'lobby' has no target" in empty.text
    resumed = plan_waves(RolloutOptions(waves="k0,rest"), project, ["k0", "k1"], ["k0"])
    assert rollout_warnings(resumed) == []


async def test_a_task_that_the_canary_skips_needs_proof(project):
    kinds = dict.fromkeys(NAMES[1:], "blank later")
    task = {"when": "target.name != 'k0'"}
    fleet = Fleet(project, "1,rest", kinds, task=task, first_task={"key": "other", "name": "other"})
    assert (await fleet.run(), len(set(fleet.changed))) == (1, 2)


async def test_values_of_single_targets_hold_nobody_back(project):
    own = {name: {"title": name} for name in NAMES}
    fleet = Fleet(project, "1,rest", task={"params": {"show": "{{ title }}"}}, vars=own)
    assert await fleet.run() == 0
    assert fleet.rounds == ["1: k0", "2: k1 k2 k3 k4 k5"]


async def test_a_variable_in_a_template_file_needs_proof(project, tmp_path):
    (tmp_path / "page").write_text("{{ film }}")
    films = {name: {"film": "old" if name == "k0" else "new"} for name in NAMES}
    task = {"params": {"src": str(tmp_path / "page")}}
    fleet = Fleet(project, "1,rest", dict.fromkeys(NAMES[1:], "blank"), task=task, vars=films)
    assert (await fleet.run(), len(fleet.changed)) == (1, 2)


async def test_a_canary_without_a_check_proves_nothing_to_those_with_one(project):
    check = {"when": "target.name != 'k0'"}
    fleet = Fleet(project, "1,rest", dict.fromkeys(NAMES, "blank later"), check=check)
    assert (await fleet.run(), len(fleet.changed)) == (1, 2)


async def test_a_source_that_is_edited_in_the_soak_reaches_nobody(project, tmp_path):
    (tmp_path / "film").write_text("one")
    fleet = Fleet(project, "1,rest", task={"params": {"src": str(tmp_path)}})
    fleet.on(WaveChanged, lambda: (tmp_path / "film").write_text("two"), state="soaking")
    assert (await fleet.run(), fleet.changed) == (1, ["k0"])


async def test_a_target_that_breaks_in_a_later_wave_stops_the_next(project):
    fleet = Fleet(project, "1,1,rest")
    fleet.on(WaveChanged, lambda: fleet.kinds.update(k0="blank"), wave=2)
    assert (await fleet.run(), fleet.changed) == (1, ["k0", "k1"])


async def test_a_target_that_is_off_at_the_end_spoils_the_exit_code(project):
    fleet = Fleet(project, "1,rest", soak=0)
    fleet.on(WaveChanged, lambda: fleet.kinds.update(k0="offline"), wave=2)
    assert (await fleet.run(), len(fleet.changed), fleet.states) == (1, 6, [])


async def test_changed_targets_are_checked_while_the_run_waits(project, monkeypatch):
    monkeypatch.setattr(watching, "WATCH_INTERVAL_S", 0.001)
    fleet = Fleet(project, "1,rest", {"k2": "offline"}, count=3, wait=600)
    fleet.on(WaveChanged, lambda: fleet.kinds.update(k0="blank"), wave=2, state="passed")
    assert (await fleet.run(), fleet.states) == (1, ["halted"])


async def test_a_source_that_is_edited_while_a_wave_runs_is_not_sent_again(project, tmp_path):
    (tmp_path / "film").write_text("one")
    task = {"params": {"src": str(tmp_path / "film")}, "barrier": True, "throttle": 1}
    fleet = Fleet(project, "rest", task=task, soak=0)
    fleet.on(TaskStarted, lambda: (tmp_path / "film").write_text("two"), phase="apply")
    assert (await fleet.run(), len(fleet.changed)) == (1, 1)


async def test_a_soak_checks_its_targets_before_its_time_is_up(project, monkeypatch):
    monkeypatch.setattr(driver, "_CHECKS_PER_SOAK", 10**6)
    monkeypatch.setattr(driver, "_MIN_SOAK_INTERVAL_S", 0)
    monkeypatch.setattr(watching, "WATCH_INTERVAL_S", 3600)
    fleet = Fleet(project, "1,rest", {"k0": "blank later"}, soak="1h")
    assert (await fleet.run(), fleet.changed) == (1, ["k0"])


async def test_a_pause_holds_a_target_that_is_already_connected(project):
    fleet = Fleet(project, "rest", count=1)

    def pause_in_its_turn(event):
        if isinstance(event, TargetReady) and fleet.rounds:
            fleet.control.steer("pause")

    fleet.bus.add_sink(pause_in_its_turn)
    fleet.on(RolloutChanged, lambda: fleet.control.steer("halt"), state="paused")
    assert (await fleet.run(), fleet.changed) == (130, [])


@pytest.mark.parametrize(("runs_all_checks", "count"), [(False, 1), (True, 2)])
async def test_a_failed_check_hides_the_next_unless_all_are_asked_for(
    project, runs_all_checks, count
):
    checks = [TaskSpec(key=f"health:{name}", name=name, module="look", params={}) for name in "ab"]
    plan = {"health": checks, "runs_all_checks": runs_all_checks}
    fleet = Fleet(project, "rest", {"k0": "blank"}, count=1, plan=plan)
    await fleet.run()
    (after,) = fleet.recorder.of(HealthChecked, phase="after")
    assert len(after.checks) == count


async def test_cancelling_a_target_in_its_soak_halts(project):
    fleet = Fleet(project, "1,rest")
    fleet.on(WaveChanged, lambda: fleet.control.cancel("k0", "operator"), state="soaking")
    assert await fleet.run() != 0
    assert (fleet.changed, fleet.states) == (["k0"], ["halted"])


async def test_a_pause_contacts_no_further_target(project):
    fleet = Fleet(project, "rest", count=2, concurrency=1, soak=0)
    fleet.on(HealthStarted, lambda: fleet.control.steer("pause"), phase="after")
    running = asyncio.create_task(fleet.run())
    await fleet.recorder.wait_for(TargetFinished)
    await yield_to_loop(200)
    assert [event.target for event in fleet.recorder.of(TargetReady)] == ["k0", "k1", "k0"]
    fleet.control.steer("continue")
    assert await running == 0


async def test_a_soak_that_is_abandoned_does_not_wait_for_its_time(project, monkeypatch):
    monkeypatch.setattr(watching, "WATCH_INTERVAL_S", 0.001)
    fleet = Fleet(project, "1", count=1, soak="1h", max_failed=1)
    fleet.on(WaveChanged, lambda: fleet.control.cancel("k0", "operator"), state="soaking")
    assert (await fleet.run(), fleet.states) == (1, [])


async def test_cancelling_the_run_in_its_last_check_fails_no_target(project):
    fleet = Fleet(project, "1", count=2, soak=0)  # the last wave's checks are not repeated

    def cancel_at_once(event):
        if isinstance(event, HealthStarted) and event.phase == "soak":
            fleet.control.cancel("", "signal")

    fleet.bus.add_sink(cancel_at_once)
    assert await fleet.run() == 130
    assert fleet.recorder.of(TargetJudged, judgement="failed") == []


async def test_unhealthy_targets_go_last_whatever_their_group_and_own_values(project):
    own = {"task": {"params": {"show": "{{ n }}"}}, "vars": {name: {"n": name} for name in NAMES}}
    fleet = Fleet(project, "lobby,rest,k0", dict.fromkeys(LOBBY, "was blank"), **own)
    assert (await fleet.run(), fleet.states) == (1, [])
    assert fleet.rounds == ["1: k1", "1: k2 k5", "2: k0", "3: k3 k4"]


async def test_a_wave_that_is_split_says_why(project):
    fleet = Fleet(project, "rest", {"k5": "was blank"})
    await fleet.run()
    first, second, *_ = (e.split for e in fleet.recorder.of(WaveChanged, state="running"))
    assert second == "k5 must wait, since targets that are not healthy go last"
    assert first.startswith("k1, k2, k3")
    assert first.endswith(f"must wait, since the change 'set' goes to one target first; {second}")


@pytest.mark.parametrize("concurrency", [1, 32])
@pytest.mark.parametrize(("kind", "code", "count"), [("blank later", 1, 1), ("", 0, 5)])
async def test_an_unforeseen_change_goes_to_one_target_first(
    project, concurrency, kind, code, count
):
    task = {"when": "target.name != 'k0'", "throttle": 1, "timeout": 600, "ignore_errors": True}
    options = {"task": task, "first_task": {"key": "other"}, "late": True, "barrier": True}
    fleet = Fleet(
        project, "1,rest", dict.fromkeys(NAMES[1:], kind), concurrency=concurrency, **options
    )
    assert await fleet.run() == code
    assert len(fleet.recorder.of(TaskStarted, task="set", phase="apply")) == count
    assert len(fleet.recorder.of(TaskFinished, status="failed", reason="halted")) == 5 - count


async def test_a_predicted_change_that_nobody_makes_holds_nobody_back(project):
    fleet = Fleet(project, "1,rest", first_task={"key": "other"}, late=False)
    assert (await fleet.run(), fleet.rounds) == (0, ["1: k0", "2: k1 k2 k3 k4 k5"])


async def test_a_target_that_is_off_in_its_turn_joins_a_later_wave(project):
    fleet = Fleet(project, "1", count=3, wait=600)
    fleet.on(WaveChanged, lambda: fleet.kinds.update(k1="offline"), wave=1)
    fleet.on(WaveChanged, fleet.kinds.clear, wave=3)
    assert (await fleet.run(), fleet.changed) == (0, ["k0", "k2", "k1"])


async def test_an_accepted_target_still_halts_if_it_turns_unhealthy(project):
    fleet = Fleet(project, "1,rest", {"k0": "no capture"})
    fleet.on(RolloutChanged, lambda: fleet.kinds.update(k0="blank"), state="asking")
    fleet.on(RolloutChanged, lambda: fleet.control.steer("accept"), state="asking")
    with fleet.control.attended():
        assert (await fleet.run(), fleet.states) == (1, ["asking", "running", "halted"])


async def test_a_pause_does_not_prolong_the_last_soak(project):
    fleet = Fleet(project, "1", count=1)
    fleet.on(WaveChanged, lambda: fleet.control.steer("pause"), state="soaking")
    assert (await fleet.run(), fleet.states) == (0, ["paused"])


async def test_a_halt_names_the_first_failures_and_each_target_fails_once(project):
    fleet = Fleet(project, "1", dict.fromkeys(NAMES[1:5], "blank"), max_failed=3)
    assert (await fleet.run(), fleet.changed) == (1, NAMES[:5])
    (halt,) = fleet.recorder.of(RolloutChanged)
    assert (halt.wave, "k3 is unhealthy" in halt.reason, "; and 1 more" in halt.reason) == (
        5,
        True,
        True,
    )
    assert [each.target for each in fleet.recorder.of(TargetJudged, judgement="failed")] == NAMES[
        1:5
    ]
    assert not fleet.recorder.of(TargetJudged, target="k5")  # it never started


async def test_a_wave_passes_with_its_own_healthy_targets(project):
    fleet = Fleet(project, "1,rest", {"k1": "blank"}, count=3, max_failed=1)
    await fleet.run()
    passed = fleet.recorder.of(WaveChanged, state="passed")
    assert [event.targets for event in passed] == [["k0"], ["k2"]]


async def test_says_that_no_check_applies_to_a_target(project):
    fleet = Fleet(project, "1", count=1, check={"when": False})
    assert await fleet.run() == 0
    (judged,) = fleet.recorder.of(TargetJudged)
    assert judged.reason == "has no health check that applies to it"


async def test_without_health_checks_a_change_that_succeeds_is_proof(project):
    fleet = Fleet(project, "rest", count=3, plan={"health": []})
    assert (await fleet.run(), fleet.rounds) == (0, ["1: k0", "1: k1 k2"])


async def test_a_fix_goes_to_a_broken_one_of_the_resumed_targets_first(project):
    fleet = Fleet(project, "1,rest", {"k2": "cured"}, count=3, unproven=["k1", "k2"])
    assert (await fleet.run(), fleet.changed) == (0, ["k2", "k1", "k0"])


async def test_a_broken_target_that_only_catches_up_is_not_the_first(project):
    fleet = Fleet(project, "1", {"k0": "converged", "k1": "was blank"}, count=2)
    assert (await fleet.run(), fleet.changed, fleet.states) == (1, ["k1"], [])


@pytest.mark.parametrize(
    ("reason", "is_broken"), [(Reason.UNKNOWN_OUTCOME, True), (Reason.MODULE_ERROR, False)]
)
def test_without_health_checks_a_lost_connection_shows_that_a_target_broke(
    project, reason, is_broken
):
    plan = plan_waves(RolloutOptions(waves="1"), project, NAMES, ())
    basis = Basis(task="t", variables="v", sources="s", login="l")
    outcome = follow_rollout(
        [
            RunStarted(mode="apply", playbook="", path="", targets=NAMES, version="", rollout=plan),
            TaskStarted(
                target="k0", task="set", name="", module="", index=0, phase="apply", basis=basis
            ),
            TaskFinished(target="k0", task="set", status="failed", reason=reason),
            TargetJudged(target="k0", wave=1, judgement="failed"),
        ]
    )
    assert outcome.has_broken("k0") == is_broken
    assert ("k0" in outcome.failed_but_healthy) != is_broken
