"""Find the targets to which a saved review has already been applied, from this project's runs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from preflight.engine.concurrent_runs import finished_targets
from preflight.engine.preparation import Prepared
from preflight.errors import ConfigError
from preflight.modules import BUILTINS
from preflight.plan.planner import TargetPlan
from preflight.plan.review import Review
from preflight.records.run_folders import PastRun, RecordReader, list_runs
from preflight.request import load_request
from preflight.run.link.protocol import is_listening
from preflight.warnings import NamedWarning, Warn


def guard_against_repeats(
    prepared: Prepared, review: Review, plans: list[TargetPlan]
) -> tuple[list[TargetPlan], list[NamedWarning]]:
    """Mark the plans whose approved commands have succeeded, or are running in another apply.

    The warning is for targets on which an earlier apply has stopped halfway.
    """
    applied_by: dict[str, str] = {}
    begun_by: dict[str, str] = {}
    for run, targets in _applies_of(review, prepared.project.folder):
        ends = {event.target: event for event in finished_targets(RecordReader(run.record))}
        is_live = run.finished is None and is_listening(run.folder)
        for name in targets:
            end = ends.get(name)
            has_applied = is_live if end is None else end.status == "ok"
            if has_applied:
                applied_by[name] = run.run_id  # the oldest one stays
            elif end is None or end.counts.changed:
                begun_by.setdefault(name, run.run_id)

    with_commands = {plan.host.name for plan in plans if _has_approved_command(plan, review)}
    marked = [
        replace(plan, review_applied_by=applied_by.get(plan.host.name, ""))
        if plan.host.name in with_commands
        else plan
        for plan in plans
    ]
    halfway = sorted(with_commands.intersection(begun_by).difference(applied_by))
    if not halfway:
        return marked, []
    text = (
        f"run {begun_by[halfway[0]]} has already applied a part of this review, so its commands "
        "may run again: to finish a failed run, use retry"
    )
    return marked, [NamedWarning(Warn.REVIEW_ALREADY_APPLIED, text, is_advisory=True)]


def _applies_of(review: Review, project: Path) -> Iterator[tuple[PastRun, Sequence[str]]]:
    """Yield the recorded applies of a review with their targets, newest first."""
    for run in list_runs(project):
        if run.run_id == review.run_id:
            break  # the others are older than the review
        if run.started is not None and run.started.mode == "apply":
            with suppress(ConfigError):
                applied = load_request(run.folder).review
                if applied is not None and applied.run_id == review.run_id:
                    yield run, run.started.targets


def _has_approved_command(plan: TargetPlan, review: Review) -> bool:
    return any(
        plan.modules.get(task.module) == "builtin" and BUILTINS[task.module].is_command
        for task in plan.tasks
        if not task.read_only and review.approval(plan.host.name, task.key) is not None
    )
