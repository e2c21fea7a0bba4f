"""Warn where a role's template takes a text such as ``no`` for true.

To Ansible, ``muted: no`` is a boolean. In our YAML it is a text, and any text but the empty one is
true. So a role's ``{% if muted %}`` silently takes the wrong branch. Here, a *word* is such a text:
``no``, ``off`` or ``false``.

Searching the template would not do, since a word can reach a test through other variables, loops
and macros. So :func:`_taken_for_true` renders it, without contacting a target:

1. Replace each word with a string that records when its truth is tested, and render.
2. For each tested variable, render with the word, with ``"yes"`` and with ``False``. Warn if the
   word acts like ``"yes"`` and unlike ``False``. That spares an intended test such as
   ``{% if x %}Compression {{ x }}{% endif %}``, where the word gives a line of its own.
3. If the template needs something that only a run knows, such as a fact, rendering may not reach
   every test. Then cut out each test, and try it alone.

Words in the role's own ``defaults`` and ``vars`` are left alone. Those files are read with
Ansible's types, so a text there is meant as one.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from msgspec.structs import replace

from preflight.parsing.nested import as_dict, as_list, texts_in
from preflight.plan.offline import OfflineRenderer, Rendered
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.plan.template_files import TaskFiles, TemplateFile
from preflight.project.playbook.model import TaskSpec
from preflight.system.patterns import lazy_pattern
from preflight.templating.scope import Scope
from preflight.warnings import NamedWarning, Warn

_WORDS = ("no", "off", "false")
# An "if" or "elif" tag, and the text up to the next tag.
_BRANCH = lazy_pattern(r"(?s)(\{%\W*(?:el)?if\b.*?%\})\s*(.*?)(?=\{%)")
# A whole "for" loop, or a {{ }} that chooses with "if" or "ternary".
_LOOP_OR_CHOICE = lazy_pattern(r"(?s)\{%\W*for\b.*?endfor.*?%\}|\{\{[^}]*\b(?:if|ternary)\b.*?\}\}")
_Renders = Callable[[Scope], bool]  # whether an item renders the template
_Swap = Callable[[str, str], object]  # from a variable's name and word to its replacement


def false_words(plans: Sequence[TargetPlan], reads: TaskReads) -> Iterator[NamedWarning]:
    """Warn about each such variable, under the name that holds the word."""
    seen: set[object] = set()
    for plan in plans:
        for task in plan.all_tasks:
            if not (task.action and task.action.in_roles and reads.files(task, plan)):
                continue
            values = [plan.vars, task.for_each, *(each.inputs.given for each in task.actions)]
            if task.key in plan.skipped_by_tag or not any(map(_is_false_word, texts_in(values))):
                continue
            # To stay quick in a fleet, one target stands for all with its groups and switches.
            switches = {name: value for name, value in plan.vars.items() if _has_switch(value)}
            files = reads.on_target(task, plan)
            if (kind := (task.key, files, *plan.host.groups, repr(switches))) in seen:
                continue
            seen.add(kind)
            for file in files.rendered:
                renders = partial(_renders, files, file)
                for name, word in _taken_for_true(file.text, task, plan, renders):
                    text = f"{name} is the text {word!r}, which {file.path.name} takes for true"
                    fix = "write false without quotes, or add '| bool' to the template's test"
                    warning = Warn.VALUE_IS_TEXT.saying(f"{text}: {fix}", is_advisory=True)
                    yield task.warning(warning)


def _renders(files: TaskFiles, file: TemplateFile, item: Scope) -> bool:
    return files.text_of_item(item) == file.text


def _is_false_word(text: str) -> bool:
    return text.lower() in _WORDS


def _has_switch(value: object) -> bool:
    """Return whether a value is a boolean or holds a word, and so may choose a branch."""
    return isinstance(value, bool) or any(map(_is_false_word, texts_in(value)))


def _taken_for_true(
    text: str, task: TaskSpec, plan: TargetPlan, renders: _Renders, *, is_part: bool = False
) -> Iterator[tuple[str, str]]:
    """Yield the name and word of each variable that ``text`` takes for true."""
    tested: dict[str, str] = {}

    def recording_word(name: str, word: str) -> str:
        class Word(str):
            def __bool__(self) -> bool:
                tested[name] = word
                return True

            # The renderer appends a value's final newlines, usually none. That would give a
            # plain str, which records nothing.
            def __add__(self, other: str) -> str:
                return word + other if other else self

        return Word(word)

    def lines_with(name: str, value: object) -> Counter[str]:
        outputs = _render(
            text, task, plan, renders, lambda each, word: value if each == name else word
        )
        return Counter(line for output in outputs for line in str(output.value).splitlines())

    outputs = list(_render(text, task, plan, renders, recording_word))
    for name, word in tested.items():
        actual, if_yes, if_false = (lines_with(name, value) for value in (word, "yes", False))
        is_same_as_yes = actual == if_yes and actual != if_false
        # If the word is also printed somewhere, the outputs differ, but single lines still tell.
        lines_due_to_truth = (actual & if_yes) - if_false
        if is_same_as_yes or lines_due_to_truth:
            yield name, word
    if not is_part and not all(output.is_known for output in outputs):
        for part in _single_tests(text):
            yield from _taken_for_true(part, task, plan, renders, is_part=True)


def _single_tests(text: str) -> Iterator[str]:
    """Yield each test as a template of its own, since an unknown fact may hide it in the whole."""
    text = re.sub(r"(?s)\{#.*?#\}", "", text)
    for tag, first_text in _BRANCH.findall(text):
        # "taken" makes the branch show in the output even if it begins with another tag.
        yield f"{tag.replace('elif', 'if', 1)}taken {first_text}{{% endif %}}"
    yield from _LOOP_OR_CHOICE.findall(text)


def _render(
    text: str, task: TaskSpec, plan: TargetPlan, renders: _Renders, swap: _Swap
) -> Iterator[Rendered]:
    """Render ``text`` for each item that may run, with the user's words swapped."""

    def swapped(name: str, value: object) -> object:
        if entries := as_dict(value):
            return {key: swapped(f"{name}.{key}", each) for key, each in entries.items()}
        if items := as_list(value):
            return [swapped(f"{name}[{index}]", each) for index, each in enumerate(items)]
        return swap(name, value) if isinstance(value, str) and _is_false_word(value) else value

    def swapped_scope(scope: Scope) -> Scope:
        own = {name: swapped(name, scope.vars[name]) for name in plan.vars if name in scope.vars}
        given = {name: swapped(name, value) for name, value in scope.inputs.given.items()}
        inputs = replace(scope.inputs, given=given)
        outer = scope.outer and swapped_scope(scope.outer)
        return replace(scope, vars=scope.vars | own, inputs=inputs, outer=outer)

    renderer = OfflineRenderer(plan.vars, plan.names())
    scope = swapped_scope(renderer.scopes.of(task))
    items = renderer.value(swapped("for_each", task.for_each), scope)
    for item_scope in renderer.item_scopes(task, items.value):
        runs = renderer.runs(task, item_scope)
        if renders(item_scope) and (runs.value or not runs.is_known):
            yield renderer.file(text, replace(scope, item=item_scope.item))
