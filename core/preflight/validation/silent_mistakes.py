"""Warn about templates that render without an error, but not as their author meant.

A fallback hides a misspelt fact, a list lacks its brackets, and YAML keeps ``1.50`` as text.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from preflight.parsing.nested import texts_in, texts_with_paths
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.used_vars import Text, texts_of
from preflight.project.variables import value_at
from preflight.validation.template_files import TemplateFiles
from preflight.warnings import NamedWarning, Warn

_SUSPECT = re.compile(r"\|\s*(default|d|join)\b|defined\b|\*")
_NUMBER = re.compile(r"-?[0-9]+(\.[0-9]+)?")


def silent_mistakes(
    playbook: Playbook, plans: Sequence[TargetPlan], files: TemplateFiles
) -> Iterator[NamedWarning]:
    """Yield the mistakes in the tasks, their template files, and the playbook's variables."""
    finder = _Finder(plans)
    for task in playbook.tasks:
        texts = list(texts_of(task))
        for file in files.get(task.key, ()):
            texts.append(Text(file.text, file.names, texts[0].inputs, file=True))
        for text in texts:
            yield from map(task.warning, finder.mistakes(text))
    for value in texts_in(playbook.vars):
        for warning in finder.mistakes(Text(value)):
            yield playbook.warning(warning, "vars")


class _Finder:
    def __init__(self, plans: Sequence[TargetPlan]) -> None:
        self._plans = plans
        self._found: dict[Text, list[NamedWarning]] = {}

    def mistakes(self, text: Text) -> list[NamedWarning]:
        is_template = text.condition or "{{" in text.text or (text.file and "{%" in text.text)
        if not is_template or not _SUSPECT.search(text.text):
            return []
        if text not in self._found:
            self._found[text] = sorted(set(self._find(text)), key=str)
        return self._found[text]

    def _find(self, text: Text) -> Iterator[NamedWarning]:
        from preflight.validation import conditions  # imports Jinja, which is slow

        yield from map(Warn.UNDEFINED_NAME.saying, conditions.misspelt_optional_facts(text))
        for path in conditions.multiplied_vars(text):
            for name, value in self._texts_at(path):
                if number := _NUMBER.fullmatch(value):
                    kind = "float" if number[1] else "int"
                    yield Warn.VALUE_IS_TEXT.saying(
                        f"{name} is a string, so * repeats it: write {name} | {kind}"
                    )
        for path in conditions.joined_vars(text):
            values = (value_at(plan.vars, path) for plan in self._plans)
            if any(isinstance(v, str) and len(v) > 1 and "{{" not in v for v in values):
                yield Warn.VALUE_IS_TEXT.saying(
                    f"{'.'.join(path)} is a string, so join separates its letters: make it a list"
                )

    def _texts_at(self, path: tuple[str, ...]) -> Iterator[tuple[str, str]]:
        """Yield the name and value of each text in a variable, on any target."""
        values = [value_at(plan.vars, path) for plan in self._plans]
        for value in {id(value): value for value in values}.values():  # most targets share one
            for keys, text in texts_with_paths(path, value):
                yield ".".join(map(str, keys)), text
