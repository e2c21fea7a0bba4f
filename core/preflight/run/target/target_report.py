"""The events about a target as a whole: its start, its health and how it ended."""

from __future__ import annotations

import time
from collections.abc import Iterator

from preflight.advice import Advice
from preflight.control import CancelRequest
from preflight.errors import (
    NoNetworkError,
    PreflightError,
    ProxyCommandError,
    Reason,
    TargetOfflineError,
)
from preflight.events import (
    Diagnostic,
    HaltNotice,
    HealthChecked,
    HealthPhase,
    NotedHalts,
    PlannedAction,
    PlannedTask,
    PlanRefused,
    TargetFinished,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    Violation,
)
from preflight.events.types import UNREACHABLE
from preflight.events.warning_gate import WarningError, warning_event, was_left_alone
from preflight.interfaces.target import Target
from preflight.notes.changes import ChangeTracker, SendLine, last_change
from preflight.notes.storage import JournalEntry
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Action, TaskSpec, actions_of
from preflight.project.playbook.scopes import Scopes
from preflight.run.context import RunContext
from preflight.run.target.outcomes import Outcomes
from preflight.templating.scope import Scope, has_template
from preflight.templating.template import render
from preflight.warnings import NamedWarning, Warn


class TargetReport:
    """Each method that ends the target returns its status."""

    def __init__(self, plan: TargetPlan, context: RunContext) -> None:
        self._plan = plan
        self._context = context
        self._shown_warnings: set[NamedWarning] = set()
        self._name = plan.host.name
        self.start = time.monotonic()
        self.outcomes = Outcomes(plan, dry_run=context.dry_run)
        self.health: dict[HealthPhase, HealthChecked] = {}
        self.health_digest = ""
        self.change_tracker = ChangeTracker(context.change_settings, self._tell_once, self._entry)
        self.objection: NamedWarning | None = None
        """A warning that is an error, and stops the target at its first change."""
        self._objection_to_apply: NamedWarning | None = None  # in a check, which it does not stop
        self.noted_halts: NotedHalts | None = None
        self.halts: list[HaltNotice] = []
        self.has_unreviewed_change = False
        """Whether the target was refused, or failed, only because it differs from the review."""
        self.overlap = ""
        """Why the target fails, if another apply has not waited for its lock."""
        self.is_overlapped = False
        """Whether the target failed because another apply changed it meanwhile."""
        self.ending = ""
        """What ``run_finished`` may count it as, beside its status, such as ``unhealthy``."""
        self.has_edits = False
        """Whether the target has stored this run as one with uncommitted edits."""
        self._undoubted: HealthChecked | None = None  # in a pass, the health as it was found
        self._was_connected = False
        self._may_be_off = False

    @property
    def never_answered(self) -> bool:
        """Whether ``--allow-offline`` excuses the target."""
        return self.ending == "offline" and self._may_be_off

    def _entry(self) -> JournalEntry | None:
        if (entry := self._context.journal_entry) is None:
            return None
        from preflight.run.target.journal_texts import opening_entry  # a check does not need it

        return opening_entry(entry, self._plan.tasks, self._context.mask)

    async def close_journal(self, target: Target, send: SendLine | None) -> None:
        """Tell the target which tasks have changed it, if any."""
        if entry := self._context.journal_entry:
            from preflight.run.target.journal_texts import changed_tasks

            tasks = changed_tasks(entry, self._plan.tasks, self.outcomes, self._context.mask)
            await self.change_tracker.close(target, tasks, send)

    def record_login(self) -> None:
        self._was_connected = True

    def record_unreachable(self, event: TargetUnreachableEvent) -> None:
        """Keep what the exit code depends on. The event may come from a worker."""
        self._may_be_off = not (event.was_connected or event.proxy_not_run)

    def started(self) -> None:
        plan, context = self._plan, self._context
        context.emit(
            TargetStarted(
                target=self._name,
                transport=plan.host.transport,
                address=plan.host.address,
                groups=plan.host.groups,
                tasks=[
                    PlannedTask(
                        key=task.key,
                        name=display_name(task, plan),
                        module=task.module,
                        barrier=task.barrier,
                        background=task.in_background,
                        on_change=task.on_change,
                    )
                    for task in plan.tasks
                ],
                actions=[
                    PlannedAction(key=action.key, name=display_name(action, plan), uses=action.ref)
                    for action in actions_of(plan.tasks)
                ],
                health=[
                    PlannedTask(key=task.key, name=display_name(task, plan), module=task.module)
                    for task in plan.checks
                ],
            )
        )

    def ready(self, target: Target, overtaking_run: str = "", soak_left_s: float = 0) -> None:
        """Report a login, and what it has found that the operator must know first.

        ``overtaking_run`` is another checkout's run that has come after the run that is retried.
        """
        account = target.account
        self._context.emit(
            TargetReady(
                target=self._name,
                info=target.info,
                mac=account.mac,
                last_change=last_change(account),
                newer_commit=self.change_tracker.newer_commit(account),
                soak_left_ms=round(soak_left_s * 1000),
            )
        )
        self.objection = None
        for warning in self._reasons_not_to_change(target, overtaking_run):
            if not self._context.run.warning_gate.policy.is_error(warning.name):
                self.warn_once(warning)
            elif warning.is_advisory:
                self._objection_to_apply = warning
            else:
                self.objection = self.objection or warning
        self.emit_notices(target)

    def _reasons_not_to_change(self, target: Target, overtaking_run: str) -> Iterator[NamedWarning]:
        account = target.account
        if warning := self.change_tracker.other_machine:
            yield warning
        if warning := self.change_tracker.compare(account):
            yield warning
        if overtaking_run and not self.change_tracker.has_work_of(account, overtaking_run):
            yield Warn.CHECKOUT_OUTDATED.saying(
                f"run {overtaking_run} of another checkout has changed this target since the run "
                "that you retry, and a retry could undo that: update this checkout, then use apply"
            )
        if run := self._plan.review_applied_by:
            yield Warn.REVIEW_ALREADY_APPLIED.saying(
                f"run {run} has already applied this review here, so its commands would run "
                f"twice: to repeat them, {Advice.REVIEW_AGAIN}"
            )

    def warn_of_refusal(self) -> None:
        """In a check that has found a change, tell the operator if an apply would be refused."""
        if warning := self._objection_to_apply:
            text = f"an apply would be refused, because {warning.text}"
            self.warn(type(warning)(warning.name, text, is_advisory=True))

    def objected(self) -> str:
        """Report the objection, because the target needs a change."""
        assert self.objection is not None
        self.warn(self.objection)
        error = self._context.run.warning_gate.target_error(self._name)
        return self.failed(error) if error else self.completed()

    def completed(self) -> str:
        """Report the end of the tasks. A target with health checks is ok only if they passed."""
        self._end_doubt()
        if self.overlap:
            return self.finished("failed", reason=Reason.OVERLAPPED, message=self.overlap)
        status, health = self.outcomes.status, self.health.get("after")
        is_unhealthy_or_unknown = health is not None and health.verdict in ("unhealthy", "unknown")
        if self.outcomes.fails_only_for_review and not is_unhealthy_or_unknown:
            return self.finished(status, reason=Reason.NOT_AS_REVIEWED)
        if status == "ok" and (error := self._context.run.warning_gate.remaining_error(self._name)):
            return self.failed(error)
        if status == "ok" and self.outcomes.is_halted and not is_unhealthy_or_unknown:
            if not self.outcomes.touched:
                return self.not_started(None)
            # A task with `always`, or one in the background, has made a change after all.
            message = "the rollout halted, and this machine has got only some of its changes"
            return self.finished("failed", message=message)
        if status != "ok" or not self._plan.checks:
            return self.finished(status)
        if health is None:
            message = "cancelled before its health was known"
            return self.finished("cancelled", reason=Reason.CANCELLED, message=message)
        if health.verdict == "unhealthy":
            message = f"unhealthy: {health.reason}"
            return self.finished("failed", reason=Reason.UNHEALTHY, message=message)
        if health.verdict == "unknown":
            message = f"health unknown: {health.reason}"
            return self.finished("failed", reason=Reason.HEALTH_UNKNOWN, message=message)
        return self.finished("ok")

    def failed(self, error: WarningError) -> str:
        """Report a warning that is an error, and belongs to no task."""
        return self.finished(
            "failed", reason=error.reason, message=error.message, warning=error.name
        )

    def health_unknown(
        self, phase: HealthPhase, reason: str, *, is_unreachable: bool = False
    ) -> HealthChecked | None:
        """Report that the health checks, if there are any, could not run."""
        if not self._plan.checks:
            return None
        reason = " ".join(self._context.mask(reason).split())
        return self.report_health(
            HealthChecked(
                target=self._name,
                phase=phase,
                verdict="unknown",
                reason=UNREACHABLE + reason if is_unreachable else reason,
                cause=reason if is_unreachable else "",
                is_unreachable=is_unreachable,
            )
        )

    def report_health(self, health: HealthChecked) -> HealthChecked:
        if self._plan.trusted_checks is not None:
            from preflight.run.target.doubted_health import trusting_only  # only for watch

            self._undoubted = health
            health = trusting_only(health, self._plan.trusted_checks)
        self.health[health.phase] = health
        self._context.emit(health)
        return health

    def _end_doubt(self) -> None:
        """Report the faults that a pass has doubted, if its tasks show that no change is missing.

        A pass of the health checks alone has no ``health_of_apply``, and cannot show that.
        """
        found, counts = self._undoubted, self.outcomes.counts
        if found is None or found == self.health[found.phase]:
            return
        if self._plan.health_of_apply and not (counts.changed or counts.failed):
            self.health[found.phase] = found
            self._context.emit(found)

    def emit_notices(self, target: Target) -> None:
        """Emit the target's connection notices: warnings once for it, the others once per run."""
        for notice in (*target.notices, *target.account.notices):
            if isinstance(notice, NamedWarning):
                self.warn_once(notice)
            else:
                self._tell_once(notice)

    def warn_once(self, warning: NamedWarning) -> None:
        if warning not in self._shown_warnings:  # a rollout logs in twice
            self._shown_warnings.add(warning)
            self.warn(warning)

    def _tell_once(self, text: str) -> None:
        if text not in self._context.shown_notices:
            self._context.shown_notices.add(text)
            self._context.emit(Diagnostic(target=self._name, level="info", summary=text))

    def not_started(self, request: CancelRequest | None) -> str:
        """Report a target that was cancelled before it started, or else left out by a halt."""
        reason, message = Reason.HALTED, "the rollout halted"
        if request is not None:
            subject = "this target" if request.path else "the run"
            reason, message = "", f"{subject} was cancelled ({request.by})"
            self._cancel_tasks(request)
        self._context.emit(
            TargetFinished(
                target=self._name,
                status="not_started",
                counts=self.outcomes.counts,
                reason=reason,
                message=message,
                halts=self.halts,
            )
        )
        return "not_started"

    def warn(self, warning: NamedWarning) -> None:
        self._context.emit(warning_event(warning, self._name))

    def cancelled_early(self, request: CancelRequest) -> str:
        if request.by == "halt":
            return self.not_started(self._context.control.request_for(""))
        message = f"cancelled by {request.by} before its first task"
        self._cancel_tasks(request)
        return self.finished("cancelled", reason=Reason.CANCELLED, message=message)

    def refused(self, violations: list[Violation]) -> str:
        if violations[0].reason == Reason.TARGET_UNREACHABLE:
            return self.unreachable(TargetOfflineError(violations[0].message))
        self._context.emit(PlanRefused(target=self._name, violations=violations))
        if violations[0].reason == Reason.NOT_AS_REVIEWED:
            message = "it differs from the review, so nothing was changed"
            return self.finished("refused", reason=Reason.NOT_AS_REVIEWED, message=message)
        if self._plan.tasks:  # else the violation names a task of the retried run
            for violation in violations:
                self.outcomes.record(violation.task, "failed")
        tasks = "1 task" if len(violations) == 1 else f"{len(violations)} tasks"
        message = f"{tasks} can't run here; nothing was changed"
        if violations[0].reason == Reason.NOT_RESUMABLE:
            message = "cannot continue from the retried run, and nothing was changed: use apply"
        return self.finished("refused", reason=violations[0].reason, message=message)

    def unreachable(self, exc: PreflightError) -> str:
        login_failed = not isinstance(exc, TargetOfflineError)
        event = TargetUnreachableEvent(
            target=self._name,
            reason=exc.message,
            login_failed=login_failed,
            no_network=isinstance(exc, NoNetworkError),
            was_connected=self._was_connected,
            proxy_not_run=isinstance(exc, ProxyCommandError),
        )
        self.record_unreachable(event)
        self._context.emit(event)
        self.health_unknown("after", exc.message, is_unreachable=True)
        for task in self._plan.tasks[:1]:
            self.outcomes.record(task.key, "unreachable")
        cause = "no_login" if login_failed else "offline"
        return self.finished(
            "unreachable", reason=exc.reason, message=exc.message, no_contact=cause
        )

    def _cancel_tasks(self, request: CancelRequest) -> None:
        """Count all tasks as cancelled if the request names this target, not the whole run."""
        if request.path:
            for task in self._plan.tasks:
                self.outcomes.record(task.key, "cancelled")

    def finished(
        self,
        status: str,
        *,
        reason: str = "",
        message: str = "",
        warning: str = "",
        no_contact: str = "",
    ) -> str:
        checks = self._plan.health_of_apply if self.health_digest else []
        event = TargetFinished(
            target=self._name,
            status=status,
            counts=self.outcomes.counts,
            reason=reason,
            message=message,
            elapsed_ms=round((time.monotonic() - self.start) * 1000, 1),
            health_of_apply=[display_name(check, self._plan) for check in checks],
            health_digest=self.health_digest,
            last_change=self.change_tracker.written,
            noted_halts=self.noted_halts,
            halts=self.halts,
            warning=warning,
            no_contact=no_contact,
        )
        self.record_end(event)
        self._context.emit(event)
        return status

    def record_end(self, event: TargetFinished) -> None:
        self.has_unreviewed_change = event.reason == Reason.NOT_AS_REVIEWED
        self.is_overlapped = event.reason == Reason.OVERLAPPED
        self.has_edits = bool(event.last_change and event.last_change.has_edits)
        own = "unhealthy" if event.reason == Reason.UNHEALTHY else event.no_contact
        self.ending = "left_alone" if was_left_alone(event) else own


def display_name(task: TaskSpec | Action, plan: TargetPlan) -> str:
    """Render a task's name if that is possible without the target."""
    if not has_template(task.name):
        return task.name
    try:
        scope = Scope(vars=plan.vars, target=plan.names())
        return str(render(task.name, Scopes(scope).of(task)))
    except PreflightError:
        return task.name
