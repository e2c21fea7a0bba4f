"""Run one task's dry run or real run, and turn the outcome into the plugin's result."""

from __future__ import annotations

import json
import os
import tempfile
from pathlib import Path

from preflight_ansible.bridge import Bridge
from preflight_ansible.job import Job
from preflight_ansible.params import split_tags
from preflight_ansible.report import Report, Task
from preflight_ansible.results import Result, cause_of
from preflight_sdk import ApplyResult, CheckResult, Context, Handle

_MAX_NAMED_TASKS = 3
_MAX_DATA_BYTES = 1_000_000
_FROM_ANSIBLE = {"changed", "failed", "warnings"}  # which it adds to the result of an action
_UNSEEN = "so approving or applying it runs the remaining tasks unseen"


def predict(job: Job, ctx: Context, handle: Handle) -> CheckResult:
    """Run Ansible in check mode."""
    bridge = Bridge(job, ctx, handle)
    bridge.run()
    report, failure = bridge.report, bridge.report.failure
    if bridge.error:
        return CheckResult(False, error=bridge.error)
    if failure and not failure.follows_prediction:
        return CheckResult(False, error=bridge.describe(failure), data=_data(job, bridge))
    if nothing := _nothing_to_run(job, report):
        return CheckResult(False, nothing, skipped=True)
    notes = [report.summary()]
    if report.unpredictable:
        notes.append(f"only an apply can run {_names(report.unpredictable)}")
    if stopped_at := bridge.stopped_at or (failure and failure.task):
        why = "it has check_mode: false"
        if failure and not bridge.stopped_at:
            why = f"without the earlier tasks, it fails: {cause_of(failure.result).splitlines()[0]}"
        notes.insert(0, f"the dry run stops at {stopped_at}, {_UNSEEN} ({why})")
    return CheckResult(
        bool(report.changes),
        "; ".join(filter(None, notes)),
        cannot_predict=bool(report.unpredictable),
        stopped_early=bool(stopped_at),
        changes=report.changes,
        data=_data(job, bridge),
        warnings=bridge.warnings,
        files_read=_lasting(bridge.files_read),
    )


def perform(job: Job, ctx: Context, handle: Handle) -> ApplyResult:
    """Run Ansible for real."""
    bridge = Bridge(job, ctx, handle)
    bridge.run()
    report, failure = bridge.report, bridge.report.failure
    error = bridge.error or (bridge.describe(failure) if failure else "")
    if error and report.due_handlers:
        handlers = ", ".join(dict.fromkeys(report.due_handlers.values()))
        error += (
            f"\nThese notified handlers did not run: {handlers}. A later apply will not notify "
            "them again, so run them yourself once the failure is fixed"
        )
    if job.params.module and not error:
        _show_answer(report.last_result, handle)
    changed: bool | None = bool(report.changed_tasks)
    if error and not changed and bridge.may_have_acted:
        changed = None  # the task that failed may have done a part of its work
    nothing = _nothing_to_run(job, report)
    message = nothing or report.summary()
    if report.changed_tasks and not job.params.module:
        message += f"; changed: {_names([*report.changed_tasks])}"  # a plain apply has no diff
    return ApplyResult(
        message,
        error=error,
        changed=changed,
        skipped=bool(nothing and not error),
        settles_later=True,  # a second check would start Ansible again
        data=_data(job, bridge),
        warnings=bridge.warnings,
        files_read=_lasting(bridge.files_read),
    )


def _lasting(files_read: dict[str, float]) -> dict[str, float]:
    """Leave out temporary files, and the folders that would bring unrelated files with them."""
    project, temporary = Path.cwd(), tempfile.gettempdir()

    def counts(path: Path) -> bool:
        if project in path.parents:
            return path.exists()
        is_temporary = path.is_relative_to(temporary) and not project.is_relative_to(temporary)
        return os.path.isfile(path) and not is_temporary and path.parts[1] not in ("proc", "sys")

    return {path: at for path, at in files_read.items() if counts(Path(path))}


def _show_answer(result: Result, handle: Handle) -> None:
    """Show what a single module has printed, as a ``shell`` task does."""
    for name in ("stdout", "stderr"):
        if text := result.get(name):
            handle.output(str(text))


def _nothing_to_run(job: Job, report: Report) -> str:
    """Return why Ansible has run no task, or an empty string if it has."""
    tags = split_tags(job.params.tags)
    if tags and report.actions <= {"gather_facts"}:
        return f"no Ansible task for {job.target.name} has the tag {' or '.join(tags)}"
    if report.actions:
        return ""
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
    if bridge.action_result is not None and "censored" not in data:
        data = {name: data[name] for name in data.keys() & _FROM_ANSIBLE} | bridge.action_result
    for name in ("diff", "items", "exception", "root_cause"):
        data.pop(name, None)
    while len(json.dumps(data)) > _MAX_DATA_BYTES:
        largest = max(data, key=lambda name: len(json.dumps(data[name])))
        bridge.warnings.append(f"{largest} is too large to register, so it is left out")
        del data[largest]
    return data
