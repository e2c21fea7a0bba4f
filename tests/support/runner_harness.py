"""A runner with local targets and fake modules."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import ClassVar

from preflight.control import RunControl
from preflight.errors import ModuleError, PreflightError, Reason, TargetUnreachable
from preflight.events import (
    Counts,
    RunFinished,
    TaskFinished,
    encode,
)
from preflight.events.bus import Bus
from preflight.interfaces.module import (
    ApplyResult,
    Args,
    CheckResult,
    Module,
    Requirements,
    TaskContext,
)
from preflight.interfaces.target import Account, Target
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import RunContext
from preflight.run.runner import Runner, RunOptions
from preflight.targets.local.target import LocalTarget
from preflight.templating.template import Scope
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.support.events import Recorder
from tests.support.waiting import default_timeout


class FakeModule:
    """A module whose behaviour is set by its args."""

    def __init__(self, log: list[str]) -> None:
        self._log = log

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        self._log.append(f"{ctx.target.name} check {args.get('n', '')}".strip())
        if "fail" in args:
            raise ModuleError(str(args["fail"]))
        if "bug" in args:
            raise RuntimeError("a bug")
        return CheckResult(needs_change=bool(args.get("change", False)), message="checked")

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        self._log.append(f"{ctx.target.name} apply")
        if "script" in args:
            result = await ctx.exec(str(args["script"]), stream=True)
            if result.exit_code:
                raise ModuleError(f"exit {result.exit_code}")
        return ApplyResult(message="applied")


class Modules:
    def __init__(self, log: list[str]) -> None:
        self._module = FakeModule(log)

    def get(self, name: str) -> Module:
        if name not in ("fake", "plugin", "root_only", "reboot"):
            raise PreflightError(Reason.UNKNOWN_MODULE, name)
        return self._module

    def requires(self, name: str) -> Requirements:
        return Requirements(root=name == "root_only", remote=name == "reboot")

    def is_plugin(self, name: str) -> bool:
        return name == "plugin"


class UnreachableTarget(LocalTarget):
    async def __aenter__(self) -> LocalTarget:
        raise TargetUnreachable("connection refused by 127.0.0.1:22")


class RootTarget(LocalTarget):
    """The local machine, always reported as logged in as root."""

    @property
    def account(self) -> Account:
        return Account(uid=0, sudo=True)


class SlowTarget(RootTarget):
    """A target that connects only when the test allows it."""

    may_connect: ClassVar[asyncio.Event]

    async def __aenter__(self) -> LocalTarget:
        await self.may_connect.wait()
        return await super().__aenter__()


class UnprivilegedTarget(LocalTarget):
    """A target with an unprivileged login."""

    @property
    def account(self) -> Account:
        return Account(uid=1000, sudo=True)


def make_target(host: Host) -> Target:
    if host.name.startswith("unprivileged"):
        return UnprivilegedTarget(host.name)
    if host.name == "none":
        raise TargetUnreachable("transport carrier-pigeon is not there yet")
    if host.name.startswith("slow"):
        return SlowTarget(host.name)
    return UnreachableTarget(host.name) if host.name.startswith("dead") else RootTarget(host.name)


def task(key: str, **params: object) -> TaskSpec:
    return TaskSpec(key=key, name=key, module="fake", params=params)


class RunnerHarness:
    """A runner, its recorded events, and a log of module calls."""

    def __init__(
        self,
        tasks: list[TaskSpec],
        *,
        targets: tuple[str, ...] = ("one",),
        skipped: frozenset[str] = frozenset(),
        dry_run: bool = False,
        options: RunOptions | None = None,
    ) -> None:
        self.log: list[str] = []
        bus = Bus("run")
        self.recorder = Recorder(bus)
        self.control = RunControl(bus)

        @asynccontextmanager
        async def open_modules(target: str, names: Scope) -> AsyncGenerator[Modules]:
            yield Modules(self.log)

        self.context = RunContext(
            make_target=make_target,
            open_modules=open_modules,
            control=self.control,
            emit=bus.emit,
            emit_lines=bus.emit_lines,
            hide=bus.hide,
            playbook=Path("site.yml"),
            dry_run=dry_run,
        )
        self.plans = [
            TargetPlan(
                host=Host(name=name, transport="local"),
                vars={"who": "Bo"},
                tasks=tasks,
                skipped_by_tag=skipped,
                needs_facts=False,
            )
            for name in targets
        ]
        self.runner = Runner(
            self.plans, self.context, options or RunOptions(playbook="site", version="0")
        )

    def statuses(self, target: str = "one") -> dict[str, str]:
        done = self.recorder.of(TaskFinished, target=target)
        assert len({event.task for event in done}) == len(done), "a task was finished twice"
        return {event.task: event.status for event in done}

    def reason(self, key: str) -> str:
        return self.recorder.of(TaskFinished, task=key)[0].reason


def run(
    harness: RunnerHarness, *, meanwhile: Callable[[RunnerHarness], Awaitable[None]] | None = None
) -> int:
    async def both() -> int:
        async with default_timeout(), asyncio.TaskGroup() as group:
            running = group.create_task(harness.runner.run())
            if meanwhile is not None:
                await meanwhile(harness)
            code = await running
        finished = harness.recorder.of(RunFinished)
        assert [event.exit_code for event in finished] == [code]
        if code != 70:  # a crashed task emits no final event
            assert finished[0].tasks == console_counts(harness)
        return code

    return asyncio.run(both())


def console_counts(harness: RunnerHarness) -> Counts:
    store = Store(EngineClock())
    for event in harness.recorder.events:
        store.feed(encode(event).rstrip())
    counted = Counter({state.name.lower(): count for state, count in store.grid.counts.items()})
    counted["changed"] += counted["would_change"]
    counted["cancelled"] += counted["killed"]
    return Counts(**{name: counted[name] for name in Counts.__struct_fields__})
