"""Word what a run has learned about a halt, alike for the report, the status and ``watch``."""

from __future__ import annotations

from preflight.events import HaltNotice
from preflight.system.listing import first_few

_MAX_TASKS = 3
_COMMIT_CHARS = 7
_SENTENCES = {
    "open": "a halt is open at {machine}, where a rollout{with_tasks} stopped",
    "broken": "a rollout{with_tasks} failed on {machine}",
    "unproven": "a rollout changed {machine}{with_tasks}, but ended before confirming its health",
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
    fix = ": fix or revert the change, and apply in waves" if halt.is_open else ""
    return describe_halt(halt) + fix
