"""One pass over a target's tasks. Each task takes the same steps:

    adopt its triggers ─→ resolve ─→ skip it, or perform it ─→ register and record

``reported_pass.py`` is the pass that the operator sees, and ``silent_pass.py`` the one before it.
"""

from __future__ import annotations

from msgspec.structs import replace

from preflight.control import Stopped
from preflight.errors import Reason
from preflight.events import Status
from preflight.events.warning_gate import warning_event
from preflight.interfaces.effects import Touch
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.task_review import TaskReview
from preflight.run.state.model import PartialApply, UnfinishedWork
from preflight.run.target.outcomes import Outcomes
from preflight.run.target.prefetch import CheckPrefetcher
from preflight.run.task.results import absent_results, with_earlier_changes
from preflight.run.task.sshd_judge import SshdJudge
from preflight.run.task.task_run import TaskRun
from preflight.run.task.task_setup import resolve_task
from preflight.templating.results import Result
from preflight.warnings import NamedWarning, Warn

_LEFT_OUT = Warn.ON_CHANGE_NOT_RUN.saying("pending, but left out by the tags: apply without them")


class TaskPass:
    """``rendered`` has, by task index, the inputs that were rendered ahead."""

    def __init__(
        self,
        plan: TargetPlan,
        context: TargetContext,
        rendered: dict[int, TaskInputs] | None = None,
    ) -> None:
        self._plan = plan
        self._name = plan.host.name
        self.context = context
        self.outcomes = Outcomes(plan, dry_run=context.dry_run)
        self._prefetcher = CheckPrefetcher(context, plan, rendered)
        self._unapplied: set[Touch] = set()
        self._unfinished = UnfinishedWork()
        self._left_out: list[NamedWarning] = []
        self._sshd = SshdJudge(plan.tasks)
        context.results.update(absent_results(plan.tasks, plan.earlier_statuses))

    async def run(self) -> None:
        if self.context.state:
            self._unfinished = await self.context.state.unfinished(self._name)
            self.context.last_params.update(self._unfinished.last_params)
        await self._run_tasks()
        for warning in self.context.run.warning_gate.policy.visible(self._left_out):
            self.context.emit(warning_event(warning, self._name))

    async def _run_tasks(self) -> None:
        for index, spec in enumerate(self._plan.tasks):
            await self._run_task(index, spec)

    async def _run_task(self, index: int, spec: TaskSpec, *, may_prefetch: bool = True) -> Status:
        context = await self._adopt_triggers(spec)
        inputs = self._prefetcher.take_inputs(index) or resolve_task(context, spec)
        task_run = TaskRun(
            context,
            spec,
            index,
            inputs=inputs,
            checks=self._prefetcher.checks_of(index) if may_prefetch else None,
            unapplied=self._unapplied,
            earlier=self._half_applied(spec),
            lost_commands=self._unfinished.lost_commands.get(spec.key, ()),
            review=self._review(context, inputs),
            sshd=self._sshd,
        )
        status = await self._perform(task_run, spec, index)
        self._prefetcher.task_ended(index, task_run, status)
        if spec.register:
            self.context.results[spec.key] = self._result(task_run, spec, status)
        report = task_run.report
        self._unapplied.update(report.unapplied)
        self.outcomes.record(
            spec.key,
            status,
            name=report.name,
            refusal_reason=report.refusal_reason,
            is_partly_applied=report.is_partly_applied,
            has_begun_change=report.has_changed and not report.changed_nothing,
        )
        return status

    def _review(self, context: TargetContext, inputs: TaskInputs) -> TaskReview:
        return TaskReview()

    async def _perform(self, task_run: TaskRun, spec: TaskSpec, index: int) -> Status:
        return await self._skip(task_run, spec) or await task_run.run()

    async def _skip(self, task_run: TaskRun, spec: TaskSpec) -> Status | None:
        """Report a task that is blocked or lacks its trigger; return ``None`` if it should run."""
        status = self._skip_if_blocked(task_run, spec)
        is_untriggered = status is None and self.outcomes.is_untriggered(spec)
        if is_untriggered and not await task_run.limit_to_due_items():
            return await task_run.run(is_triggered=False)
        return status

    def _skip_if_blocked(self, task_run: TaskRun, spec: TaskSpec) -> Status | None:
        """Report a skipped or cancelled task; return ``None`` if it should run."""
        path = f"{self._name}/{spec.key}"
        request = self.context.control.request_for(path)
        if spec.key in self._plan.skipped_by_tag:
            if self._would_run_without_tags(task_run, spec):
                self._record_left_out(spec)
            return task_run.skip(Reason.TAG_FILTERED)
        if request is not None:
            return task_run.stopped(Stopped(request, "nothing_running"))
        if (skip_reason := self.outcomes.skip_reason(spec)) is None:
            return None
        return task_run.skip(*skip_reason)

    def _would_run_without_tags(self, task_run: TaskRun, spec: TaskSpec) -> bool:
        """Return whether this is a triggered handler whose conditions may hold."""
        if spec.key in self._plan.dormant:
            return False
        if not spec.on_change or self.outcomes.is_untriggered(spec):
            return False
        # A condition may be false only because the tags have also left out a result that it reads.
        lacks_results = not self._plan.skipped_by_tag.isdisjoint(spec.reads)
        return lacks_results or not task_run.is_switched_off()

    def _record_left_out(self, spec: TaskSpec) -> None:
        """Keep a handler for one warning about them all. An error must fail its task at once."""
        warning = spec.warning(_LEFT_OUT)
        if self.context.run.warning_gate.policy.is_error(warning.name):
            self._warn(spec, warning)
        else:
            self._left_out.append(warning)

    def _half_applied(self, spec: TaskSpec) -> PartialApply | None:
        """Return how far an earlier run got, as the state or else the retried run has it."""
        stored, items = self._unfinished.half_applied, self._plan.unfinished.get(spec.key)
        if spec.key in stored or items is None:
            return stored.get(spec.key)
        return PartialApply(creates="", finished_items=items)

    async def _adopt_triggers(self, spec: TaskSpec) -> TargetContext:
        """Note whether a handler is due, and add its earlier causes to the results it reads."""
        context = self.context
        if context.state is None or not spec.on_change:
            return context
        causes = await context.state.adopt(
            self._name, spec.key, context.note.about_handler(spec.key)
        )
        if causes is None:
            return context
        self.outcomes.due.add(spec.key)
        read = causes.keys() & spec.reads.keys() & context.results.keys()
        if not read or context.digests is None:
            return context
        results = dict(context.results)
        for key in sorted(read):
            results[key], is_whole = with_earlier_changes(
                results[key], causes[key], context.digests
            )
            if not is_whole and not context.dry_run:
                self._warn(
                    spec,
                    Warn.EARLIER_RESULT_DIFFERS.saying(
                        f"{spec.key} is pending from an earlier run, but the output or loop items "
                        f"of {key} may have differed in that run: check that no work is left undone"
                    ),
                )
        return replace(context, results=results)

    def _result(self, task_run: TaskRun, spec: TaskSpec, status: Status) -> Result:
        """Return a task's result, in which the items that a retried run changed are changed."""
        earlier = self._plan.changed_items.get(spec.key, [])
        found = [index for index, identity in earlier if task_run.has_item(index, identity)]
        if len(found) < len(earlier) and status in ("ok", "changed", "ignored"):
            self._warn(
                spec,
                Warn.EARLIER_RESULT_DIFFERS.saying(
                    f"{spec.key} differs from the earlier run, so '{spec.register}' is missing "
                    "items that were changed then: check that no work is left undone"
                ),
            )
        result = task_run.result(status, changed_earlier=set(found))
        reading = self._plan.earlier_readings.get(spec.key)
        if reading is None:
            return result
        from preflight.run.target.earlier_results import without_differences  # few runs need it

        return without_differences(result, reading, task_run.report.found)

    def _warn(self, spec: TaskSpec, warning: NamedWarning) -> None:
        if warning.name not in spec.ignored_warnings:
            is_error = self.context.run.warning_gate.policy.is_error(
                warning.name
            )  # it fails the task
            self.context.emit(warning_event(warning, self._name, spec.key if is_error else ""))
