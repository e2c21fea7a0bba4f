"""Render a target's tasks before its first change, and fail it if one is certain to fail.

Variables and facts stay the same during a run, so only what reads a result has to wait for its
turn. A task that may not run, or may fail, does not count. The run takes over what was rendered.

If a task has a ``template_error``, or reads a custom fact that has failed, that task fails and all
other tasks are skipped. The tasks that do not count are those that the test of requirements leaves
out (``run/requirements.py``), handlers, and tasks that need a registered result. A loop counts only
if none of its items can be rendered.
"""

from __future__ import annotations

from contextlib import suppress

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.events import Status
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.target.silent_pass import SilentPass
from preflight.run.target.task_pass import TaskPass
from preflight.run.task.failed_facts import require_facts_of_config, root_scope
from preflight.run.task.task_run import TaskRun
from preflight.templating.template import evaluate_condition, has_template


class RenderingError(Exception):
    """The task ``spec`` is certain to fail with ``error``."""

    def __init__(self, spec: TaskSpec, error: PreflightError) -> None:
        self.spec, self.error = spec, error


async def render_ahead(plan: TargetPlan, context: TargetContext) -> dict[int, TaskInputs]:
    """Return, by task index, the inputs that stay valid until their task's turn."""
    scopes = Scopes(context.scope)
    rendered: dict[int, TaskInputs] = {}
    for index, spec in enumerate(plan.tasks):
        if spec.tolerates_failure or spec.on_change or spec.key in plan.skipped_by_tag:
            continue
        if context.scope.failed_facts:
            scopes = Scopes(root_scope(context, spec))
        try:
            if scopes.actions_enabled(spec):
                module = context.module_inputs(spec.module)
                inputs = TaskInputs(spec, scopes.of(spec), module, context.playbook)
                _render(inputs)
                _render_each_file(inputs)
                if not spec.reads:
                    rendered[index] = inputs
        except PreflightError as exc:
            if exc.reason in (Reason.TEMPLATE_ERROR, Reason.WARNING_AS_ERROR):
                guard = await _failing_guard(replace(plan, tasks=plan.tasks[:index]), context)
                raise guard or RenderingError(spec, exc) from exc
    return rendered


async def _failing_guard(plan: TargetPlan, context: TargetContext) -> RenderingError | None:
    """Find an earlier task that tests conditions, and fails. Its advice explains the error."""
    guards = {
        spec.key: spec
        for spec in plan.tasks
        if spec.read_only and not spec.reads
        if not context.module_inputs(spec.module).effects(spec.params).touches
    }
    silent = SilentPass(replace(plan, tasks=[*guards.values()]), replace(context, dry_run=True))
    await silent.run()
    if (failure := silent.failure) is None or failure.reason != Reason.ASSERTION_FAILED:
        return None
    error = PreflightError(Reason.ASSERTION_FAILED, failure.error)
    return RenderingError(guards[failure.task], error)


class FailingPass(TaskPass):
    """Reports the task that is certain to fail, and skips all others."""

    def __init__(self, plan: TargetPlan, context: TargetContext, cause: RenderingError) -> None:
        super().__init__(plan, context)
        self._cause = cause

    async def _adopt_triggers(self, spec: TaskSpec) -> TargetContext:
        return self.context  # they stay due

    async def _perform(self, task_run: TaskRun, spec: TaskSpec, index: int) -> Status:
        broken, error = self._cause.spec, self._cause.error
        if spec is broken:
            message = task_run.report.describe(error)
            return task_run.report.finished("failed", reason=error.reason, error=message)
        if spec.key in self._plan.skipped_by_tag:
            return task_run.skip(Reason.TAG_FILTERED)
        problem = "cannot be rendered" if error.reason is Reason.TEMPLATE_ERROR else "has failed"
        return task_run.skip(Reason.DEPENDENCY_FAILED, f"{broken.key} {problem}")


def _render(inputs: TaskInputs) -> None:
    """Render a task that is enabled. Items fail one by one, so one good item is enough."""
    items = inputs.items
    if not items.is_loop and not evaluate_condition(inputs.spec.when, inputs.scope):
        return
    first_error: PreflightError | None = None
    for index in items.indexes:
        try:
            if items.is_enabled(index):
                _render_item(inputs, index)
                return
        except PreflightError as exc:
            if exc.reason is not Reason.TEMPLATE_ERROR:
                raise
            first_error = first_error or exc
    if first_error is not None:
        raise first_error


def _render_each_file(inputs: TaskInputs) -> None:
    """Render each template file that a loop's items name. One good item per file is enough."""
    items, written = inputs.items, inputs.spec.params
    params = [
        param for param in inputs.module.sources.templates if has_template(written.get(param))
    ]
    if not (items.is_loop and params):
        return
    readers: dict[str, list[int]] = {}
    for index in items.indexes:
        with suppress(PreflightError):  # it needs a result, or fails at its turn
            if items.is_enabled(index):
                readers.setdefault(repr(items.args(index, params)), []).append(index)
    for indexes in readers.values():
        if error := _error_of_all(inputs, indexes):
            raise error


def _error_of_all(inputs: TaskInputs, indexes: list[int]) -> PreflightError | None:
    """Return the first error, if none of these items can be rendered."""
    first_error: PreflightError | None = None
    for index in indexes:
        try:
            touches = inputs.effects(inputs.items.args(index)).touches
            if not any(touch.verb == "deletes" for touch in touches):  # that reads no template
                _render_item(inputs, index)
                return None
        except PreflightError as exc:
            if exc.reason is not Reason.TEMPLATE_ERROR:
                return None
            first_error = first_error or exc
    return first_error


def _render_item(inputs: TaskInputs, index: int) -> None:
    require_facts_of_config(inputs)
    args = inputs.items.args(index)
    for param in inputs.module.sources.templates:
        name = args.get(param)
        if isinstance(name, str) and (text := inputs.read_template(name)) is not None:
            try:
                inputs.items.render_template(index, text)
            except PreflightError as exc:
                raise PreflightError(exc.reason, f"{param} {name}: {exc.message}") from exc
