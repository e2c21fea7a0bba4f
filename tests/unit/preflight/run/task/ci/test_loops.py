"""Loop items have their own outcomes, whether they run individually or in batches."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import msgspec
import pytest

from preflight.control import RunControl
from preflight.errors import ModuleError, PreflightError, Reason
from preflight.events import (
    Change,
    ItemFinished,
    Phase,
    TaskFinished,
    TaskOutput,
    TaskProgress,
)
from preflight.events.bus import Bus
from preflight.interfaces.module import (
    ApplyResult,
    Args,
    CheckResult,
    Item,
    ItemsModule,
    Module,
    OnItemResult,
    Requirements,
    TaskContext,
    apply_item,
    check_item,
)
from preflight.plan.planner import TargetPlan
from preflight.plugins.module import PluginModule
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import RunContext
from preflight.run.review.refusal import ReviewError
from preflight.run.runner import Runner, RunOptions
from preflight.run.task.task_run import TaskRun
from preflight.targets.local.target import LocalTarget
from preflight.templating.template import Scope
from tests.support.events import Recorder
from tests.support.waiting import default_timeout, wait_forever, yield_to_loop


class PerItemModule:
    """A module that takes one item at a time, with the outcome set by its args."""

    def __init__(self) -> None:
        self.log: list[str] = []
        self.running = 0
        self.max_running = 0

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        self.running += 1
        self.max_running = max(self.max_running, self.running)
        await yield_to_loop()
        self.running -= 1
        self.log.append(f"check {args['n']}")
        ctx.output("out", f"looking at {args['n']}")
        if args["kind"] == "check fails":
            raise ModuleError(f"no {args['n']}")
        return CheckResult(needs_change=args["kind"] != "ok", message=f"{args['n']} seen")

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        self.log.append(f"apply {args['n']}")
        if args["kind"] == "hangs":
            await ctx.exec("sleep 300")
        if args["kind"] == "apply fails":
            raise ModuleError(f"not {args['n']}")
        return ApplyResult(message=f"{args['n']} done")


class BatchModule(PerItemModule):
    """The same module with batch support."""

    def __init__(self, dies_after: float = float("inf")) -> None:
        super().__init__()
        self.batches: list[tuple[str, list[int]]] = []
        self.shared: frozenset[str] = frozenset()
        self._dies_after = dies_after

    check_items, apply_items = PluginModule.check_items, PluginModule.apply_items

    async def verify_items(self, windows_of, ctx, options):
        pass

    async def batching(self, ctx):
        return "together"

    async def run_batch(
        self,
        items: Sequence[Item],
        method: Phase,
        ctx: TaskContext,
        report: OnItemResult,
        *,
        shared: frozenset[str],
        concurrency: int,
    ) -> None:
        self.shared = shared
        self.batches.append((method, [item.index for item in items]))
        for item in items:
            if method == "apply" and item.index >= self._dies_after:
                raise PreflightError(Reason.PLUGIN_CRASHED, "it died")
            if method == "check":
                report(await check_item(item, self, ctx))
            else:
                await apply_item(item, self, ctx, report)


class Modules:
    def __init__(self, module: Module) -> None:
        self._module = module

    def get(self, name: str) -> Module:
        return self._module

    def requires(self, name: str) -> Requirements:
        return Requirements()

    def is_plugin(self, name: str) -> bool:
        return isinstance(self._module, ItemsModule)


def spec(items: object, **fields: object) -> TaskSpec:
    defaults = {
        "key": "t",
        "name": "t",
        "module": "m",
        "params": {"n": "{{ item.n }}", "kind": "{{ item.kind }}", "same": "{{ vars.same }}"},
        "for_each": items,
        **fields,
    }
    return TaskSpec(**defaults)  # pyright: ignore[reportArgumentType]


class Outcome:
    def __init__(self, code: int, seen: Recorder) -> None:
        self.code = code
        self.seen = seen
        self.items = {
            event.index: (event.status, event.reason, event.message, event.error)
            for event in seen.of(ItemFinished)
        }
        assert len(self.items) == len(seen.of(ItemFinished)), "an item ended twice"
        (self.task,) = seen.of(TaskFinished)


async def run_async(
    module: Module, task: TaskSpec, *, dry_run: bool = False, cancel_after: int | None = None
) -> Outcome:
    bus = Bus("run")
    seen = Recorder(bus)
    control = RunControl(bus)

    @asynccontextmanager
    async def open_modules(target: str, names: Scope) -> AsyncGenerator[Modules]:
        yield Modules(module)

    context = RunContext(
        make_target=lambda host: LocalTarget(host.name),
        open_modules=open_modules,
        control=control,
        emit=bus.emit,
        emit_lines=bus.emit_lines,
        hide=bus.hide,
        playbook=Path("site.yml"),
        dry_run=dry_run,
    )
    plan = TargetPlan(
        host=Host(name="one", transport="local"),
        vars={"same": "s"},
        tasks=[task],
        needs_facts=False,
    )
    runner = Runner([plan], context, RunOptions(playbook="site", version="0"))
    async with default_timeout(), asyncio.TaskGroup() as group:
        ending = group.create_task(runner.run())
        if cancel_after is not None:
            await seen.wait_for(ItemFinished, index=cancel_after)
            control.cancel("one/t", "operator")
        code = await ending
    return Outcome(code, seen)


def run(module: Module, task: TaskSpec, *, dry_run: bool = False) -> Outcome:
    return asyncio.run(run_async(module, task, dry_run=dry_run))


def entries(*kinds: str) -> list[object]:
    return [{"n": number, "kind": kind} for number, kind in enumerate(kinds)]


def test_task_status_aggregates_item_statuses() -> None:
    outcome = run(
        PerItemModule(), spec(entries("ok", "change", "apply fails", "check fails", "ok"))
    )
    assert outcome.code == 1
    assert [outcome.items[n][0] for n in range(5)] == ["ok", "changed", "failed", "failed", "ok"]
    assert outcome.task.status == "failed"
    assert "item at index 3: no 3" in outcome.task.error
    (last,) = outcome.seen.of(TaskProgress)[-1:]
    assert (last.done, last.total) == (5, 5)


def test_changes_are_reported_only_for_applied_items() -> None:
    class DiffingModule(PerItemModule):
        async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
            result = await super().check(args, ctx)
            return msgspec.structs.replace(result, changes=[Change(path=str(args["n"]))])

    outcome = run(DiffingModule(), spec(entries("change", "apply fails", "change")))
    reported = {event.index: event.changes for event in outcome.seen.of(ItemFinished)}
    assert reported == {0: [Change(path="0")], 1: [], 2: [Change(path="2")]}


def test_task_error_names_first_failed_item_by_label() -> None:
    outcome = run(PerItemModule(), spec([1, 2], params={"n": "{{ item }}", "kind": "apply fails"}))
    assert "first: item 1: not 1" in outcome.task.error
    assert outcome.seen.of(ItemFinished)[0].label == "1"


def test_all_items_are_checked_before_the_first_is_applied() -> None:
    module = PerItemModule()
    run(module, spec(entries("change", "change")))
    assert module.log == ["check 0", "check 1", "apply 0", "apply 1"]


def test_a_dry_run_reports_what_would_change_and_applies_nothing() -> None:
    module = PerItemModule()
    outcome = run(module, spec(entries("change", "ok")), dry_run=True)
    assert module.log == ["check 0", "check 1"]
    assert outcome.items[0][0] == "changed"
    assert outcome.task.status == "changed"
    assert outcome.task.message == "1 would change, 1 ok"


def test_when_is_evaluated_per_item() -> None:
    outcome = run(PerItemModule(), spec(entries("ok", "ok", "ok"), when="item.n != 1"))
    assert outcome.items[1][:2] == ("skipped", "when-condition-false")
    assert outcome.task.status == "ok"
    everything = run(PerItemModule(), spec(entries("ok"), when="index > 5"))
    assert everything.task.status == "skipped"


def test_loop_variable_can_be_renamed() -> None:
    task = spec(["x"], loop_var="kiosk", params={"n": "{{ kiosk }}", "kind": "ok"})
    outcome = run(PerItemModule(), task)
    assert outcome.items[0][2] == "x seen"
    assert outcome.seen.of(ItemFinished)[0].label == "x"


def test_for_each_template_must_yield_a_list() -> None:
    assert run(PerItemModule(), spec("{{ [{'n': 1, 'kind': 'ok'}] }}")).code == 0
    outcome = run(PerItemModule(), spec("{{ vars.same }}"))
    assert outcome.task.reason == "invalid_params"
    assert "must be a list" in outcome.task.error


def test_empty_list_is_ok() -> None:
    outcome = run(PerItemModule(), spec([]))
    assert (outcome.code, outcome.task.status) == (0, "ok")


def test_ignored_item_failure_does_not_fail_the_run() -> None:
    outcome = run(PerItemModule(), spec(entries("check fails", "ok"), ignore_errors=True))
    assert outcome.code == 0
    assert outcome.items[0][0] == "ignored"


def test_concurrency_limits_running_items() -> None:
    module = PerItemModule()
    run(module, spec(entries(*["ok"] * 9), concurrency=3))
    assert module.max_running == 3


def test_item_output_is_attributed_and_precedes_its_result() -> None:
    outcome = run(PerItemModule(), spec(entries("ok", "ok")))
    output = [(event.item, event.lines[0].text) for event in outcome.seen.of(TaskOutput)]
    assert output == [("0", "looking at 0"), ("1", "looking at 1")]
    order = [
        (type(event).__name__, getattr(event, "item", "") or str(getattr(event, "index", "")))
        for event in outcome.seen.events
        if isinstance(event, TaskOutput | ItemFinished)
    ]
    assert order.index(("TaskOutput", "1")) < order.index(("ItemFinished", "1"))


def test_batch_module_checks_all_and_applies_only_due_items() -> None:
    module = BatchModule()
    assert isinstance(module, ItemsModule)
    run(module, spec(entries("ok", "change", "ok", "change")))
    assert module.batches == [
        ("check", [0, 1, 2, 3]),
        ("apply", [1, 3]),
        ("check", [2, 3]),
    ]
    assert module.shared == {"same"}


def test_crashed_batch_keeps_reported_results() -> None:
    outcome = run(BatchModule(dies_after=1), spec(entries("change", "change", "change")))
    assert [outcome.items[n][0] for n in range(3)] == ["changed", "failed", "failed"]
    assert outcome.items[2][1] == "plugin_crashed"


@pytest.mark.parametrize("module", [PerItemModule(), BatchModule()])
async def test_a_cancel_keeps_finished_items_and_reports_the_rest(module: Module) -> None:
    task = spec(entries("change", "hangs", "change"))
    outcome = await run_async(module, task, cancel_after=0)
    assert [outcome.items[n][0] for n in range(3)] == ["changed", "cancelled", "cancelled"]
    assert outcome.task.status == "cancelled"
    assert outcome.code == 130


async def test_cancel_after_last_item_has_no_effect() -> None:
    class Lingering(BatchModule):
        async def run_batch(self, items: Sequence[Item], *args: Any, **kwargs: Any) -> None:
            await super().run_batch(items, *args, **kwargs)
            if args[0] == "apply" and items[-1].index == 1:
                await wait_forever()

    outcome = await run_async(Lingering(), spec(entries("change", "change")), cancel_after=1)
    assert (outcome.task.status, outcome.task.message) == ("changed", "2 changed")


@pytest.mark.parametrize("dry_run", [False, True])
@pytest.mark.parametrize("items", [None, [1, 2]])
async def test_a_check_that_cannot_tell_is_skipped_and_not_ok(items, dry_run: bool) -> None:
    class WithoutMeans(PerItemModule):
        async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
            return CheckResult(needs_change=False, message="no tool", cannot_tell=True)

    outcome = await run_async(WithoutMeans(), spec(items, params={}), dry_run=dry_run)
    assert (outcome.code, outcome.task.status, outcome.task.reason) == (0, "skipped", "cannot-tell")
    assert [item[:2] for item in outcome.items.values()] == [
        ("skipped", "cannot-tell") for _ in items or ()
    ]


class MixedModule(PerItemModule):
    """Also has items that cannot tell, and items that a review refuses right before the change."""

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        if args["kind"] == "cannot tell":
            return CheckResult(needs_change=False, message="no tool", cannot_tell=True)
        return await super().check(args, ctx)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        if args["kind"] == "refused":
            raise ReviewError(Reason.NOT_AS_REVIEWED, f"{args['n']} differs")
        return await super().apply(args, ctx)


def mixed_items(*kinds: str) -> list[dict[str, object]]:
    return [{"n": n, "kind": kind} for n, kind in enumerate(kinds)]


async def test_a_refused_loop_says_what_it_changed_and_why_each_item_was_refused() -> None:
    outcome = await run_async(MixedModule(), spec(mixed_items("changes", "refused", "refused")))
    task = outcome.task
    assert (task.status, task.reason) == ("failed", "not-as-reviewed")
    assert task.error == "1 changed, 2 failed; first: item at index 1: 1 differs"
    assert [outcome.items[index][3] for index in (1, 2)] == ["1 differs", "2 differs"]


async def test_an_ignored_item_does_not_hide_a_difference_from_the_review() -> None:
    loop = spec(mixed_items("apply fails", "refused"), ignore_errors=True)
    task = (await run_async(MixedModule(), loop)).task
    assert (task.status, task.reason) == ("failed", "not-as-reviewed")


@pytest.mark.parametrize("kind", [PerItemModule, BatchModule])
def test_item_is_checked_again_after_a_rollout_kept_it_waiting(kind, monkeypatch) -> None:
    async def has_waited(*_):
        return True

    def in_rollout(self, context, *args, **kwargs):
        init(self, msgspec.structs.replace(context, on_checked=has_waited), *args, **kwargs)

    init = TaskRun.__init__
    monkeypatch.setattr(TaskRun, "__init__", in_rollout)
    run(module := kind(), spec(entries("change")))
    assert module.log == ["check 0", "check 0", "apply 0"]
