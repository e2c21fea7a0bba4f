"""Give a run what the history knows about each target's health checks and applies."""

from __future__ import annotations

from pathlib import Path

from msgspec.structs import replace

from preflight.events import Verdict
from preflight.history.target_history import TargetHistory, playbook_name, summarize_runs
from preflight.plan.planner import TargetPlan
from preflight.records.run_folders import list_runs


def with_past_checks(plans: list[TargetPlan], project: Path, playbook: Path) -> list[TargetPlan]:
    """Return the plans with the fields that come from the history."""
    if not any(plan.health or plan.in_waves for plan in plans):
        return plans
    name = playbook_name(project, playbook.absolute())
    histories = summarize_runs(project, list_runs(project))
    applies = {
        target: [each for each in history.results if (each.mode, each.playbook) == ("apply", name)]
        for target, history in histories.items()
    }
    changes = [(each.at, each.run_id) for own in applies.values() for each in own if each.changed]
    _, last_change = max(changes, default=("", ""))

    def complete(plan: TargetPlan) -> TargetPlan:
        history = histories.get(plan.host.name, TargetHistory())
        passed = history.passed_checks.get(name, {})
        own = applies.get(plan.host.name, [])
        reached_by = {each.run_id for each in own if each.status in ("ok", "failed")}
        return replace(
            plan,
            passed_checks=passed,
            withheld_checks=history.withheld_checks,
            last_verdict=_last_verdict(history, name),
            lacks_record=not own and name not in history.applied_with,
            is_behind=bool(reached_by and last_change) and last_change not in reached_by,
        )

    return [complete(plan) for plan in plans]


def _last_verdict(history: TargetHistory, playbook: str) -> Verdict | None:
    """Return the worst of the playbook's verdict and the later ones of other playbooks."""
    since = history.health[playbook].at if playbook in history.health else ""
    verdicts = {health.verdict for health in history.health.values() if health.at >= since}
    worst_first: tuple[Verdict, ...] = ("unhealthy", "unknown", "healthy")
    return next((verdict for verdict in worst_first if verdict in verdicts), None)
