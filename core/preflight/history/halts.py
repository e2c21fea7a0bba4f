"""Word what a run has learned about a halt, alike for the report, the status and ``watch``."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from preflight.events import HaltNotice, TargetFinished
from preflight.system.listing import first_few

_MAX_TASKS = 3
_COMMIT_CHARS = 7
_SENTENCES = {
    "open": "a halt is open at {machine}, where a rollout{with_tasks} stopped",
    "broken": "a rollout{with_tasks} failed on {machine}",
    "unproven": "a rollout changed {machine}{with_tasks}, but ended before confirming its health",
}
_FIXES = {
    "broken": "fix or revert the change, and apply in waves",
    "unproven": "apply in waves to close the halt",
    "held": "fix or revert the change if {machine} is unhealthy, and apply in waves",
}


def describe_halt(halt: HaltNotice) -> str:
    """Name the tasks, where their rollout stopped, and who ran it. It is not sanitized."""
    tasks = first_few([*filter(None, dict.fromkeys(halt.tasks.values()))], _MAX_TASKS)
    sentence = _SENTENCES["open" if halt.is_open else halt.kind]
    text = sentence.format(with_tasks=tasks and f" with {tasks}", machine=halt.broke)
    applied = halt.applied
    origin = [f"applied by {applied.user}"] if applied.user else []
    if applied.commit:
        edits = "+edits" if applied.has_edits else ""
        origin.append(f"commit {applied.commit[:_COMMIT_CHARS]}{edits}")
    return f"{text} ({', '.join(origin)})" if origin else text


def describe_halt_with_fix(halt: HaltNotice) -> str:
    """Also say how to close a halt, for a place that offers no next command."""
    if not halt.is_open:
        return describe_halt(halt)
    fix = _FIXES.get(halt.kind, _FIXES["broken"]).format(machine=halt.broke)
    return f"{describe_halt(halt)}: {fix}"


def one_notice_for_each_halt(notices: Iterable[HaltNotice]) -> list[HaltNotice]:
    """Merge the targets' notices. That of the halt's own machine knows best what the fix is."""
    merged: dict[tuple[str, str], HaltNotice] = {}
    for notice in sorted(notices, key=lambda each: each.kind == "held"):
        key = notice.broke, notice.applied.run_id
        first = merged.get(key, notice)
        merged[key] = replace(first, tasks=notice.tasks | first.tasks)
    return [*merged.values()]


def closed_halt_runs(event: TargetFinished) -> list[str]:
    """Return the ids of the runs whose halts the target's note shows as closed."""
    gone_on = event.noted_halts.gone_on if event.noted_halts else {}
    return sorted(run_id for run_id, is_closed in gone_on.items() if is_closed)
