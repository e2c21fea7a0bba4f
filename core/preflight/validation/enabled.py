"""Decide from a target's variables whether a task runs there, and what it then reads."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from preflight.module_support.effects import is_absent
from preflight.parsing.nested import texts_in
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Action, TaskSpec
from preflight.project.playbook.roles import visible_in
from preflight.project.playbook.task_texts import Text
from preflight.project.variables import value_at
from preflight.templating.template import required_vars


def is_enabled(step: TaskSpec | Action, task: TaskSpec, plan: TargetPlan) -> bool:
    """Return whether the variables alone make ``task``, or an action around it, run in full.

    That rules out a loop that skips an item, and a removal, as either may leave a template unread.
    """
    if isinstance(step, Action):
        task = replace(task, action=step, when=None, for_each=None, params={})
    renderer = OfflineRenderer(plan.vars, plan.names())
    items = renderer.for_each(task)
    scopes = list(renderer.item_scopes(task, items.value)) if items.is_known else []
    for scope in scopes:
        runs = renderer.runs(task, scope)
        ensure = renderer.value(task.params.get("ensure"), scope)
        if not (runs.is_known and runs.value) or is_absent({"ensure": ensure.value}):
            return False
    return bool(scopes)


def role_values_read(
    task: TaskSpec, texts: Sequence[Text], plan: TargetPlan
) -> Iterator[tuple[str, object]]:
    """Yield the name and value of the roles' variables that a task's ``texts`` read on a target.

    A branch that may not be taken does not count, except in the conditions of a task that may run.
    """
    from preflight.validation.conditions import read_paths  # imports Jinja, which is slow

    renderer = OfflineRenderer(plan.vars, plan.names())
    is_skipped = renderer.is_disabled(task)
    if is_skipped:  # a variable may be the reason
        if renderer.is_disabled(replace(task, when=None)):
            return
        texts = [text for text in texts if text.text == task.when and not text.levels_out]
    actions = [*task.actions, None]
    for text in texts:
        visible = visible_in(actions[text.levels_out], plan.vars)
        shadowed = {*text.inputs, *task.reads.values()}
        seen = set(
            required_vars(text.text, condition=text.condition, names=text.names, file=text.file)
        )
        if text.condition and not is_skipped:
            seen |= read_paths(text)
        pending = list(seen)
        while pending:
            path = pending.pop()
            if not path or path[0] in shadowed:
                continue
            value = value_at(visible.vars, path)
            if path[0] in visible.from_roles:
                yield path[0], value
            nested = {each for inner in texts_in(value) for each in required_vars(inner)} - seen
            seen |= nested
            pending += nested
