"""Evaluate a target's health checks, and combine their outcomes into a verdict.

``target_run.py`` calls :func:`evaluate_health` in three *phases*: ``before`` a rollout changes the
target, ``after`` the tasks, and during the ``soak``. A health check is an ordinary task, but it
emits no task events. Its outcome is one of these:

- ``healthy``: the check succeeded.
- ``unhealthy``: the check found a fault on the target. This file calls that a *finding*.
- ``unknown``: the check itself could not run, which says nothing about the target.

The worst outcome is the target's verdict. Two kinds of failure do not count: one that the check
ignores with ``ignore_errors``, and one that is *closed*, which means that the display is off
because of its ``screen_hours``.
"""

from __future__ import annotations

import asyncio
import hashlib
import time
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import cast

from msgspec.structs import replace

from preflight.errors import NotStartedError, PreflightError, Reason
from preflight.events import (
    CheckOutcome,
    Diagnostic,
    Event,
    HealthChecked,
    HealthPhase,
    HealthStarted,
    ItemFinished,
    TargetOpCancelled,
    TaskFinished,
    Verdict,
)
from preflight.events.masking import truncate
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.project.watch import Hours
from preflight.run.context import TargetContext, discard_lines
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.state.digests import canonical_json
from preflight.run.sudo.asker import postpone_timeout
from preflight.run.task.become import render_become
from preflight.run.task.results import absent_results
from preflight.run.task.task_run import TaskRun
from preflight.templating.results import STATUS_FIELDS, Result

DEFAULT_TIMEOUT_S = 300.0
"""The limit for a check that has none, so that one hung target cannot stall a fleet."""
_MAX_MESSAGE_CHARS = 500
# Before a change there is no restart to wait for, but one slip must not put a target last.
_MAX_RETRIES_BEFORE = 1
# Around opening and closing, two clocks that are two minutes apart must raise no alert.
_CLOCK_MARGIN_S = 180
_DARK_ADVICE = "correct its clock, time zone or screen_hours, or give it its own watch.hours"
# Any other failure is about the check itself, and says nothing about the target.
_FINDINGS = (Reason.UNHEALTHY, Reason.ASSERTION_FAILED, Reason.TIMEOUT)


async def evaluate_health(
    plan: TargetPlan,
    context: TargetContext,
    phase: HealthPhase,
    before: HealthChecked | None,
    check_services: Callable[[], Awaitable[CheckOutcome | None]],
) -> HealthChecked | None:
    """Run the checks in order up to the first unhealthy one; return ``None`` after a cancel.

    The watched services come first, because their crashes count from the last task on.
    A rollout compares each check with its outcome ``before`` the change, so it runs them all on a
    target that had a fault then. Emits ``health_started``, and leaves it to the caller to emit
    the result.
    """
    start, name = time.monotonic(), plan.host.name
    context.emit(HealthStarted(target=name, phase=phase))
    checks = [spec for spec in plan.health if spec.key not in plan.skipped_by_tag]
    digests = await _digests(checks, context)
    if phase == "before":
        checks = [replace(spec, retries=min(spec.retries, _MAX_RETRIES_BEFORE)) for spec in checks]
    pictures = deque([b""], maxlen=1)  # the latest screenshot that a check has taken
    context = replace(
        context,
        run=replace(context.run, on_picture=pictures.append if plan.in_waves else None),
        emit_lines=discard_lines,
        results=absent_results(checks, {}),
        dry_run=False,  # in a dry run, nothing waits or is retried
        review=None,
        state=None,
        digests=None,
        bases=None,
    )
    outcomes: list[CheckOutcome] = []
    undecided: set[str] = set()  # checks without a usable result; their dependents are left out
    had_fault = before is not None and before.verdict in ("unhealthy", "unknown")
    runs_all = plan.runs_all_checks or phase == "before" or had_fault
    if services := await check_services():
        outcomes.append(services)
        if services.verdict == "unhealthy" and not runs_all:
            checks = []
    if context.control.request_for(name) is not None:
        return None
    for spec in checks:
        if not undecided.isdisjoint(spec.depends_on):
            undecided.add(spec.key)
            continue
        outcome = await _run_check(spec, context, phase)
        if context.control.request_for(name) is not None:
            return None
        if outcome is not None:
            outcome = judge_darkness(outcome, plan.watch_hours, time.time())
            outcomes.append(replace(outcome, digest=digests.get(spec.key, "")))
            if outcome.verdict == "unhealthy" and not outcome.ignored and not runs_all:
                break
            has_result = spec.key in context.results and not outcome.is_closed
            if outcome.verdict != "healthy" and not has_result:
                undecided.add(spec.key)
    verdict, decisive = _combine(outcomes)
    return HealthChecked(
        target=name,
        phase=phase,
        verdict=verdict,
        reason=f"{decisive.name}: {decisive.message}" if decisive else "",
        cause=decisive.message if decisive and verdict == "unhealthy" else "",
        checks=outcomes,
        picture=b"" if (phase, verdict) == ("soak", "healthy") else pictures[0],
        partial=plan.leaves_out_services
        or any(spec.key in plan.left_out_by_flags for spec in plan.health),
        elapsed_ms=round((time.monotonic() - start) * 1000, 1),
    )


async def can_become(plan: TargetPlan, context: TargetContext) -> bool:
    """Return whether this login can be seen to become each account that the checks use."""
    target, scopes = context.target, Scopes(context.scope)
    # Sharing the tracking files has already used sudo.
    proven = None if target.account.has_unshared else target.account.sharing
    with suppress(PreflightError, TimeoutError):
        checks = (spec for spec in plan.health if spec.key not in plan.skipped_by_tag)
        accounts = {render_become(s.become, scopes.of(s), target, context.hide) for s in checks}
        async with asyncio.timeout(DEFAULT_TIMEOUT_S):
            for become in accounts - {None, proven}:
                if target.info.runtime_kind != "posix-shell":
                    return False
                if (await target.exec(":", become=become, short=True)).exit_code != 0:
                    return False
        return True
    return False


async def _digests(checks: Sequence[TaskSpec], context: TargetContext) -> dict[str, str]:
    """Identify each check by its definition and the values that it reads. A bundle has no key."""
    if context.bases is None:
        return {}
    digests: dict[str, str] = {}
    scopes = Scopes(context.scope)
    for spec in checks:
        with suppress(PreflightError):  # the check reports it
            module = context.module_inputs(spec.module)
            inputs = TaskInputs(spec, scopes.of(spec), module, context.playbook)
            basis = await context.bases.of(inputs, context.host, {})
            digests[spec.key] = basis.task + basis.variables
    return digests


def judge_darkness(outcome: CheckOutcome, hours: Sequence[Hours], now: float) -> CheckOutcome:
    """Turn a check that has found the kiosk closed into a fault, if ``hours`` say it is open."""
    moments = (now + offset for offset in range(-_CLOCK_MARGIN_S, _CLOCK_MARGIN_S + 1, 60))
    if outcome.is_closed and all(any(each.is_open(at) for each in hours) for at in moments):
        message = f"{outcome.message}, but watch.hours say that it is open: {_DARK_ADVICE}"
        return replace(outcome, verdict="unhealthy", message=message, is_closed=False)
    return outcome


def _combine(outcomes: Sequence[CheckOutcome]) -> tuple[Verdict | None, CheckOutcome | None]:
    """Return the verdict, and the check that keeps it from being healthy."""
    for verdict in ("unhealthy", "unknown"):
        for outcome in outcomes:
            if outcome.verdict == verdict and not (outcome.ignored or outcome.is_closed):
                return verdict, outcome
    if any(outcome.verdict == "healthy" for outcome in outcomes):
        return "healthy", None
    return None, None


async def _run_check(
    spec: TaskSpec, context: TargetContext, phase: HealthPhase
) -> CheckOutcome | None:
    """Run one check without task events. Return ``None`` if it does not apply here.

    The check runs as an ordinary task. Its ``status`` says how that task ended, and decides whether
    the result is registered or ignored. Its ``verdict`` says what that means for the target. For
    example, a command that exits with 1 and a template error both have the status ``failed``, but
    the first is ``unhealthy`` and the second is ``unknown``.
    """
    # The task's one final event, unless its time runs out first.
    finished: list[TaskFinished] = []
    finished_items: dict[int, ItemFinished] = {}

    # Collect the results instead of reporting them as those of a task.
    def emit(event: Event) -> None:
        if isinstance(event, TaskFinished):
            finished.append(event)
        elif isinstance(event, ItemFinished):
            finished_items[event.index] = event
        elif isinstance(event, Diagnostic | TargetOpCancelled):
            context.emit(replace(event, task=""))

    # Run the check within its time limit. A module that only waits gets no default limit.
    inputs = context.module_inputs(spec.module)
    limit_s = spec.timeout or (None if inputs.only_waits else DEFAULT_TIMEOUT_S)
    if limit_s is not None:
        context = replace(
            context,
            check_deadline=asyncio.get_running_loop().time() + limit_s,
            check_has_own_timeout=spec.timeout is not None,
        )
    # A task's own timeout cancels its path for good, and a check may be evaluated again.
    task_run = TaskRun(replace(context, emit=emit), replace(spec, timeout=None), 0)
    try:
        async with asyncio.timeout(limit_s) as limit:
            with context.sudo.postponing(context.host.name, partial(postpone_timeout, limit)):
                status = await task_run.run()
    except TimeoutError:
        # A timeout is a fault of the target only if the user set it on a command or a wait.
        is_finding = spec.timeout is not None and (inputs.is_command or inputs.only_waits)
        status = "ignored" if spec.tolerates_failure else "failed"
        verdict = "unhealthy" if is_finding else "unknown"
        message = f"no result in {limit_s:g} s"
    else:
        (event,) = finished
        verdict = _verdict_of(event, inputs.is_command)
        message = event.error or event.message

    # Register the result for later checks, in which a check never counts as changed.
    if spec.register and status not in ("failed", "cancelled"):
        context.results[spec.key] = task_run.result("ok" if status == "changed" else status)
    if status == "skipped" or (status == "ok" and task_run.is_empty_loop):
        return None

    # Describe the outcome.
    outcome = CheckOutcome(
        key=spec.key,
        name=task_run.report.name,
        verdict=verdict,
        message=_one_line(context.mask(message)),
        ignored=status == "ignored",
        exit_code=_exit_code(finished[0]) if finished else None,
        is_display_down=any(map(_is_display_down, finished)),
    )
    # Before the change, the command of a new check may not be installed yet.
    lacks_command = isinstance(task_run.failure, NotStartedError)
    if phase == "before" and lacks_command:
        return replace(outcome, message="its command is not on the target yet", is_premature=True)
    outcome = replace(outcome, lacks_command=lacks_command)

    # The check is closed if every failure, of its items or of itself, is due to screen_hours.
    final_events = finished_items.values() or finished
    failures = [each for each in final_events if each.error]
    if failures and all(each.error_parts and each.error_parts.is_dark for each in failures):
        return replace(outcome, is_closed=True)
    if spec.for_each is None:
        return outcome

    # Add the outcomes of the loop items. An unhealthy item outweighs an unknown verdict.
    entries = cast("list[Result]", task_run.result("ok").get("results", []))
    items = [*_item_outcomes(outcome, entries, finished_items, context.mask, inputs.is_command)]
    unhealthy_items = [item for item in items if item.verdict == "unhealthy"]
    if verdict == "unknown" and unhealthy_items:
        outcome = replace(outcome, verdict="unhealthy", message=_describe_item(unhealthy_items[0]))
    return replace(outcome, items=items)


def _describe_item(item: CheckOutcome) -> str:
    return f"item {item.name}: {item.message}"


def _one_line(message: str) -> str:
    return truncate(" ".join(message.split()), _MAX_MESSAGE_CHARS)


def _verdict_of(event: TaskFinished | ItemFinished, is_command: bool) -> Verdict:
    if event.status in ("ok", "changed"):
        return "healthy"
    is_finding = event.reason in _FINDINGS or (is_command and event.reason == Reason.MODULE_ERROR)
    return "unhealthy" if is_finding else "unknown"


def _exit_code(event: TaskFinished | ItemFinished) -> int | None:
    return event.error_parts.exit_code if event.error_parts else None


def _is_display_down(event: TaskFinished | ItemFinished) -> bool:
    return event.error_parts is not None and event.error_parts.is_display_down


def _item_outcomes(
    check: CheckOutcome,
    entries: Sequence[Result],
    finished: Mapping[int, ItemFinished],
    mask: Callable[[str], str],
    is_command: bool,
) -> Iterator[CheckOutcome]:
    """Yield the items that apply, under keys that do not depend on their place in the list."""
    seen: Counter[str] = Counter()
    for index, entry in enumerate(entries):
        identity = _identity(entry["item"], mask)
        seen[identity] += 1
        # Equal items are told apart by how often their value has occurred so far.
        key = hashlib.sha256(canonical_json([identity, seen[identity]])).hexdigest()[:12]
        if (event := finished.get(index)) is None:  # the time ran out
            yield replace(check, key=key, name=str(index))
        elif event.status != "skipped":
            yield CheckOutcome(
                key=key,
                name=mask(event.label) or str(index),
                verdict=_verdict_of(event, is_command),
                message=_one_line(mask(event.error)),
                exit_code=_exit_code(event),
                is_display_down=_is_display_down(event),
            )


def _identity(value: object, mask: Callable[[str], str]) -> str:
    """Return a value as text without secrets. An earlier loop's result stands for its item."""
    if isinstance(value, dict):
        fields = cast("dict[object, object]", value)
        if fields.keys() >= {"item", *STATUS_FIELDS}:
            return _identity(fields["item"], mask)
        return str(sorted((mask(str(key)), _identity(item, mask)) for key, item in fields.items()))
    if isinstance(value, list):
        return str([_identity(item, mask) for item in cast("list[object]", value)])
    return "" if isinstance(value, bytes) else mask(str(value))
