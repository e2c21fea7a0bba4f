"""Warn about templates that render without an error, but not as their author meant.

A fallback hides a typo, a list lacks its brackets, and YAML keeps ``no`` and ``1.50`` as text.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import cached_property

from preflight.errors import Problem
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.loader import Project
from preflight.project.nested import texts_in, texts_with_paths
from preflight.project.parsing.source import read_source
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.used_vars import Text, texts_of
from preflight.project.root import CONFIG_NAME
from preflight.project.variables import value_at
from preflight.validation.template_files import template_files
from preflight.validation.variables import hidden_typos

_SUSPECT = re.compile(r"\|\s*(default|d|join|tojson|to_nice_json)\b|defined\b|\*")
_NUMBER = re.compile(r"-?[0-9]+(\.[0-9]+)?")
_UNQUOTED_FALSE = re.compile(r"""(?<![\w-])([\w-]+)['"]?: +(?i:no|off)\s*(?:[,}#]|$)""")


def silent_mistakes(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan]
) -> Iterator[Problem]:
    """Report each mistake once, where it first appears."""
    finder, files = _Finder(playbook, project, plans), template_files(playbook)
    for task in playbook.tasks:
        texts = list(texts_of(task))
        if file := files.get(task.key):
            texts.append(Text(file.text, file.names, texts[0].inputs, file=True))
        for text in texts:
            yield from map(task.problem, finder.new_mistakes(text))
    for value in texts_in(playbook.vars):
        for message in finder.new_mistakes(Text(value)):
            yield Problem(f"vars: {message}", file=str(playbook.path))


class _Finder:
    def __init__(self, playbook: Playbook, project: Project, plans: Sequence[TargetPlan]) -> None:
        self._playbook = playbook
        self._project = project
        self._plans = plans
        self._checked: set[Text] = set()
        self._reported: set[str] = set()

    def new_mistakes(self, text: Text) -> list[str]:
        is_template = text.condition or "{{" in text.text or (text.file and "{%" in text.text)
        if not is_template or text in self._checked or not _SUSPECT.search(text.text):
            return []
        self._checked.add(text)
        messages = set(self._mistakes(text)) - self._reported
        self._reported |= messages
        return sorted(messages)

    def _mistakes(self, text: Text) -> Iterator[str]:
        from preflight.validation import conditions  # imports Jinja, which is slow

        yield from conditions.misspelt_optional_facts(text)
        for path in conditions.optional_vars(text):
            yield from hidden_typos(path, self._playbook, self._project, self._plans)
        for path in conditions.multiplied_vars(text):
            for name, value in self._texts_at(path):
                if number := _NUMBER.fullmatch(value):
                    kind = "float" if number[1] else "int"
                    yield f"{name} is text, so * repeats it: write {name} | {kind}"
        for path in conditions.joined_vars(text):
            values = (value_at(plan.vars, path) for plan in self._plans)
            if any(isinstance(v, str) and len(v) > 1 and "{{" not in v for v in values):
                yield f"{'.'.join(path)} is text, so join separates its letters: make it a list"
        for path in conditions.json_vars(text):
            for name, value in self._texts_at(path):
                if value.lower() in ("no", "off") and name.split(".")[-1] in self._unquoted_keys:
                    fix = "write false, or put it in quotes if you mean the word"
                    yield f'{name} becomes the text "{value}" in JSON: {fix}'

    def _texts_at(self, path: tuple[str, ...]) -> Iterator[tuple[str, str]]:
        """Yield the name and value of each text in a variable, on any target."""
        values = [value_at(plan.vars, path) for plan in self._plans]
        for value in {id(value): value for value in values}.values():  # most targets share one
            for keys, text in texts_with_paths(path, value):
                yield ".".join(map(str, keys)), text

    @cached_property
    def _unquoted_keys(self) -> set[str]:
        """The keys that the project sets to ``no`` or ``off`` without quotes."""
        paths = [self._project.folder / CONFIG_NAME, *(file.path for file in self._playbook.files)]
        sources = [*self._project.sources, *(read_source(path) for path in paths if path.is_file())]
        lines = (line for source in sources for line in source.lines)
        return {key for line in lines for key in _UNQUOTED_FALSE.findall(line)}
