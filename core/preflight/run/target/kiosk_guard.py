"""Warn about a machine's kiosk once its facts are known, and before its first change."""

from __future__ import annotations

from collections.abc import Iterator

from preflight.plan.action_calls import calls_of
from preflight.plan.kiosk_mistakes import kiosk_mistakes
from preflight.plan.planner import TargetPlan
from preflight.run.context import TargetContext
from preflight.warnings import NamedWarning


def kiosk_objections(plan: TargetPlan, context: TargetContext) -> Iterator[NamedWarning]:
    """Yield the warnings that are errors, and those that the start of the run could not know."""
    for mistake in kiosk_mistakes(calls_of(plan, context.scope)):
        warning = mistake.warning(plan.host.name)
        is_error = mistake.is_certain and context.warning_gate.policy.is_error(warning.name)
        is_news = all(
            each.action is not mistake.action or each.inputs != mistake.inputs
            for each in kiosk_mistakes(calls_of(plan))
        )
        if (is_error or is_news) and not warning.is_waived:
            yield warning
