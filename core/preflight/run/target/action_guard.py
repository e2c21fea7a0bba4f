"""Warn about a machine's built-in actions once its facts are known, before its first change."""

from __future__ import annotations

from collections.abc import Iterator

from preflight.plan.action_calls import calls_of
from preflight.plan.action_mistakes import mistakes_in, warning_of
from preflight.plan.planner import TargetPlan
from preflight.run.context import TargetContext
from preflight.warnings import NamedWarning


def action_objections(plan: TargetPlan, context: TargetContext) -> Iterator[NamedWarning]:
    """Yield the warnings that are errors, and those that the start of the run could not know."""
    for action, mistake in mistakes_in(calls_of(plan, context.scope)):
        warning = warning_of(action, mistake, plan.host.name)
        is_error = mistake.is_certain and context.run.warning_gate.policy.is_error(warning.name)
        is_news = all(
            known is not action or each.inputs != mistake.inputs
            for known, each in mistakes_in(calls_of(plan))
        )
        if (is_error or is_news) and not warning.is_waived:
            yield warning
