"""Keep block tags as text where the user ignores ``inline_template_tag``, and check the others.

The loader cannot do either, because the name may also be ignored for the project or for one run.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypeVar, cast

from msgspec.structs import replace

from preflight.errors import Problem
from preflight.project.playbook.model import Action, Playbook, TaskSpec
from preflight.project.playbook.task_texts import texts_of
from preflight.templating.tags import has_tags, with_literal_tags
from preflight.templating.template import check_template
from preflight.warnings import WarningPolicy

T = TypeVar("T")

LITERAL_TAGS = "inline_template_tag"


def with_ignored_tags(playbook: Playbook, policy: WarningPolicy) -> Playbook:
    """Return the playbook in which the tasks that ignore the name write out their tags."""
    is_ignored = policy.is_ignored(LITERAL_TAGS)
    actions: dict[str, Action] = {}

    def escaped_call(action: Action | None) -> Action | None:
        if action is not None and action.key not in actions:
            call = replace(action, outer=escaped_call(action.outer))
            if is_ignored or LITERAL_TAGS in action.ignored_warnings:
                given, defaults = _escaped((action.inputs.given, action.inputs.defaults))
                inputs = replace(action.inputs, given=given, defaults=defaults)
                call = replace(call, name=_escaped(action.name), inputs=inputs)
            actions[action.key] = call
        return action and actions[action.key]

    def escaped_task(task: TaskSpec) -> TaskSpec:
        if not is_ignored and LITERAL_TAGS not in task.ignored_warnings:
            return task
        fields = {name: getattr(task, name) for name in ("name", "params", "for_each", "become")}
        return replace(task, **_escaped(fields), action=escaped_call(task.action), keeps_tags=True)

    plugins = _escaped(playbook.plugins) if is_ignored else playbook.plugins
    return replace(playbook, tasks=list(map(escaped_task, playbook.tasks)), plugins=plugins)


def tag_problems(playbook: Playbook) -> Iterator[Problem]:
    """Report the strings with tags that are invalid, such as those with an unclosed block."""
    seen: set[str] = set()
    for task in playbook.tasks:
        for text in texts_of(task):
            if text.condition or text.text in seen or not has_tags(text.text):
                continue
            if not task.keeps_tags and (
                message := check_template(text.text, names=text.names, with_tags=True)
            ):
                seen.add(text.text)
                yield [task, *task.actions][text.levels_out].problem(message)


def _escaped(value: T) -> T:
    if isinstance(value, str):
        return cast("T", with_literal_tags(value))
    if isinstance(value, dict):
        fields = cast("dict[str, object]", value)
        return cast("T", {key: _escaped(item) for key, item in fields.items()})
    if isinstance(value, list | tuple):
        return cast("T", [_escaped(item) for item in cast("list[object]", value)])
    return value
