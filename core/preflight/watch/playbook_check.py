"""One run of one playbook in a pass: how it is prepared, limited and read."""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable, Mapping

from msgspec.structs import replace

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import Prepared
from preflight.engine.validation import blocking_errors
from preflight.errors import ConfigError, Problem, Reason
from preflight.events import (
    Diagnostic,
    Event,
    HealthChecked,
    TargetFinished,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
)
from preflight.history.halts import closed_halt_runs
from preflight.history.target_history import TargetHistory
from preflight.plan.planner import TargetPlan
from preflight.plugins.pins import pin_problems
from preflight.project.inventory.loader import Project, host_selector
from preflight.status.playbooks import (
    always_pending,
)
from preflight.warnings import Warn
from preflight.watch.applies import Applies
from preflight.watch.observation import LOGIN
from preflight.watch.visit import Visit

_POLL_S = 0.25


def as_pass(
    prepared: Prepared,
    targets: Mapping[str, TargetHistory],
    settings: Mapping[str, float | int | bool],
    *,
    with_tasks: bool,
) -> Prepared:
    """Return a playbook's run as a check of ``targets``. Raises :class:`ConfigError`."""
    playbook = prepared.playbook_name
    # A target without earlier results has no entry, so that a new watcher reports a black screen.
    trusted = {
        name: [*history.trusted_checks[playbook].values()]
        for name, history in targets.items()
        if playbook in history.trusted_checks
    }
    plans = [
        replace(
            with_hours(plan, prepared.project),
            runs_all_checks=True,
            in_pass=True,
            trusted_checks=trusted.get(plan.host.name),
        )
        for plan in prepared.plans
        if plan.host.name in targets
    ]
    if not with_tasks:
        plans = [_without_tasks(plan) for plan in plans if plan.checks]
    request = replace(
        prepared.request,
        dry_run=True,
        health="also" if with_tasks else "only",
        targets=[host_selector(prepared.project, plan.host.name) for plan in plans],
        settings={**settings, "keep_runs": 0},  # a pass prunes no run of others
    )
    levels = dict(prepared.project.warning_levels)
    if prepared.warning_policy.is_error(Warn.NEWER_COMMIT):  # to a pass, that is no failure
        levels[Warn.NEWER_COMMIT] = "warn"
    project = replace(prepared.project, warning_levels=levels)
    prepared = replace(prepared, request=request, project=project, plans=plans)
    find_errors = blocking_errors if with_tasks else errors_of_health
    if plans and (problems := find_errors(prepared)):
        raise ConfigError(problems)
    return prepared


def with_hours(plan: TargetPlan, project: Project) -> TargetPlan:
    """Add the hours in which a dark screen is a fault, unless they may be invalid."""
    hours = project.watch.hours_of(plan.host.name, plan.host.groups)
    return plan if project.watch_problems else replace(plan, watch_hours=hours)


def _without_tasks(plan: TargetPlan) -> TargetPlan:
    used = {check.module for check in plan.health}
    modules = {name: kind for name, kind in plan.modules.items() if name in used}
    return replace(plan, tasks=[], health_of_apply=[], modules=modules)


def errors_of_health(prepared: Prepared) -> list[Problem]:
    """Validate the health checks alone. The run keeps the whole playbook, to mask its secrets."""
    checks = [task for task in prepared.playbook.tasks if task.is_health]
    used = {check.module for check in checks}
    plugins = {name: config for name, config in prepared.playbook.plugins.items() if name in used}
    playbook = replace(prepared.playbook, tasks=checks, plugins=plugins)
    return pin_problems(playbook, prepared.discovery) or blocking_errors(
        replace(prepared, playbook=playbook)
    )


class PlaybookCheck:
    """Turns the events of one playbook's check into observations, and limits each target's time."""

    def __init__(
        self,
        name: str,
        prepared: Prepared,
        engine: Engine,
        visits: Mapping[str, Visit],
        applies: Applies,
        timeout_s: float,
        on_finished: Callable[[str], None],
    ) -> None:
        self._name = name
        self._prepared = prepared
        self._plans = {plan.host.name: plan for plan in prepared.plans}
        self._control = engine.control
        self._visits = visits
        self._on_finished = on_finished
        self._applies = applies
        self._timeout_s = timeout_s
        self._deadlines: dict[str, float] = {}  # of the targets that are being checked
        self._changes: defaultdict[str, dict[str, str]] = defaultdict(dict)  # task names by key
        self._unchecked: defaultdict[str, set[str]] = defaultdict(set)  # task keys
        self._unpredictable: defaultdict[str, set[str]] = defaultdict(set)  # task keys
        self._with_finding: set[str] = set()  # which explains why they end as failed

    async def supervise(self) -> None:
        """Withdraw from the targets that take too long, or that an apply has begun to work on."""
        while True:
            await asyncio.sleep(_POLL_S)
            self._applies.update()
            for target, deadline in list(self._deadlines.items()):
                if target in self._applies.busy:
                    self._control.cancel(target, "operator")
                elif time.monotonic() > deadline:
                    self._control.cancel(target, "timeout")

    def on_event(self, event: Event) -> None:
        target = event.target
        if target not in self._plans:
            return
        visit = self._visits[target]
        observation = visit.observation
        match event:
            case TargetStarted():
                self._deadlines[target] = time.monotonic() + self._timeout_s
            case TargetReady():
                observation.passed(LOGIN)
                if not self._plans[target].checks:
                    observation.needs_no_verdict(self._name)
                    visit.is_checking_tasks = True
            case Diagnostic(code=Warn.NEWER_COMMIT):
                observation.has_newer_commit = True
            case TargetUnreachableEvent():
                kind = "no_login" if event.login_failed else "offline"
                observation.found(LOGIN, kind, event.reason, no_network=event.no_network)
            case TaskFinished():
                observation.add_task(self._name, event)
                if event.status == "changed":
                    self._changes[target][event.task] = event.name
                    if event.cannot_predict:
                        self._unpredictable[target].add(event.task)
                elif event.status == "failed":
                    self._with_finding.add(target)
                elif event.status == "ignored" or event.reason == Reason.UNKNOWN_VALUE:
                    self._unchecked[target].add(event.task)
            case HealthChecked() if not observation.is_unreachable:
                observation.add_health(self._name, self._plans[target].checks, event)
                visit.is_checking_tasks = bool(self._plans[target].tasks)
                if event.verdict in ("unhealthy", "unknown"):
                    self._with_finding.add(target)
            case TargetFinished():
                self._deadlines.pop(target, None)
                visit.is_checking_tasks = False
                self._finish(visit, event)
                self._on_finished(target)
            case _:
                pass

    def _finish(self, visit: Visit, event: TargetFinished) -> None:
        name, target, observation = self._name, event.target, visit.observation
        cancel = self._control.request_for(target)
        if cancel is not None and cancel.by == "timeout":
            visit.give_up(name, f"{name}: the check took more than {self._timeout_s:g} s")
        elif cancel is not None:
            visit.skipped = "cancelled"
        elif observation.is_unreachable:
            return
        elif event.status == "ok" or (event.status == "failed" and target in self._with_finding):
            if self._prepared.request.health != "only":
                observation.passed(name)
        else:
            visit.give_up(name, f"{name}: {event.message or event.status}")

        observation.closed_halts.update(closed_halt_runs(event))
        for halt in event.halts:
            if halt.is_open and halt.broke == target:
                observation.add_own_halt(name, halt)

        # What an apply is about to change has not drifted, nor has what a newer commit changed.
        changes = self._changes.pop(target, None)
        unchecked = self._unchecked.pop(target, ())
        unpredictable = self._unpredictable.pop(target, ())
        if changes and not observation.has_newer_commit:
            plan = self._plans[target]
            expected = always_pending(self._prepared, plan, changes, unchecked, unpredictable)
            failure = visit.failed_applies.get(name, "")
            observation.add_drift(name, changes, expected, event.halts, failure)
            if self._applies.is_due(target):
                observation.hide_drift(name)
