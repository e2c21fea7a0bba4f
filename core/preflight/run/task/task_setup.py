"""Build what a task needs to run on a target. ``task_run.py`` decides whether and when it runs.

There are four things to build, in this order:

1. The task's inputs, from which its params are rendered: :func:`resolve_task`.
2. The module, wrapped as keywords such as ``retries`` ask: :meth:`TaskSetup.module`.
3. The context, through which the module reaches the target: :meth:`TaskSetup.task_context`.
4. The pipeline, which calls the module for each item: :meth:`TaskSetup.pipeline`.

None of these steps contacts the target.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence
from functools import partial

import msgspec
from msgspec.structs import replace

from preflight.control import Scope as CancelScope
from preflight.interfaces.effects import Touch
from preflight.interfaces.module import (
    CheckResult,
    ItemResult,
    ItemsModule,
    Module,
    PipelineHooks,
    RunEnvironment,
    SchemaModule,
    TaskContext,
)
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.task_review import TaskReview
from preflight.run.task.become import become_of
from preflight.run.task.builtin_calls import run_builtin
from preflight.run.task.check_batching import (
    CheckedThrough,
    PreparedCheck,
    TaskChecks,
    can_batch,
    check_batch,
)
from preflight.run.task.failed_facts import require_facts_of_config, root_scope
from preflight.run.task.item_reporter import ItemReporter, SingleReporter
from preflight.run.task.item_scheduler import ItemScheduler
from preflight.run.task.journal import TaskJournal
from preflight.run.task.locks import machine_id
from preflight.run.task.neighbours import TaskNeighbours, planned_effects
from preflight.run.task.pipeline import Pipeline
from preflight.run.task.results import CommandModule, HealthCheckPlugin, ReadingModule, TaskResults
from preflight.run.task.sshd_judge import TaskJudge
from preflight.run.task.task_report import TaskReport
from preflight.run.task.timeout import TaskTimeout


def resolve_task(context: TargetContext, spec: TaskSpec) -> TaskInputs:
    """Return the inputs of a task on a target, with the results that are registered so far."""
    scope = Scopes(root_scope(context, spec), context.results.get).of(spec)
    return TaskInputs(spec, scope, context.module_inputs(spec.module), context.playbook)


class TaskSetup(msgspec.Struct, frozen=True, kw_only=True):
    """Connects the parts of one task. It has no state of its own: each call builds a new object."""

    context: TargetContext
    spec: TaskSpec
    inputs: TaskInputs
    review: TaskReview
    results: TaskResults
    report: TaskReport
    journal: TaskJournal
    timeout: TaskTimeout
    sshd: TaskJudge
    checks: TaskChecks | None
    """Set if the task's checks may be prefetched."""
    unapplied: Collection[Touch]
    """In a dry run, what earlier tasks would change."""

    # The module

    def require_support(self) -> None:
        """Raise if the target does not meet the module's requirements."""
        if (error := self.context.requirements.unmet(self.spec)) is not None:
            raise error

    def module(self) -> Module:
        """Return the module, wrapped as the task asks. Raises if it cannot run on this target."""
        spec, modules = self.spec, self.context.modules
        self.require_support()
        require_facts_of_config(self.inputs)

        module = modules.get(spec.module)
        if spec.is_health and modules.is_plugin(spec.module):
            module = HealthCheckPlugin(module)

        command = self.inputs.module.command
        has_guard_path = command is not None and command.guard_path_param in spec.params
        may_accept_failure = spec.tolerates_failure and has_guard_path
        if command and (spec.handles_result or may_accept_failure):
            module = CommandModule(module, self.results)
        elif spec.read_only:
            module = ReadingModule(module, self.results)

        # For a module that takes the whole loop, the scheduler retries the items.
        if spec.retries and not self._takes_all_items(module):
            from preflight.run.task.retries import RetryingModule  # few runs need it

            module = RetryingModule(module, spec.retries)
        return module

    def _takes_all_items(self, module: Module) -> bool:
        return self.inputs.items.is_loop and isinstance(module, ItemsModule)

    # The module's context

    def task_context(self, cancel_scope: CancelScope) -> TaskContext:
        """Return the context of the whole task. :meth:`item_context` completes it for an item."""
        context, spec, items = self.context, self.spec, self.inputs.items
        folders = spec.folders(context.playbook)
        dry_run = context.dry_run or context.only_checks
        is_diff_read = self.review.is_enforced or context.on_checked is not None
        return TaskContext(
            target=context.target,
            emit=context.emit,
            dry_run=dry_run,
            apply_follows=not (dry_run or is_diff_read or spec.is_health),
            unapplied=self.unapplied,
            mask=context.mask,
            transfers=context.transfers,
            run=self._run_environment(),
            task=spec.key,
            scope=cancel_scope,
            output=self.report.output.add,
            review=self.review,
            folder=folders[0],
            source_folders=folders,
            become=become_of(self.inputs, context),
            used_secrets=items.secrets,
            find_secret=context.scope.secret,
            ignored_warnings=spec.ignored_warnings,
            builtin_inputs=spec.builtin_inputs,
            is_param_edited=self._is_param_edited,
            pipeline=self._pipeline_hooks(),
            render=None if items.is_loop else items.renderer_for_module(0),
            after_failure=not items.is_loop and self.journal.is_half_applied(0),
            on_result=self.results.record,
            coverage=self.report.coverage,
            on_lost_command=self.report.lost_commands.add,
            on_sent=self.report.record_sent,
        )

    def item_context(self, ctx: TaskContext, index: int) -> TaskContext:
        """Return the context of one item. Without a loop, that is the context of the task."""
        if not self.inputs.items.is_loop:
            return ctx
        return replace(
            ctx.for_item(index),
            render=self.inputs.items.renderer_for_module(index),
            after_failure=self.journal.is_half_applied(index),
        )

    def _run_environment(self) -> RunEnvironment:
        context = self.context
        address = str(context.scope.target.get("address", ""))
        resolve = partial(resolve_task, context)
        return replace(
            context.run,
            machine=machine_id(context.target, address),
            is_first_check=context.only_checks and not context.dry_run,
            planned_effects=partial(planned_effects, context, resolve),
            neighbours=TaskNeighbours(context, self.spec.key, resolve),
            call_builtin=partial(run_builtin, context.modules, self.report.waits),
        )

    def _pipeline_hooks(self) -> PipelineHooks:
        return PipelineHooks(
            on_source=self.inputs.source_watch.record,
            before_change=self.journal.note_on_target,
            after_upload=self.journal.note_on_target,
            before_write=self.sshd.before_write,
            on_changed=self.report.record_change,
            on_still_pending=self.report.record_still_pending,
            seconds_left=self._seconds_left,
            has_own_timeout=self.spec.timeout is not None or self.context.check_has_own_timeout,
            is_health_check=self.spec.is_health,
            item_output=self.report.output.for_item,
        )

    def _is_param_edited(self, name: str, value: object) -> bool:
        """Compare a param with the state, which does not have the params of each loop item."""
        digests = self.context.digests
        last_digest = self.context.last_params.get(self.spec.key, {}).get(name)
        if digests is None or last_digest is None or self.inputs.items.is_loop:
            return False
        return digests.of_value(value) != last_digest

    def _seconds_left(self) -> float:
        deadline = self.timeout.deadline or self.context.check_deadline
        return deadline - asyncio.get_running_loop().time()

    # The pipeline

    def pipeline(self, module: Module, ctx: TaskContext) -> Pipeline:
        """Return the pipeline, ready to run. Raises if a guard refuses the task's params."""
        items = self.inputs.items
        reporter: ItemReporter
        if items.is_loop:
            from preflight.run.task.loop_reporter import LoopReporter  # few runs need it

            reporter = LoopReporter(self.spec, items, ctx, self.report)
        else:
            reporter = SingleReporter(items, ctx, self.report)
            module = self._reusing_earlier_check(module)
        scheduler = self._scheduler(module, ctx, reporter)
        self._guard_params(ctx)
        return Pipeline(
            module=module,
            ctx=ctx,
            items=items,
            review=self.review,
            journal=self.journal,
            scheduler=scheduler,
            reporter=reporter,
            waits=self.report.waits,
            sshd=self.sshd,
            tell_rollout=self._tell_rollout if self.context.on_checked else None,
            checks_after=self.checks.after_change if self.checks else None,
            read_params=partial(self._read_params, ctx) if self.inputs.is_plugin else None,
        )

    def _reusing_earlier_check(self, module: Module) -> Module:
        """Let the rehearsal or the prefetcher answer the check of a task without a loop."""
        if (rehearsed := self.review.rehearsed_check) is not None:
            return CheckedThrough(module, partial(_known_check, rehearsed))
        if self.checks is not None:
            return CheckedThrough(module, self.checks.single)
        return module

    def _scheduler(self, module: Module, ctx: TaskContext, reporter: ItemReporter) -> ItemScheduler:
        spec, items = self.spec, self.inputs.items
        check_together = None
        if items.is_loop and can_batch(spec, self.context):
            check_together = self.checks.together if self.checks else check_batch

        scheduler_class = ItemScheduler
        if self._takes_all_items(module):
            from preflight.run.task.plugin_loop import PluginLoopScheduler  # few runs need it

            scheduler_class = PluginLoopScheduler
        return scheduler_class(
            module,
            items,
            ctx,
            context_for=partial(self.item_context, ctx),
            effects_of=self.inputs.effects,
            on_disabled=reporter.disabled,
            on_outdated=self.results.forget,
            concurrency=spec.concurrency,
            retries=spec.retries,
            check_together=check_together,
        )

    def _guard_params(self, ctx: TaskContext) -> None:
        """Raise if a script would break a secret, or if a template has a certain mistake."""
        if self.inputs.module.is_command:
            from preflight.run.task.script_secrets import guard_scripts

            guard_scripts(self.inputs, ctx)
        guards = self.context.template_guards
        if guards and self.spec.key in guards.tasks:
            from preflight.run.task.late_templates import guard_templates  # few runs need it

            guard_templates(guards, self.context, self.inputs, ctx)

    async def _read_params(self, ctx: TaskContext) -> None:
        """Ask a plugin which params are secret. If it cannot say, the report shows no params."""
        module, items = self.context.modules.get(self.spec.module), self.inputs.items
        if isinstance(module, SchemaModule) and items.indexes:
            known_args = map(items.known_args_of, items.indexes)
            self.report.shows_params = await module.read_params(known_args, ctx)

    async def _tell_rollout(self, checks: Sequence[ItemResult]) -> bool:
        """Return whether the rollout kept the task waiting. The timeout does not count the wait."""
        on_checked = self.context.on_checked
        if on_checked is None:
            return False
        with self.report.waits.waiting("rollout"):
            return await self.timeout.paused_for(on_checked(self.inputs, checks))


async def _known_check(check: CheckResult, _prepared: PreparedCheck) -> CheckResult:
    return check
