"""Run one task's dry run or real run, and turn the outcome into the plugin's result."""

from __future__ import annotations

import json

from preflight_ansible.bridge import Bridge
from preflight_ansible.job import Job
from preflight_ansible.report import Task
from preflight_ansible.results import Result
from preflight_sdk import ApplyResult, CheckResult, Context, Handle

_MAX_NAMED_TASKS = 3
_MAX_DATA_BYTES = 1_000_000


def predict(job: Job, ctx: Context, handle: Handle) -> CheckResult:
    """Run Ansible in check mode."""
    bridge = Bridge(job, ctx, handle)
    bridge.run()
    report, failure = bridge.report, bridge.report.failure
    if bridge.error:
        return CheckResult(False, error=bridge.error)
    if failure and not failure.follows_prediction:
        return CheckResult(False, error=bridge.describe(failure), data=_data(job, bridge))
    if not report.task.name:
        return CheckResult(False, _nothing_to_run(job), skipped=True)
    notes = [report.summary()]
    if report.unpredictable:
        notes.append(f"only an apply can run {_names(report.unpredictable)}")
    if bridge.stopped_at:
        notes.append(f"the dry run stops at {bridge.stopped_at}, which has check_mode: false")
    elif failure:
        notes.append(f"the rest waits for the earlier tasks: {str(failure).splitlines()[0]}")
    return CheckResult(
        bool(report.changes),
        "; ".join(filter(None, notes)),
        cannot_predict=bool(report.unpredictable or bridge.stopped_at or failure),
        changes=report.changes,
        data=_data(job, bridge),
        warnings=bridge.warnings,
    )


def perform(job: Job, ctx: Context, handle: Handle) -> ApplyResult:
    """Run Ansible for real."""
    bridge = Bridge(job, ctx, handle)
    bridge.run()
    report, failure = bridge.report, bridge.report.failure
    error = bridge.error or (bridge.describe(failure) if failure else "")
    if job.params.module and not error:
        _show_answer(report.last_result, handle)
    changed: bool | None = bool(report.changed_tasks)
    if error and not changed and bridge.may_have_acted:
        changed = None  # the task that failed may have done a part of its work
    message = report.summary() if report.task.name else _nothing_to_run(job)
    if report.changed_tasks and not job.params.module:
        message += f"; changed: {_names([*report.changed_tasks])}"  # a plain apply has no diff
    return ApplyResult(
        message,
        error=error,
        changed=changed,
        skipped=not (report.task.name or error),
        settles_later=True,  # a second check would start Ansible again
        data=_data(job, bridge),
        warnings=bridge.warnings,
    )


def _show_answer(result: Result, handle: Handle) -> None:
    """Show what a single module has printed, as a ``shell`` task does."""
    for name in ("stdout", "stderr"):
        if text := result.get(name):
            handle.output(str(text))


def _nothing_to_run(job: Job) -> str:
    if job.params.playbook:
        return f"the playbook has no tasks for {job.target.name}: check the `hosts` of its plays"
    return "Ansible has found no tasks to run"


def _names(tasks: list[Task]) -> str:
    names = ", ".join(task.name for task in tasks[:_MAX_NAMED_TASKS])
    others = len(tasks) - _MAX_NAMED_TASKS
    return f"{names} and {others} more" if others > 0 else names


def _data(job: Job, bridge: Bridge) -> dict[str, object]:
    """Return a single module's result, for ``register``."""
    data = dict(bridge.report.last_result) if job.params.module else {}
    for name in ("diff", "items", "exception", "root_cause"):
        data.pop(name, None)
    while len(json.dumps(data)) > _MAX_DATA_BYTES:
        largest = max(data, key=lambda name: len(json.dumps(data[name])))
        bridge.warnings.append(f"{largest} is too large to register, so it is left out")
        del data[largest]
    return data
