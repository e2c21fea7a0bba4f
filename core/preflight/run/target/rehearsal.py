"""Repeat the check of a review silently, before the first task of its apply.

Each task's :class:`TaskReview` compares itself with the review as it finishes, and leaves its
verdict in the ``TargetReview``. See :mod:`preflight.run.review` for why.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from functools import partial

from msgspec.structs import replace

from preflight.interfaces.effects import Touch
from preflight.plan.planner import TargetPlan
from preflight.plan.review import Fingerprint
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext, discard_event, discard_lines
from preflight.run.review.refusal import not_as_reviewed
from preflight.run.review.target_review import TargetReview
from preflight.run.state.model import PartialApply
from preflight.run.target.prefetch import CheckPrefetcher
from preflight.run.task.task_run import TaskRun

AdoptTriggers = Callable[[TaskSpec, TargetContext], Awaitable[TargetContext]]


async def rehearse(
    plan: TargetPlan,
    context: TargetContext,
    target_review: TargetReview,
    unfinished: Mapping[str, PartialApply],
    adopt_triggers: AdoptTriggers,
) -> None:
    """Check the tasks up to the last one that needs it. A failure does not stop the others."""
    if (review := context.review) is None:
        return
    approvals = [review.approval(plan.host.name, spec.key) for spec in plan.tasks]
    approved = [Fingerprint.parse(approval or "") for approval in approvals]
    needed = [index for index, found in enumerate(approved) if found and found.needs_rehearsal]
    if not needed:
        return
    known = {spec.key for spec in plan.tasks} | {task.spec.key for task in plan.completed}
    if missing := sorted(review.approved[plan.host.name].keys() - known):
        # The waiting tasks may have counted on it, and their fingerprints do not say so.
        refusal = not_as_reviewed(f"the approved task {missing[0]} is not part of this run")
        target_review.refusals.update(dict.fromkeys(review.approved[plan.host.name], refusal))
        return
    context = replace(
        context,
        dry_run=True,
        emit=discard_event,
        emit_lines=discard_lines,
        bases=None,
        results=dict(context.results),
    )
    prefetcher = CheckPrefetcher(context, plan)
    unapplied: set[Touch] = set()
    for index, spec in enumerate(plan.tasks[: needed[-1] + 1]):
        task_run = TaskRun(
            await adopt_triggers(spec, context),
            spec,
            index,
            inputs=prefetcher.take_inputs(index),
            check=partial(prefetcher.check, index),
            unapplied=unapplied,
            earlier=unfinished.get(spec.key),
            target_review=target_review,
        )
        status = "skipped"
        if spec.key not in plan.skipped_by_tag:
            # The review may have checked a handler because an earlier run left it due.
            fingerprint = approved[index]
            was_checked = fingerprint is not None and not fingerprint.unchecked
            is_triggered = not target_review.pending.would_change.isdisjoint(spec.on_change)
            if spec.on_change and not is_triggered:
                await task_run.limit_to_due_items()
            status = await task_run.run(
                is_triggered=not spec.on_change or is_triggered or was_checked
            )
        if spec.register:
            context.results[spec.key] = task_run.result(status)
        unapplied.update(task_run.report.unapplied)
