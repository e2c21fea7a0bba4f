"""One task on one target, from its condition to its ``task_finished`` event.

:class:`TaskRun` is the frame around the :mod:`pipeline <preflight.run.task.pipeline>`. It opens
the task's cancel scope, evaluates ``when``, and builds the module's context and the parts of the
pipeline. If the pipeline ends in an exception (a cancel, a refusal by the review or a failure),
it reports that instead. So every task emits exactly one ``task_finished``.

Begin reading at :meth:`TaskRun.run`. A task passes through up to three stages:

1. Before its check, it has no pipeline and no reporter. A skip or a failure is one event.
2. It :attr:`~TaskRun.has_started` once the pipeline is built. If it then ends early, the reporter
   first ends the items that are left.
3. It :attr:`~TaskRun.has_reached_apply` once a check has found an item to change.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from functools import partial

from msgspec.structs import replace

from preflight.control import Scope as CancelScope
from preflight.control import Stopped
from preflight.errors import PreflightError, Reason
from preflight.events import NO_FACTS, MessageFacts, Status
from preflight.interfaces.effects import CHANGES_ANYTHING, Effects, Planned, Touch, on_path
from preflight.interfaces.module import (
    ApplyResult,
    CheckResult,
    ItemResult,
    ItemsModule,
    Module,
    PipelineHooks,
    RunEnvironment,
    SchemaModule,
    TaskContext,
    VerificationError,
)
from preflight.interfaces.shares import using_shares
from preflight.plan.completed_tasks import item_identity
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.run.context import TargetContext
from preflight.run.inputs.bundled_sources import unpack_for_plugin, verify_folders
from preflight.run.inputs.state_digests import due_indexes
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.refusal import ReviewError
from preflight.run.review.task_review import TaskReview
from preflight.run.state.model import PartialApply
from preflight.run.task.become import become_of
from preflight.run.task.builtin_calls import run_builtin
from preflight.run.task.check_batching import (
    CheckedThrough,
    PreparedCheck,
    TaskChecks,
    can_batch,
    check_batch,
)
from preflight.run.task.dry_run import classify_failure
from preflight.run.task.failed_facts import require_facts_of_config, root_scope
from preflight.run.task.item_reporter import ItemReporter, SingleReporter
from preflight.run.task.item_scheduler import ItemScheduler
from preflight.run.task.journal import TaskJournal
from preflight.run.task.locks import machine_id
from preflight.run.task.lost_commands import require_ended
from preflight.run.task.neighbours import TaskNeighbours
from preflight.run.task.pipeline import Pipeline
from preflight.run.task.results import CommandModule, HealthCheckPlugin, ReadingModule, TaskResults
from preflight.run.task.task_report import TaskReport
from preflight.run.task.timeout import TaskTimeout
from preflight.templating.results import Result
from preflight.templating.template import evaluate_condition

_log = logging.getLogger(__name__)


def resolve_task(context: TargetContext, spec: TaskSpec) -> TaskInputs:
    """Return the inputs of a task on a target, with the results that are registered so far."""
    scope = Scopes(root_scope(context, spec), context.results.get).of(spec)
    return TaskInputs(spec, scope, context.module_inputs(spec.module), context.playbook)


def _planned_effects(context: TargetContext) -> list[Effects]:
    """Return what the target's tasks declare that they do, whatever their tags."""
    effects: list[Effects] = []
    for spec in context.tasks:
        if not spec.reads:  # so that a check and an apply agree
            inputs = resolve_task(context, spec)
            task = Planned(spec, Scopes(context.scope, context.results.get).is_enabled)
            with suppress(PreflightError):  # reported when that task runs
                for _, args in inputs.items.runnable():
                    effects.append(inputs.effects(args)._replace(task=task))
    return effects


class TaskRun:
    """One execution of a task.

    ``inputs`` is given if the task has been resolved already, and ``checks`` if its checks may be
    prefetched. In a dry run, ``unapplied`` holds what earlier tasks would change.
    ``earlier`` is set if an earlier run left the task half applied, and ``lost_commands`` if it
    may have left it running. ``review`` must have been made with the same ``inputs``.
    """

    def __init__(
        self,
        context: TargetContext,
        spec: TaskSpec,
        index: int,
        *,
        inputs: TaskInputs | None = None,
        checks: TaskChecks | None = None,
        unapplied: Collection[Touch] = (),
        earlier: PartialApply | None = None,
        lost_commands: Collection[str] = (),
        review: TaskReview | None = None,
    ) -> None:
        self._context = context
        self._spec = spec
        self._path = f"{context.target.name}/{spec.key}"
        self._inputs = inputs or resolve_task(context, spec)
        self._checks = checks
        self._unapplied = unapplied
        self._review = review or TaskReview()
        self._results = TaskResults(self._inputs, dry_run=context.dry_run or context.only_checks)
        self.report = TaskReport(context, self._inputs, index, self._review, self._results)
        self.report.lost_commands.update(lost_commands)
        self._journal = TaskJournal(context, self._inputs, self.report, earlier)
        self._reporter: ItemReporter | None = None  # set when the pipeline is built
        self._to_apply: set[int] = set()  # filled by the pipeline
        self._timeout = TaskTimeout(partial(context.control.cancel, self._path, "timeout"))
        self.failure: PreflightError | None = None

    async def limit_to_due_items(self) -> bool:
        """Limit a handler without a trigger to the items that are still due, if any can run."""
        context, items = self._context, self._inputs.items
        if context.state is None or context.digests is None or not items.is_loop:
            return False
        due_items = await context.state.due_items(context.target.name, self._spec.key)
        if due := due_indexes(self._inputs, context.digests, due_items):
            items.not_due = set(items.indexes) - due
        return bool(due)

    async def run(self, *, is_triggered: bool = True) -> Status:
        """Run the task under its timeout and return its status. A handler needs a trigger."""
        self.report.restart_clock()
        control = self._context.control
        if self._spec.timeout is not None:
            self._timeout.start(self._spec.timeout)
        try:
            async with (
                using_shares(self._context.target),
                control.scope(self._path) as cancel_scope,
            ):
                if not is_triggered:
                    return await self._skip_for_now(Reason.NOTHING_CHANGED, cancel_scope)
                name = self._context.host.name
                waiting = partial(self.report.waits.waiting, "password")
                try:
                    with self._context.sudo.postponing(name, self._timeout.postpone, waiting):
                        return await self._run_if_enabled(cancel_scope)
                except PreflightError as exc:
                    await self._conclude_without_check(cancel_scope, exc)
                    raise
        except Stopped as stop:
            await self._journal.compare_sources()  # the task may have finished first
            return self.stopped(stop)
        except ReviewError as exc:
            return self._refused(exc)
        except PreflightError as exc:
            return self._failed(exc)
        finally:
            self._timeout.stop()

    def prepare_checks(self, cancel_scope: CancelScope) -> Iterator[PreparedCheck]:
        """Yield the check of each item that will run, for prefetching.

        Raises :class:`PreflightError` if the task cannot be rendered or cannot run here.
        """
        if self._is_enabled():
            module, ctx = self._module(), self._task_context(cancel_scope)
            items = self._inputs.items
            for index in filter(items.is_enabled, items.indexes):
                args, item_ctx = items.args(index), self._item_context(ctx, index)
                yield PreparedCheck(module=module, args=args, ctx=item_ctx, is_ahead=True)

    async def missing_paths(self, paths: Collection[str]) -> list[str]:
        """Return the ``paths`` that the task's account does not find on the target."""
        touches = [touch for path in paths for touch in on_path("writes", path)]  # no content
        with suppress(Stopped):  # the target's tasks report the cancel
            async with self._context.control.scope(self._path) as cancel_scope:
                found = await self._inputs.list_paths(touches, self._task_context(cancel_scope))
                return [path for path in paths if path not in found]
        return []

    def will_start(self) -> bool:
        """Return whether the task's conditions hold and can be evaluated."""
        with suppress(PreflightError):
            return self._is_enabled()
        return False

    def is_switched_off(self) -> bool:
        """Return whether the conditions are known to be false, in a loop for every item."""
        items = self._inputs.items
        with suppress(PreflightError):
            return not (self._is_enabled() and any(map(items.is_enabled, items.indexes)))
        return False

    @property
    def has_started(self) -> bool:
        """Whether the task got as far as its check."""
        return self._reporter is not None

    @property
    def has_reached_apply(self) -> bool:
        """Whether its check passed an item on to the apply. The task may still end ``ok``."""
        return bool(self._to_apply)

    @property
    def is_empty_loop(self) -> bool:
        return self._inputs.items.is_loop and self.has_started and not self._inputs.items.indexes

    def has_item(self, index: int, identity: str) -> bool:
        """Return whether the finished loop had an earlier run's item at the same index."""
        items = self._inputs.items
        if not items.is_loop or self._reporter is None or index >= len(self._reporter.statuses):
            return False
        label = self._context.mask(items.loop.label(index))
        return identity == item_identity(label, self.report.basis)

    def result(self, status: Status, *, changed_earlier: Collection[int] = ()) -> Result:
        """Return the value that the finished task registers."""
        items = self._reporter.statuses if self._reporter else ()
        after_pending = bool(self._unapplied or self.report.unapplied)
        return self._results.build(
            status, items, after_pending=after_pending, changed_earlier=changed_earlier
        )

    def skip(self, reason: Reason, message: str = "", facts: MessageFacts = NO_FACTS) -> Status:
        return self.report.finished("skipped", reason=reason, message=message, facts=facts)

    def stopped(self, stop: Stopped) -> Status:
        """Report that the task was cancelled, or had finished before the cancel reached it."""
        if self._reporter is not None and not self._reporter.cancel_remaining():
            return self._reporter.finish()
        if isinstance(stop.result, ApplyResult):
            message = stop.result.message or "finished before the cancel"
            self.report.needs_restart = stop.result.needs_restart
            return self.report.finished("changed", message=message, facts=stop.result.message_facts)
        by_timeout = stop.request.by == "timeout"
        if by_timeout and stop.request.path == self._path:
            description = f"exceeded its timeout of {self._spec.timeout:g} s"
            if stop.outcome == "lost":
                description += ", and may still be running: its end could not be confirmed"
            return self._failed(PreflightError(Reason.TIMEOUT, description + stop.detail))
        from preflight.run.task.cancel_message import cancel_message  # few runs need it

        return self.report.finished(
            "cancelled",
            reason=Reason.TIMEOUT if by_timeout else Reason.CANCELLED,
            message=cancel_message(stop, has_changed=self.report.has_changed),
        )

    async def _run_if_enabled(self, cancel_scope: CancelScope) -> Status:
        try:
            is_enabled = self._is_enabled()
        except PreflightError:
            await self._journal.record_basis(with_sources=False)
            raise
        await self._journal.record_basis(with_sources=is_enabled)
        if not is_enabled:
            return await self._skip_for_now(Reason.WHEN_FALSE, cancel_scope)
        if not self._spec.reads:  # an unknown result in the name must not fail the task
            self.report.render_name()
        module, ctx = self._module(), self._task_context(cancel_scope)
        if self.report.lost_commands and not self._context.dry_run:
            await require_ended(self.report.lost_commands, ctx)
            self.report.lost_commands.clear()
        pipeline = self._pipeline(module, ctx)
        self._reporter = pipeline.reporter
        if (verify_folder := self._context.verify_folder) is not None:
            verify_folders(self._inputs, verify_folder)
            await unpack_for_plugin(self._inputs, self._context.scope)
        return await pipeline.run()

    async def _skip_for_now(self, reason: Reason, cancel_scope: CancelScope) -> Status:
        """Skip the task. In a dry run, earlier changes may yet remove the reason."""
        if self._review.may_run_after_all:
            await self._conclude_without_check(cancel_scope, None)
        return self.skip(reason)

    async def _conclude_without_check(
        self, cancel_scope: CancelScope, failure: PreflightError | None
    ) -> None:
        """Let a review approve a task that the dry run could not check, as far as it is known."""
        if self._context.dry_run:
            with suppress(PreflightError):  # it then has no fingerprint, and is refused
                self._require_support()
                await self._review.conclude(self._task_context(cancel_scope), failure)

    def _is_enabled(self) -> bool:
        """Evaluate the conditions of the enclosing actions and, without a loop, of the task."""
        context, spec, inputs = self._context, self._spec, self._inputs
        root = root_scope(context, spec).tracking_secrets(inputs.secrets)
        scopes = Scopes(root, context.results.get)
        if not scopes.actions_enabled(spec):
            return False
        return inputs.items.is_loop or evaluate_condition(spec.when, inputs.scope)

    def _require_support(self) -> None:
        if (error := self._context.requirements.unmet(self._spec)) is not None:
            raise error

    def _module(self) -> Module:
        """Return the module, wrapped as the task asks; raise if it cannot run on this target."""
        spec = self._spec
        self._require_support()
        require_facts_of_config(self._inputs)
        module = self._context.modules.get(spec.module)
        if spec.is_health and self._context.modules.is_plugin(spec.module):
            module = HealthCheckPlugin(module)
        has_guard_path = self._inputs.module.guard_path_param in spec.params
        may_accept_failure = spec.tolerates_failure and has_guard_path
        if (spec.handles_result or may_accept_failure) and self._inputs.module.is_command:
            module = CommandModule(module, self._results)
        elif spec.read_only:
            module = ReadingModule(module, self._results)
        if spec.retries and not self._takes_all_items(module):
            from preflight.run.task.retries import RetryingModule  # few runs need it

            module = RetryingModule(module, spec.retries)
        return module

    def _takes_all_items(self, module: Module) -> bool:
        return self._inputs.items.is_loop and isinstance(module, ItemsModule)

    def _task_context(self, cancel_scope: CancelScope) -> TaskContext:
        context, items = self._context, self._inputs.items
        folders = self._spec.folders(context.playbook)
        return TaskContext(
            target=context.target,
            emit=context.emit,
            dry_run=context.dry_run or context.only_checks,
            unapplied=self._unapplied,
            mask=context.mask,
            transfers=context.transfers,
            run=self._run_environment(),
            task=self._spec.key,
            scope=cancel_scope,
            output=self.report.output.add,
            review=self._review,
            folder=folders[0],
            source_folders=folders,
            become=become_of(self._inputs, context),
            used_secrets=items.secrets,
            find_secret=context.scope.secret,
            ignored_warnings=self._spec.ignored_warnings,
            builtin_inputs=self._spec.builtin_inputs,
            is_param_edited=self._is_param_edited,
            pipeline=self._pipeline_hooks(),
            render=None if items.is_loop else items.renderer_for_module(0),
            after_failure=not items.is_loop and self._journal.is_half_applied(0),
            on_result=self._results.record,
            on_lost_command=self.report.lost_commands.add,
            on_sent=self.report.record_sent,
        )

    def _is_param_edited(self, name: str, value: object) -> bool:
        """Compare a param with the state, which does not have the params of each loop item."""
        digests = self._context.digests
        last = self._context.last_params.get(self._spec.key, {}).get(name)
        if digests is None or last is None or self._inputs.items.is_loop:
            return False
        return digests.of_value(value) != last

    def _run_environment(self) -> RunEnvironment:
        context = self._context
        return replace(
            context.run,
            machine=machine_id(context.target, str(context.scope.target.get("address", ""))),
            is_first_check=context.only_checks and not context.dry_run,
            planned_effects=partial(_planned_effects, context),
            neighbours=TaskNeighbours(context, self._spec.key, partial(resolve_task, context)),
            call_builtin=partial(run_builtin, context.modules, self.report.waits),
        )

    def _pipeline_hooks(self) -> PipelineHooks:
        return PipelineHooks(
            on_source=self._inputs.source_watch.record,
            before_change=self._journal.note_on_target,
            after_upload=self._journal.note_on_target,
            on_changed=self.report.record_change,
            on_still_pending=self.report.record_still_pending,
            seconds_left=self._seconds_left,
            has_own_timeout=self._spec.timeout is not None or self._context.check_has_own_timeout,
            is_health_check=self._spec.is_health,
            item_output=self.report.output.for_item,
        )

    def _item_context(self, ctx: TaskContext, index: int) -> TaskContext:
        if not self._inputs.items.is_loop:
            return ctx
        return replace(
            ctx.for_item(index),
            render=self._inputs.items.renderer_for_module(index),
            after_failure=self._journal.is_half_applied(index),
        )

    def _pipeline(self, module: Module, ctx: TaskContext) -> Pipeline:
        spec, items = self._spec, self._inputs.items
        reporter: ItemReporter
        if items.is_loop:
            from preflight.run.task.loop_reporter import LoopReporter

            reporter = LoopReporter(spec, items, ctx, self.report)
        else:
            reporter = SingleReporter(items, ctx, self.report)
            if (rehearsed := self._review.rehearsed_check) is not None:
                module = CheckedThrough(module, partial(_known_check, rehearsed))
            elif self._checks is not None:
                module = CheckedThrough(module, self._checks.single)
        scheduler = self._scheduler(module, ctx, reporter)
        self._guard_params(ctx)
        return Pipeline(
            module=module,
            ctx=ctx,
            items=items,
            review=self._review,
            journal=self._journal,
            scheduler=scheduler,
            reporter=reporter,
            waits=self.report.waits,
            tell_rollout=self._tell_rollout if self._context.on_checked else None,
            checks_after=self._checks and self._checks.after_change,
            read_params=partial(self._read_params, ctx) if self._inputs.is_plugin else None,
            to_apply=self._to_apply,
        )

    def _scheduler(self, module: Module, ctx: TaskContext, reporter: ItemReporter) -> ItemScheduler:
        spec, items = self._spec, self._inputs.items
        together = self._checks.together if self._checks else check_batch
        scheduler_class = ItemScheduler
        if self._takes_all_items(module):
            from preflight.run.task.plugin_loop import PluginLoopScheduler  # few runs need it

            scheduler_class = PluginLoopScheduler
        return scheduler_class(
            module,
            items,
            ctx,
            context_for=partial(self._item_context, ctx),
            effects_of=self._inputs.effects,
            on_disabled=reporter.disabled,
            on_outdated=self._results.forget,
            concurrency=spec.concurrency,
            retries=spec.retries,
            check_together=together if items.is_loop and can_batch(spec, self._context) else None,
        )

    def _guard_params(self, ctx: TaskContext) -> None:
        """Raise if a script would break a secret, or if a template has a certain mistake."""
        if self._inputs.module.scripts:
            from preflight.run.task.script_secrets import guard_scripts

            guard_scripts(self._inputs, ctx)
        if (guards := self._context.template_guards) and self._spec.key in guards.tasks:
            from preflight.run.task.late_templates import guard_templates  # few runs need it

            guard_templates(guards, self._context, self._inputs, ctx)

    async def _read_params(self, ctx: TaskContext) -> None:
        module, items = self._context.modules.get(self._spec.module), self._inputs.items
        if isinstance(module, SchemaModule) and items.indexes:
            known = map(items.known_args_of, items.indexes)
            self.report.shows_params = await module.read_params(known, ctx)

    def _seconds_left(self) -> float:
        deadline = self._timeout.deadline or self._context.check_deadline
        return deadline - asyncio.get_running_loop().time()

    async def _tell_rollout(self, checks: Sequence[ItemResult]) -> bool:
        """A rollout may keep the task waiting for a soak, which its timeout does not count."""
        if (on_checked := self._context.on_checked) is None:
            return False
        with self.report.waits.waiting("rollout"):
            return await self._timeout.paused_for(on_checked(self._inputs, checks))

    def _refused(self, refusal: ReviewError) -> Status:
        if self._reporter is not None:
            self._reporter.skip_remaining(refusal.reason)
        return self.report.refused(refusal)

    def _failed(self, exc: PreflightError) -> Status:
        _log.debug("%s failed", self._path, exc_info=exc)
        self.failure = exc
        report = self.report
        if exc.reason is Reason.UNKNOWN_VALUE:
            report.unapplied = {CHANGES_ANYTHING}
        if isinstance(exc, VerificationError):
            report.changes = exc.changes
        if self._reporter is not None:
            self._reporter.skip_remaining(exc.reason)
        status, exc = classify_failure(
            exc,
            self._spec,
            unapplied=() if report.is_caused_by_controller(exc) else self._unapplied,
            awaits_results=self._review.awaits_results,
        )
        return report.finished(
            status,
            reason=exc.reason,
            error=report.describe(exc),
            error_parts=exc.parts,
            error_so_far=report.error_so_far(exc),
        )


async def _known_check(check: CheckResult, _prepared: PreparedCheck) -> CheckResult:
    return check
