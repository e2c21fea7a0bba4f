"""Warn about templates that render without an error, but not as their author meant.

A fallback hides a misspelt fact, a list lacks its brackets, and YAML keeps ``1.50`` as text.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cache, partial
from typing import NamedTuple

from preflight.parsing.nested import texts_in, texts_with_paths
from preflight.parsing.source import PLAIN, read_source
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.roles import visible_in
from preflight.project.playbook.task_texts import Text
from preflight.project.root import CONFIG_NAME
from preflight.project.variables import value_at
from preflight.validation.selected import about_variable
from preflight.warnings import NamedWarning, Warn

# Not first, last, length, batch or slice, which are just as useful for a string.
_LIST_FILTERS = (
    *("join", "map", "select", "reject", "selectattr", "rejectattr", "sort", "unique"),
    *("min", "max", "union", "intersect", "difference", "symmetric_difference", "zip", "product"),
)
_SUSPECT = re.compile(rf"\|\s*(default|d|{'|'.join(_LIST_FILTERS)})\b|\bfor\b|defined\b|\*")
_NUMBER = re.compile(r"-?[0-9]+(\.[0-9]+)?(,[0-9][0-9.,]*)?")


class _Mistake(NamedTuple):
    """A warning. One about the variable at ``path`` holds for the ``plans`` with such a value."""

    warning: NamedWarning
    path: tuple[str, ...] = ()
    plans: Sequence[TargetPlan] = ()


def silent_mistakes(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], reads: TaskReads
) -> Iterator[NamedWarning]:
    """Yield the mistakes in the tasks, their template files, and the playbook's variables."""
    finder = MistakeFinder(project.facts, plans, partial(quoted_numbers, playbook, project))
    for task in playbook.tasks:
        for text in reads.texts(task):
            for mistake in finder.mistakes(text):
                warning = task.warning(mistake.warning)
                if mistake.path and not warning.is_advisory:
                    warning.is_advisory = not _gets_the_string(task, text, mistake, reads)
                yield warning
    for name, value in playbook.vars.items():
        for text in texts_in(value):
            for mistake in finder.mistakes(Text(text)):
                yield about_variable(mistake.warning, name, playbook, plans, key="vars")


def _gets_the_string(task: TaskSpec, text: Text, mistake: _Mistake, reads: TaskReads) -> bool:
    """Return whether a task may render a text on a target on which the variable is that string."""
    name = mistake.path[0]
    return name not in task.reads.values() and any(
        any(each.key == task.key for each in plan.all_tasks)
        and (not text.file or any(file.text == text.text for file in reads.files(task, plan)))
        and visible_in(task.action, plan.vars).vars.get(name) == plan.vars[name]
        and not OfflineRenderer(plan.vars, plan.names()).is_disabled(task)
        for plan in mistake.plans
    )


def quoted_numbers(playbook: Playbook, project: Project) -> set[tuple[object, str]]:
    """Return the key and the text of each number that the project's YAML files put in quotes."""
    paths = [project.folder / CONFIG_NAME, *(file.path for file in playbook.files)]
    sources = [*project.sources, *(read_source(path) for path in paths if path.is_file())]
    return {
        (path[-1], node.value)
        for source in sources
        for node, path in source.scalars()
        if path and node.tag != PLAIN and _NUMBER.fullmatch(node.value)
    }


class MistakeFinder:
    """Judges single texts by the variables of ``plans``."""

    def __init__(
        self,
        own_facts: Collection[str],
        plans: Sequence[TargetPlan],
        find_quoted: Callable[[], Collection[tuple[object, str]]],
    ) -> None:
        self._own_facts = own_facts
        self._plans = plans
        self._quoted_numbers = cache(find_quoted)
        self._found: dict[Text, list[_Mistake]] = {}

    def mistakes(self, text: Text) -> list[_Mistake]:
        is_template = text.condition or "{{" in text.text or (text.file and "{%" in text.text)
        if not is_template or not _SUSPECT.search(text.text):
            return []
        if text not in self._found:
            self._found[text] = sorted(self._find(text), key=lambda each: each.warning.text)
        return self._found[text]

    def _find(self, text: Text) -> Iterator[_Mistake]:
        from preflight.validation import conditions  # imports Jinja, which is slow

        yield from map(_Mistake, set(conditions.misspelt_optional_facts(text, self._own_facts)))
        found = [each for path in conditions.multiplied_vars(text) for each in self._repeated(path)]
        for path in conditions.iterated_vars(text, _LIST_FILTERS):
            found += self._spelt_out(path)
        for mistake in found:
            mistake.warning.is_advisory |= mistake.path[-1] in conditions.names_of_any_type(text)
            yield mistake

    def _repeated(self, path: tuple[str, ...]) -> Iterator[_Mistake]:
        """Find the numbers in a variable that are strings. One in quotes may be meant as text."""
        sharing: dict[int, list[TargetPlan]] = {}  # most targets share one value
        for plan in self._plans:
            sharing.setdefault(id(value_at(plan.vars, path)), []).append(plan)
        found: dict[tuple[str, bool], list[TargetPlan]] = {}
        for plans in sharing.values():
            for keys, value in texts_with_paths(path, value_at(plans[0].vars, path)):
                if number := _NUMBER.fullmatch(value):
                    name, kind = ".".join(map(str, keys)), "float" if number[1] else "int"
                    fix = f"write {name} | {kind}"
                    if number[2]:
                        fix = "write its value without a comma, like 1.5 or 1500"
                    message = f"{name} is a string, so * repeats it: {fix}"
                    is_quoted = (keys[-1], value) in self._quoted_numbers()
                    found.setdefault((message, is_quoted), []).extend(plans)
        for (message, is_quoted), plans in found.items():
            if not (is_quoted and (message, False) in found):
                warning = Warn.VALUE_IS_TEXT.saying(message, is_advisory=is_quoted)
                yield _Mistake(warning, path, plans)

    def _spelt_out(self, path: tuple[str, ...]) -> Iterator[_Mistake]:
        """Find the targets on which a variable that is taken for a list is a string."""
        values = ((plan, value_at(plan.vars, path)) for plan in self._plans)
        if plans := [p for p, v in values if isinstance(v, str) and len(v) > 1 and "{{" not in v]:
            name = ".".join(path)
            message = (
                f"{name} is a string, so a loop or a list filter gets its single letters: "
                'make it a list, which is [a, b] in YAML, and {{ ["a", "b"] }} in a '
                f"spreadsheet's cell or after -e {name}=. If you mean the letters, "
                f"write {name} | list"
            )
            yield _Mistake(Warn.VALUE_IS_TEXT.saying(message), path, plans)
