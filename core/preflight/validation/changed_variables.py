"""Warn where a playbook that worked in 0.6.0 now gives another result, because of a variable.

That release read neither an action's ``defaults`` and ``vars``, nor had it Ansible's names. A task
that reads such a new value is rendered offline twice, with the new values and without them. If any
task fails without them, the playbook was written for this release, and gets no warning at all.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from preflight.errors import Reason
from preflight.modules import BUILTINS
from preflight.plan.offline import OfflineRenderer, Rendered
from preflight.plan.planner import TargetPlan
from preflight.project.nested import texts_in
from preflight.project.playbook.model import (
    Action,
    Playbook,
    TaskSpec,
    actions_of,
    resolve_source,
    without_role_folders,
)
from preflight.project.playbook.roles import every_value, visible_in, with_only
from preflight.project.playbook.task_texts import TaskTexts
from preflight.project.playbook.used_vars import Text, mentioned_names, texts_of
from preflight.project.templating import ansible_names
from preflight.project.templating.ansible_names import ANY_NAME
from preflight.project.templating.scope import has_template
from preflight.system import packed
from preflight.warnings import NamedWarning, Warn

_MAX_VARIANTS = 50  # of a task, among targets that define the same names; each takes 1 ms
_UNDEFINED = "{{ vars[''] }}"  # a variable with this value is undefined, and hides Ansible's name


class _Reader(NamedTuple):
    """A task, its templates, the variables that they may read, and whether ``target`` matters."""

    task: TaskSpec
    texts: list[Text]
    names: set[str]
    reads_target: bool


def changed_variables(playbook: Playbook, plans: Sequence[TargetPlan]) -> list[NamedWarning]:
    """Return one warning for each variable whose new value changes what a task does."""
    if playbook.is_partial or any(map(_was_refused, actions_of(playbook.tasks))):
        return []
    readers = list(_readers(playbook, plans))
    if not readers or any(_needs_role_folder(task, playbook) for task in playbook.tasks):
        return []
    warnings: dict[str, NamedWarning] = {}
    compared: dict[tuple[str, frozenset[str]], set[str]] = {}
    for plan in plans:
        keys = {task.key for task in plan.all_tasks}
        values = ansible_names.outline(plan.host.names()) | plan.vars
        for task, texts, names, reads_target in readers:
            seen = compared.setdefault((task.key, frozenset(names & values.keys())), set())
            if task.key not in keys or len(seen) >= _MAX_VARIANTS:
                continue
            variant = repr([reads_target and plan.host.name, *map(values.get, names)])
            if variant in seen:
                continue
            seen.add(variant)
            if (changed := _changed_names(task, texts, plan)) is None:
                return []
            for text in (_explanation(name, task, plan) for name in sorted(changed)):
                if text not in warnings or warnings[text].is_waived:
                    warnings[text] = task.warning(Warn.CHANGED_VARIABLE.saying(text))
    return list(warnings.values())


def _readers(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[_Reader]:
    """Yield the tasks that may read a new value on some target."""
    in_vars = any(plan.vars_mention_ansible for plan in plans)
    task_texts, of_fleet = TaskTexts(playbook), cache(lambda: _templates_in_vars(plans))
    for task in playbook.tasks:
        texts, template = list(texts_of(task)), task_texts.template(task)
        texts += [Text(template, task.item_names, file=True)] if template else []
        of_roles = every_value({}, [task])
        if in_vars or of_roles or any(ANY_NAME.search(text.text) for text in texts):
            variables = every_value(of_fleet(), [task])
            names = mentioned_names(variables, texts)
            names = set(variables) if names is None else names
            if any(name in of_roles or ANY_NAME.fullmatch(name) for name in names):
                every_text = texts_in([[text.text for text in texts], *map(variables.get, names)])
                yield _Reader(task, texts, names, any("target" in text for text in every_text))


def _templates_in_vars(plans: Sequence[TargetPlan]) -> dict[str, object]:
    """Return each variable with the templates that it holds on any target."""
    templates: dict[str, set[str]] = {}
    distinct = {(name, id(value)): value for plan in plans for name, value in plan.vars.items()}
    for (name, _), value in distinct.items():
        templates.setdefault(name, set()).update(filter(has_template, texts_in(value)))
    return {name: list(texts) for name, texts in templates.items()}


def _was_refused(action: Action) -> bool:
    """Return whether the action is in ``roles``, or its call sets a variable that is no input."""
    variables = action.role.names.difference(action.inputs.known) if action.role else ()
    return action.in_roles is True or any(name in action.inputs.given for name in variables)


def _needs_role_folder(task: TaskSpec, playbook: Playbook) -> bool:
    """Return whether a source is only in an action's ``templates`` or ``files``."""
    if task.action is None or task.module not in BUILTINS:
        return False
    folders = task.folders(playbook.path)
    return any(
        packed.exists(resolve_source(name, folders))
        and not packed.exists(resolve_source(name, without_role_folders(folders)))
        for name in texts_in([task.params.get(param) for param in BUILTINS[task.module].sources])
    )


def _changed_names(task: TaskSpec, texts: list[Text], plan: TargetPlan) -> set[str] | None:
    """Return the names that change a task's result, or ``None`` if it failed in 0.6.0."""
    variables, from_roles = visible_in(task.action, plan.vars)
    read = mentioned_names(every_value(plan.vars, [task]), texts)
    read = set(variables) if read is None else read
    texts = [*texts, *map(Text, texts_in([variables.get(name) for name in read]))]
    new = {name for name in read & from_roles if variables[name] != plan.vars.get(name, _UNDEFINED)}
    new |= read.intersection(ansible_names.outline(plan.host.names())).difference(variables)
    if not any(ansible_names.mentioned_facts(text.text, variables) for text in texts):
        new -= {ansible_names.ALL_FACTS} - from_roles  # the facts that we lack are still undefined
    new -= set(task.reads.values())
    if not new:
        return set()

    now, before = _render(task, texts, plan, hidden=()), _render(task, texts, plan, hidden=new)
    may_be_skipped = new & _guarded(text for text in texts if text.condition)
    if _failures(before) > _failures(now) and not (may_be_skipped or task.tolerates_failure):
        return None
    if _values(before) != _values(now):
        alone = {n for n in new if _values(_render(task, texts, plan, hidden={n})) != _values(now)}
        return alone or new
    if all(each.error is None and not each.depends_on_target for each in (*before, *now)):
        return set()
    # Only a run knows the result. It can differ if 0.6.0 had a value too, or could do without.
    inputs = (name for action in task.actions for name in action.inputs.known)
    return new & {*plan.vars, *inputs, *_guarded(texts)}


def _render(
    task: TaskSpec, texts: list[Text], plan: TargetPlan, *, hidden: Collection[str]
) -> list[Rendered]:
    """Render what a task does, as if neither roles nor Ansible defined the ``hidden`` names."""
    [task] = with_only(set(every_value({}, [task])).difference(hidden), [task])
    undefined = {name: _UNDEFINED for name in hidden if ANY_NAME.fullmatch(name)}
    renderer = OfflineRenderer(undefined | plan.vars, plan.host.names())
    runs = renderer.runs(task, renderer.scopes.of(task))
    if runs.is_known and not runs.value:
        return [runs]
    results = [renderer.for_each(task)]
    for scope in renderer.item_scopes(task, results[0].value):
        results.append(runs := renderer.runs(task, scope))
        if runs.value or not runs.is_known:
            results.append(renderer.value([task.params, task.become], scope))
            results += [renderer.file(text.text, scope) for text in texts if text.file]
            results += [renderer.condition(text, scope) for text in task.result_conditions]
    return results


def _failures(results: list[Rendered]) -> int:
    return sum(bool(each.error and each.error.reason is Reason.TEMPLATE_ERROR) for each in results)


def _values(results: list[Rendered]) -> list[object]:
    return [(each.value, each.secrets) for each in results]


def _guarded(texts: Iterable[Text]) -> set[str]:
    from preflight.validation.conditions import guarded_names

    return {name for text in texts for name in guarded_names(text)}


def _explanation(name: str, task: TaskSpec, plan: TargetPlan) -> str:
    accept = "to accept the new one, ignore this warning"
    owners = [(each.ref, each.role) for each in task.actions if each.role]
    places = [f"vars/ of {ref}" for ref, role in owners if name in role.vars]
    places += [f"defaults/ of {ref}" for ref, role in owners if name in role.defaults]
    if not places:
        change = f"{name} was undefined up to 0.6.0, and now has Ansible's value"
        return f"{change}: to keep the old result, write the fallback in its place; {accept}"
    before = "had your own value" if name in plan.vars else "had no value"
    change = f"{name} {before} up to 0.6.0, and now comes from {places[0]}"
    return f"{change}: to keep the old result, remove it there; {accept}"
