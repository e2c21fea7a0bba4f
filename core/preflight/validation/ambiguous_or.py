"""Warn where the values of a target give an ``or`` two readings."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from preflight.errors import Problem
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.used_vars import texts_of

_OR = re.compile(r"""\{\{[\s(]*(?:vars\.)?(\w+) or (?:(['"](?i:true|yes)['"])|(?:vars\.)?(\w+))""")


def ambiguous_ors(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[Problem]:
    """Warn about an ``or`` whose values could be two switches, or a value and its fallback."""
    for task in (task for task in playbook.tasks if task.module != "assert"):
        values = (text for text in texts_of(task) if not text.condition and not text.inputs)
        for left, literal, right in sorted({m for text in values for m in _OR.findall(text.text)}):
            off = [plan for plan in plans if _is_false_word(plan.vars.get(left))]
            if off and literal:
                fix = f"to keep it, write {left} | default({literal}, true)"
                yield task.problem(f"'or' replaces the value of {left} with {literal}: {fix}")
            elif any(str(plan.vars.get(right)).lower() in ("on", "1") for plan in off):
                fix = f"write {left} | bool or {right} | bool, or {left} | default({right}, true)"
                yield task.problem(f"'or' keeps {left}, although only {right} is true: {fix}")


def _is_false_word(value: object) -> bool:
    from preflight.project.templating.values import truth  # imports Jinja, which is slow

    return isinstance(value, str) and value != "" and not truth(value)
