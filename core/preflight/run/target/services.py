"""Judge a target's watched services, as one health check with an item for each service.

There are two rules, and under both a service that has failed is unhealthy:

- Ordinarily, a service is unhealthy if it has crashed, and has not stayed up for a minute since.
- From an apply's last task on, any new crash counts, and no earlier one. Otherwise a fix could not
  roll out. A service that was crashing until then is watched until it has stayed up for a minute.

systemd forgets why a service has exited as soon as it restarts it. With ``Restart=always``, only
the journal tells a crash from a clean exit, or else the service's next exit.

While all services are well, a check is one request, which needs no root privileges.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import NamedTuple

from preflight.errors import PreflightError, TargetError
from preflight.events import CheckOutcome, Verdict
from preflight.events.masking import truncate
from preflight.events.masking.credentials import without_credentials
from preflight.interfaces.target import Become
from preflight.plan.planner import SERVICES_CHECK, TargetPlan
from preflight.plan.watched_services import WatchedService, watched_services
from preflight.run.context import TargetContext
from preflight.run.target import systemd_units
from preflight.run.target.systemd_units import Journal, UnitState
from preflight.run.task.become import render_become

STAY_UP_S = 60
_POLL_S = 2.0
_TIMEOUT_S = 300.0
_MAX_LINE_CHARS = 300


class _Finding(NamedTuple):
    """The ``fault`` of a service reads on from its name, and is empty if the service is well."""

    state: UnitState
    fault: str = ""
    journal: Journal = Journal()


class ServiceWatch:
    """Watches one target's services for the length of a run."""

    def __init__(self, plan: TargetPlan) -> None:
        self._plan = plan
        self._after_tasks: dict[str, UnitState] = {}  # by name; crashes count from these states on

    async def check(
        self,
        context: TargetContext,
        skipped: Collection[str],
        *,
        ends_tasks: bool,
        is_changed: bool,
    ) -> CheckOutcome | None:
        """Return ``None`` if the target has no watched service.

        The check that ``ends_tasks`` is the one with which later checks compare.
        """
        if context.target.info.init != "systemd":
            return None
        if not (services := watched_services(self._plan, context.scope, skipped)):
            return None
        try:
            async with asyncio.timeout(_TIMEOUT_S):
                states = await _read_states(context, services)
                findings = await self._judge_all(context, states)
                if ends_tasks and (is_changed or not any(each.fault for each in findings)):
                    self._after_tasks = {state.name: state for state in states}
                    findings = await self._await_recovery(context, findings)
        except TimeoutError:
            return _outcome("unknown", f"no result in {_TIMEOUT_S:g} s")
        except PreflightError as exc:
            return _outcome("unknown", " ".join(context.mask(exc.message).split()))
        return _describe(findings, context) if findings else None

    async def _judge_all(
        self, context: TargetContext, states: Sequence[UnitState]
    ) -> list[_Finding]:
        return [await _judge(context, each, self._after_tasks.get(each.name)) for each in states]

    async def _await_recovery(
        self, context: TargetContext, findings: list[_Finding]
    ) -> list[_Finding]:
        """Give the services that crashed before the last task a minute to show that they run."""
        doubted = {each.state.name for each in findings if each.fault}
        if not doubted or any(each.state.has_failed for each in findings):
            return findings
        services, deadline = [each.state.service for each in findings], time.monotonic() + STAY_UP_S
        while True:
            await asyncio.sleep(_POLL_S)
            findings = await self._judge_all(context, await _read_states(context, services))
            states = [each.state for each in findings if each.state.name in doubted]
            if any(each.fault for each in findings) or not any(map(_is_young, states)):
                return findings
            if time.monotonic() > deadline:  # one with a long RestartSec is still down
                return [
                    await _judge(context, each.state, None) if each.state.awaits_restart else each
                    for each in findings
                ]


async def _read_states(
    context: TargetContext, services: Sequence[WatchedService]
) -> list[UnitState]:
    """Use root only for another account's services, or on a machine without D-Bus."""
    of_users = [service for service in services if service.user]
    states = None
    if not of_users:
        with suppress(TargetError):
            states = await systemd_units.read_states(context.target, services, None)
    if states is None:
        become = _become(context, (of_users or services)[0])
        states = await systemd_units.read_states(context.target, services, become)
    return [state for state in states if state.is_meant_to_run]


def _become(context: TargetContext, service: WatchedService) -> Become | None:
    """Return the task's ``become``. A run without tasks may not have the secret that it names."""
    with suppress(PreflightError):
        return render_become(service.become, service.scope, context.target, context.hide)
    return Become()


def _is_young(state: UnitState) -> bool:
    """Return whether a service has yet to stay up for a minute, even if the clock was set back."""
    has_just_started = abs(state.now - state.started_at) < STAY_UP_S
    return state.awaits_restart or (has_just_started and not state.is_stopped)


async def _judge(context: TargetContext, state: UnitState, earlier: UnitState | None) -> _Finding:
    """Judge a service by the second rule if it has an ``earlier`` state, or else by the first."""
    if earlier is None:
        has_exited = state.exits > 0 and _is_young(state)
    else:
        has_exited = state.exits not in (0, earlier.exits)
    if not (state.has_failed or has_exited):
        return _Finding(state)

    become = _become(context, state.service)
    journal = await systemd_units.read_journal(context.target, state, become)
    if journal == Journal() and become:  # sudo may have failed, and the account may not need it
        journal = await systemd_units.read_journal(context.target, state, None)
    if state.has_failed:
        return _Finding(state, f"has failed ({state.ending})", journal)

    # A service that keeps exiting cleanly never stays up, so an old crash must not count forever.
    since = earlier.now if earlier else min(state.now - STAY_UP_S, state.last_ran_at - 1)
    has_crashed = state.restarts_only_crashes or state.is_crash(state.result)
    has_crashed |= journal.failed_at > since and state.is_crash(journal.result)
    if not (has_crashed or journal.has_restarts or state.awaits_restart):
        become = become if state.service.user else None
        result = await systemd_units.await_next_exit(context.target, state, become, STAY_UP_S)
        if result is None and earlier:  # by the first rule, it has now stayed up long enough
            problem = f"{state.name} has exited since the last task"
            raise TargetError(f"{problem}, and its journal does not say whether it crashed")
        has_crashed = state.is_crash(result or "success")
    if not has_crashed:
        return _Finding(state)
    when = "since the last task" if earlier else "and has not yet stayed up for a minute"
    return _Finding(state, f"has crashed {when}", journal)


def _describe(findings: Sequence[_Finding], context: TargetContext) -> CheckOutcome:
    items = [
        CheckOutcome(
            key=context.mask(each.state.name),
            name=context.mask(each.state.name),
            verdict="unhealthy" if each.fault else "healthy",
            message=each.fault or ("is running" if each.state.is_running else "is not running"),
        )
        for each in findings
    ]
    faulty = [item for item in items if item.verdict == "unhealthy"]
    message = "; ".join(f"{item.name} {item.message}" for item in faulty or items)
    lines = next((each.journal.lines for each in findings if each.journal.lines), ())
    masked = without_credentials(context.mask("\n".join(lines))).splitlines()
    journal = [truncate(line, _MAX_LINE_CHARS) for line in masked[-systemd_units.JOURNAL_LINES :]]
    return _outcome("unhealthy" if faulty else "healthy", message, items, journal)


def _outcome(
    verdict: Verdict, message: str, items: Sequence[CheckOutcome] = (), journal: Sequence[str] = ()
) -> CheckOutcome:
    return CheckOutcome(
        key=SERVICES_CHECK.key,
        name=SERVICES_CHECK.name,
        verdict=verdict,
        message=message,
        items=[*items],
        journal=[*journal],
    )
