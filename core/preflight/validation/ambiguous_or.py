"""Warn where the values of a target give an ``or`` two readings."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from preflight.errors import Problem
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.used_vars import texts_of

_OR = re.compile(r"\{\{[\s(]*(?:vars\.)?(\w+) or (?:vars\.)?(\w+)")


def ambiguous_ors(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[Problem]:
    """Warn about an ``or`` whose values could be two switches, or a value and its fallback."""
    for task in (task for task in playbook.tasks if task.module != "assert"):
        values = (text for text in texts_of(task) if not text.condition and not text.inputs)
        for left, right in sorted({m for text in values for m in _OR.findall(text.text)}):
            off = [plan for plan in plans if _is_false_word(plan.vars.get(left))]
            others = [plan.vars.get(right) for plan in off]
            words = {str(other).lower() for other in others if not isinstance(other, bool)}
            fix = f"write {left} | bool or {right} | bool, or {left} | default({right}, true)"
            if words & {"yes", "true"}:
                yield task.problem(f"'or' takes {left} and {right} for two switches: {fix}")
            elif words & {"on", "1"}:
                yield task.problem(f"'or' keeps {left}, although only {right} is true: {fix}")


def _is_false_word(value: object) -> bool:
    from preflight.project.templating.values import truth  # imports Jinja, which is slow

    return isinstance(value, str) and value != "" and not truth(value)
