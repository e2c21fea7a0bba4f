"""Ask the built-in actions for the mistakes in one machine's playbook.

Validation asks with the variables alone. A run asks again on each machine, when it has the facts.
Only then does a warning that is an error stop anything, so it stops only that machine.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from preflight.action_rules import Mistake
from preflight.builtin_actions import ALL_RULES
from preflight.plan.action_calls import Call
from preflight.project.playbook.model import Action
from preflight.warnings import NamedWarning

FOR_ONE_MACHINE = tuple(name for rules in ALL_RULES for name in rules.mistake_names)


def mistakes_in(calls: Sequence[Call]) -> Iterator[tuple[Action, Mistake]]:
    """Yield each mistake after the task that makes it."""
    for rules in ALL_RULES:
        for mistake in rules.mistakes(calls):
            yield next(call.action for call in calls if call is mistake.use), mistake


def warning_of(action: Action, mistake: Mistake, machines: str, place: str = "") -> NamedWarning:
    """``place`` says where the value comes from."""
    warning = action.warning(mistake.describe(machines, place))
    warning.is_advisory = not mistake.is_certain
    return warning
