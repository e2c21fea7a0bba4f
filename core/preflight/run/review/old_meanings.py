"""Find the tasks that mean something else now than when a release before 0.17.0 reviewed them.

A fingerprint binds a task's rendered params, so it shows most templates that render differently.
It cannot show that the same params now run in another way. Nor does it have the rendered params of
a health check, or of a task that waits for a result.
"""

from __future__ import annotations

from contextlib import suppress

from preflight.errors import PreflightError
from preflight.parsing.nested import texts_in
from preflight.plan.tags import NEVER
from preflight.project.playbook.literal_tags import LITERAL_TAGS
from preflight.project.playbook.task_texts import texts_of
from preflight.project.playbook.used_vars import task_vars
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.templating.scope import WITH_TAGS
from preflight.templating.tags import has_tags

_REFUSAL = "an earlier release of preflight saved the review, and {}: save the review again"
NEVER_IS_NEW = _REFUSAL.format("the tag never now keeps a task from running")
RENDERS_DIFFERENTLY = _REFUSAL.format("a template now renders differently")


def changed_meaning(inputs: TaskInputs) -> str:
    """Return why an approval in a format without ``meanings`` no longer holds, or ""."""
    spec = inputs.spec
    if NEVER in spec.tags:
        return NEVER_IS_NEW
    if spec.builtin_action:
        return ""
    if command := inputs.module.command:
        for args in inputs.items.known_args().values() or [spec.params]:
            if change := command.changed_meaning({**spec.params, **args}):
                return _REFUSAL.format(change)
    if (spec.reads or spec.is_health) and _renders_tags(inputs):
        return RENDERS_DIFFERENTLY
    return ""


def _renders_tags(inputs: TaskInputs) -> bool:
    """Return whether a task, or a variable that it reads, has block tags that were once text."""
    spec = inputs.spec
    if LITERAL_TAGS in spec.ignored_warnings:
        return False
    texts = list(texts_of(spec))
    strings = [text.text for text in texts]
    with suppress(PreflightError):  # an invalid template fails the task itself
        strings += texts_in(task_vars(dict(inputs.scope.vars), spec, texts))
    # A role's strings have this mark, and their tags were always rendered.
    return any(has_tags(string) and not string.startswith(WITH_TAGS) for string in strings)
