"""Check the inputs of actions for each machine, as far as its variables decide them.

Machines with the same mistake share one message. Nothing here stops a run: there, a bad value
fails its own machine.

``engine/preparation.py`` calls :func:`bad_inputs` and :func:`mistake_warnings`. A *call* is one use
of an action on one machine. A *fault* is a value that the action refuses, because it has the wrong
type or breaks one of the action's own rules. A fault is an error if it is certain to fail the
machine, and otherwise a warning.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from preflight.action_rules import Mistake
from preflight.builtin_actions import rules_of
from preflight.errors import Problem
from preflight.parsing.addresses import hide_login
from preflight.plan.action_calls import Call, calls_of_each
from preflight.plan.action_mistakes import mistakes_in, warning_of
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Action, TaskSpec
from preflight.system.listing import first_few
from preflight.templating.scope import has_template
from preflight.validation.places import Places
from preflight.warnings import NamedWarning, Warn

_MAX_LISTED = 8


class BadInputs(NamedTuple):
    errors: list[Problem]
    warnings: list[NamedWarning]


class _Fault(NamedTuple):
    inputs: tuple[str, ...]
    text: str
    is_certain: bool  # to fail the machine


def mistake_warnings(project: Project, plans: Sequence[TargetPlan]) -> list[NamedWarning]:
    """Warn about the uses of built-in actions that would succeed, but not as they were meant."""
    places = Places(project)
    found: dict[object, tuple[Action, Mistake, str, list[str]]] = {}
    for plan, calls in calls_of_each(plans):
        for action, mistake in mistakes_in(calls):
            place = places.of_inputs(action, mistake.inputs, plan)
            key = (action.key, mistake.is_certain, mistake.describe("", place).text)
            found.setdefault(key, (action, mistake, place, []))[-1].append(plan.host.name)
    return [
        warning_of(action, mistake, first_few(names, _MAX_LISTED), place)
        for action, mistake, place, names in found.values()
    ]


def bad_inputs(project: Project, plans: Sequence[TargetPlan], reads: TaskReads) -> BadInputs:
    """Report the values that an action refuses. One that may never be read is only a warning."""
    places, checker = Places(project), _Checker(reads)
    found: dict[tuple[str, _Fault, str], tuple[Action, list[str]]] = {}
    for plan, calls in calls_of_each(plans):
        for call in calls:
            for fault in checker.faults(call, plan):
                key = (call.action.key, fault, places.of_inputs(call.action, fault.inputs, plan))
                found.setdefault(key, (call.action, []))[1].append(plan.host.name)
    result = BadInputs([], [])
    for (_, fault, place), (action, names) in found.items():
        text = f"on {first_few(names, _MAX_LISTED)}, {fault.text}"
        text += f": correct {place}" if place else ""
        if fault.is_certain:
            result.errors.append(action.problem(text))
        else:
            warning = action.warning(Warn.INVALID_PARAM.saying(text))
            warning.is_advisory = True
            result.warnings.append(warning)
    return result


class _Checker:
    """Finds the faults of calls.

    ``_readers`` remembers which task was found to read an input, to try that task first on the next
    machine.
    """

    def __init__(self, reads: TaskReads) -> None:
        self._reads = reads
        self._readers: dict[tuple[str, str], list[TaskSpec]] = {}

    def faults(self, call: Call, plan: TargetPlan) -> Iterator[_Fault]:
        """Yield the inputs of the wrong type, and then those that break the action's rules."""
        if not call.tasks or call.runs is False:
            return
        inputs = call.action.inputs
        values = {name: it for name, it in inputs.defaults.items() if name not in inputs.given}
        for name, given in call.given.items():
            try:
                if given.is_known:
                    values[name] = inputs.coerce(name, given.value)
            except ValueError as exc:
                if has_template(inputs.given[name]):  # the loader reports the others
                    yield _Fault((name,), str(exc), self._is_read(call, plan, name, str(exc)))
        yield from _declared_faults(call, values)

    def _is_read(self, call: Call, plan: TargetPlan, name: str, error: str) -> bool:
        """An input is converted when a task reads it, so look for a task that gets the error."""
        key = (call.action.key, name)
        for task in (*self._readers.get(key, ()), *call.tasks):
            errors = self._errors(call, plan, task)
            if _counts(call, task) and any(error in each for each in errors):
                self._readers[key] = [task]
                return True
        return False

    def _errors(self, call: Call, plan: TargetPlan, task: TaskSpec) -> Iterator[str]:
        """Yield the errors that rendering a task is certain to raise, for each of its items."""
        renderer, files = call.renderer, self._reads.on_target(task, plan)
        items = renderer.for_each(task)
        for scope in renderer.item_scopes(task, items.value):
            runs = renderer.runs(task, scope)
            outcomes = [runs]
            if runs.is_known and runs.value:
                outcomes.append(items)
                if items.is_known:
                    outcomes += [renderer.value(value, scope) for value in task.params.values()]
                    outcomes.append(renderer.file(files.text_of_item(scope), scope))
            yield from (each.error.message for each in outcomes if each.error and each.is_exact)


def _counts(call: Call, task: TaskSpec) -> bool:
    """Return whether the call is known to run, and an error in this task would fail the machine."""
    return bool(call.runs) and not (task.tolerates_failure or task.on_change)


def _declared_faults(call: Call, known: dict[str, object]) -> Iterator[_Fault]:
    """Yield the breaches of a built-in action's rules that depend only on ``known`` inputs."""
    stand_ins = {name: each.default for name, each in call.action.inputs.known.items()}
    for inputs, message in rules_of(call.ref).problems(call, stand_ins | known):
        if all(name in known for name in inputs):
            names = tuple(name for name in inputs if name in call.given)
            shown = (f"{name} is {hide_login(repr(known[name]))}" for name in names)
            rule = re.sub(f"^{names[0]} ", "it ", message) if len(names) == 1 else message
            yield _Fault(names, f"{' and '.join(shown)}, but {rule}", _counts(call, call.tasks[0]))
