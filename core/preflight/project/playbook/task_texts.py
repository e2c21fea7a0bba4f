"""List the texts of a task, so that they can be searched for variables, facts and secrets.

Which template files a task renders depends on the target: ``plan/task_reads.py`` adds them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from preflight.parsing.nested import texts_in
from preflight.parsing.text_file import decode, read_limited
from preflight.project.playbook.model import Action, TaskSpec, action_chain
from preflight.system import packed
from preflight.templating.scope import has_template

TEMPLATE_PARAM = "content_template"


class Text(NamedTuple):
    """A template, with the loop ``names`` and action ``inputs`` that shadow variables in it.

    ``levels_out`` counts the actions between the task and the scope that renders the template.
    """

    text: str
    names: tuple[str, ...] = ()
    inputs: frozenset[str] = frozenset()
    condition: bool = False
    file: bool = False
    levels_out: int = 0


def texts_of(task: TaskSpec) -> Iterator[Text]:
    """Yield every template of a task and of its enclosing actions."""
    inputs = _input_names(task.action)
    for text in texts_in([task.params, task.name, task.become]):
        yield Text(text, task.item_names, inputs)
    for text in texts_in(task.for_each):
        yield Text(text, (), inputs)
    if isinstance(task.when, str):
        yield Text(task.when, task.item_names, inputs, condition=True)
    for text in task.result_conditions:
        yield Text(text, (*task.item_names, task.result_name), inputs, condition=True)
    for level, action in enumerate(task.actions):
        outside = _input_names(action.outer)
        for text in texts_in([*action.inputs.given.values(), action.name]):
            yield Text(text, (), outside, levels_out=level + 1)
        for text in texts_in(list(action.inputs.defaults.values())):
            yield Text(text, (), _input_names(action), levels_out=level)
        if isinstance(action.when, str):
            yield Text(action.when, (), outside, condition=True, levels_out=level + 1)


def all_texts(task: TaskSpec, config: object, files: Iterable[str] = ()) -> list[Text]:
    """Return a task's own templates, those in its plugin's ``config``, and its ``files``."""
    outermost = sum(1 for _ in task.actions)  # a config sees no inputs and no role
    return [
        *texts_of(task),
        *(Text(text, levels_out=outermost) for text in texts_in(config)),
        *(Text(text, task.item_names, _input_names(task.action), file=True) for text in files),
    ]


def _input_names(action: Action | None) -> frozenset[str]:
    """Return the input names of an action and of those that enclose it."""
    layers = (level.inputs for level in action_chain(action))
    return frozenset(name for inputs in layers for name in (*inputs.given, *inputs.defaults))


def has_computed_template(task: TaskSpec) -> bool:
    """Return whether the name of the task's template file is a template itself."""
    return TEMPLATE_PARAM in task.params and has_template(task.params[TEMPLATE_PARAM])


def read_template_file(path: Path) -> str | None:
    """Return the text of a template file, or ``None`` if it cannot be read."""
    with suppress(OSError, ValueError):
        if packed.isfile(path):  # reading a pipe would block
            return decode(read_limited(path))
    return None
