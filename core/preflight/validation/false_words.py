"""Warn where a role's template takes a text such as ``no`` for true.

Such a word can reach a test through other variables, loops and macros. So the template is rendered
offline, with words that note when their truth is tested. A test may be intended, as in
``{% if x %}Compression {{ x }}{% endif %}``. It is a mistake if the word then acts like ``yes``.
The role's own ``defaults`` and ``vars`` have Ansible's types, so a text there is meant as one.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence

from msgspec.structs import replace

from preflight.parsing.nested import as_dict, as_list, texts_in
from preflight.plan.offline import OfflineRenderer, Rendered
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.templating.scope import Scope
from preflight.validation.template_files import TemplateFiles
from preflight.warnings import NamedWarning, Warn

_WORDS = ("no", "off", "false")
_BRANCH = re.compile(r"(?s)(\{%\W*(?:el)?if\b.*?%\})\s*(.*?)(?=\{%)")
_LOOP_OR_CHOICE = re.compile(r"(?s)\{%\W*for\b.*?endfor.*?%\}|\{\{[^}]*\b(?:if|ternary)\b.*?\}\}")
_Swap = Callable[[str, str], object]  # from a variable's name and word to its replacement


def false_words(plans: Sequence[TargetPlan], files: TemplateFiles) -> Iterator[NamedWarning]:
    """Warn about each such variable, under the name that holds the word."""
    seen: set[object] = set()
    for plan in plans:
        for task in plan.all_tasks:
            if not (files.get(task.key) and task.action and task.action.in_roles):
                continue
            values = [plan.vars, task.for_each, *(each.inputs.given for each in task.actions)]
            if task.key in plan.skipped_by_tag or not any(map(_is_word, texts_in(values))):
                continue
            # To stay quick in a fleet, one target stands for all with its groups and switches.
            switches = {name: value for name, value in plan.vars.items() if _has_switch(value)}
            if (kind := (task.key, *plan.host.groups, repr(switches))) in seen:
                continue
            seen.add(kind)
            for file in files[task.key]:
                for name, word in _misread(file.text, task, plan):
                    text = f"{name} is the text {word!r}, which {file.path.name} takes for true"
                    fix = "write false without quotes, or add '| bool' to the template's test"
                    yield task.warning(Warn.VALUE_IS_TEXT.saying(f"{text}: {fix}"))


def _is_word(text: str) -> bool:
    return text.lower() in _WORDS


def _has_switch(value: object) -> bool:
    return isinstance(value, bool) or any(map(_is_word, texts_in(value)))


def _misread(
    text: str, task: TaskSpec, plan: TargetPlan, *, is_part: bool = False
) -> Iterator[tuple[str, str]]:
    """Yield the name and word of each variable that ``text`` takes for true."""
    tested: dict[str, str] = {}

    def noting(name: str, word: str) -> str:
        class Word(str):
            def __bool__(self) -> bool:
                tested[name] = word
                return True

            def __add__(self, other: str) -> str:  # a variable's value gets its final newlines
                return word + other if other else self

        return Word(word)

    def lines_with(name: str, value: object) -> Counter[str]:
        outputs = _render(text, task, plan, lambda each, word: value if each == name else word)
        return Counter(line for output in outputs for line in str(output.value).splitlines())

    outputs = list(_render(text, task, plan, noting))
    for name, word in tested.items():
        actual, if_yes, if_false = (lines_with(name, value) for value in (word, "yes", False))
        if actual == if_yes != if_false or (actual & if_yes) - if_false:
            yield name, word
    if not is_part and not all(output.is_known for output in outputs):
        for part in _parts(text):
            yield from _misread(part, task, plan, is_part=True)


def _parts(text: str) -> Iterator[str]:
    """Yield each test as a template of its own, since an unknown fact may hide it in the whole."""
    text = re.sub(r"(?s)\{#.*?#\}", "", text)
    for tag, first_text in _BRANCH.findall(text):
        yield f"{tag.replace('elif', 'if', 1)}taken {first_text}{{% endif %}}"
    yield from _LOOP_OR_CHOICE.findall(text)


def _render(text: str, task: TaskSpec, plan: TargetPlan, swap: _Swap) -> Iterator[Rendered]:
    """Render ``text`` for each item that may run, with the user's words swapped."""

    def swapped(name: str, value: object) -> object:
        if entries := as_dict(value):
            return {key: swapped(f"{name}.{key}", each) for key, each in entries.items()}
        if items := as_list(value):
            return [swapped(f"{name}[{index}]", each) for index, each in enumerate(items)]
        return swap(name, value) if isinstance(value, str) and _is_word(value) else value

    def swapped_scope(scope: Scope) -> Scope:
        own = {name: swapped(name, scope.vars[name]) for name in plan.vars if name in scope.vars}
        given = {name: swapped(name, value) for name, value in scope.inputs.given.items()}
        inputs = replace(scope.inputs, given=given)
        outer = scope.outer and swapped_scope(scope.outer)
        return replace(scope, vars=scope.vars | own, inputs=inputs, outer=outer)

    renderer = OfflineRenderer(plan.vars, plan.host.names())
    scope = swapped_scope(renderer.scopes.of(task))
    items = renderer.value(swapped("for_each", task.for_each), scope)
    for item_scope in renderer.item_scopes(task, items.value):
        runs = renderer.runs(task, item_scope)
        if runs.value or not runs.is_known:
            yield renderer.file(text, replace(scope, item=item_scope.item))
