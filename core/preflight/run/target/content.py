"""Work out what a rollout is about to give to a connected target, before its first task.

Facts are known by then, but the results of tasks are not. A task whose condition needs a result
therefore counts as one that will run.
"""

from __future__ import annotations

import asyncio
import hashlib
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.events import HealthChecked
from preflight.plan.planner import TargetPlan
from preflight.project.nested import as_dict, texts_in
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.project.playbook.used_vars import Text, texts_of, used_vars
from preflight.project.templating.scope import Scope
from preflight.project.templating.template import evaluate_condition
from preflight.run.context import RunContext, TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.scheduling.content import Content
from preflight.run.state.digests import canonical_json
from preflight.run.task.task_run import resolve_task
from preflight.sources.digests import hash_source
from preflight.system.threads import run_in_thread


async def describe_content(
    plan: TargetPlan,
    context: TargetContext,
    health: HealthChecked | None,
    pending: Sequence[TaskSpec],
) -> Content:
    """Return a target's content.

    ``health`` is its verdict before the change, and ``pending`` are the tasks that the look did not
    find up to date.
    """
    parts: dict[str, str] = {}
    sources: dict[str, str] = {}
    in_place, next_change = set[str](), set[str]()
    pending_keys = {spec.key for spec in pending}
    hides_changes = False
    review = context.review
    for spec in plan.tasks:
        is_withheld = review is not None and spec.key not in review.approved.get(plan.host.name, ())
        if is_withheld or spec.key in plan.skipped_by_tag:
            continue
        inputs = resolve_task(context, spec)
        if items := _items_that_may_run(inputs, context):
            values = [*(("item", index) for index in items), *values_read(inputs, plan)]
            own = {_digest([spec.key, value]): spec.name for value in values}
            parts |= own
            if spec.key not in pending_keys:
                in_place.update(own)
            elif not next_change:
                next_change.update(own)
            if pending:
                sources |= await _hash_sources(inputs)
            hides_changes |= spec.changed_when is False and not (spec.read_only or spec.on_change)
    checks = frozenset(check.key for check in health.checks) if health else frozenset[str]()
    for spec in plan.health:
        if parts and (health is None or spec.key in checks):
            read = values_read(resolve_task(context, spec), plan)
            parts |= {_digest([spec.key, value]): spec.name for value in read}
    return Content(
        parts, sources, checks, hides_changes, frozenset(in_place), frozenset(next_change)
    )


async def content_version(plan: TargetPlan, context: RunContext) -> str:
    """Return a digest of a target's tasks, variables and sources, by which runs are compared.

    It needs no connection, and a retry has the same one as its run.
    """
    if context.bases is None:
        return ""
    scopes = Scopes(Scope(vars=plan.vars, target=plan.host.names()))
    bases: dict[str, object] = {}
    for spec in (*plan.tasks, *(task.spec for task in plan.completed)):
        if spec.key not in plan.skipped_by_tag:
            module = context.module_inputs(spec.module)
            inputs = TaskInputs(spec, scopes.of(spec), module, context.playbook)
            basis = await context.bases.of(inputs, plan.host, inputs.source_names())
            bases[spec.key] = basis.task, basis.variables, basis.sources
    await asyncio.sleep(0)  # a large fleet must not delay a cancel
    return _digest(bases)


async def source_digests(spec: TaskSpec, context: TargetContext) -> dict[str, str]:
    """Return the digests of the controller's files that a task is about to read, by path."""
    inputs = resolve_task(context, spec)
    return await _hash_sources(inputs) if _items_that_may_run(inputs, context) else {}


def _items_that_may_run(inputs: TaskInputs, context: TargetContext) -> list[int]:
    spec = inputs.spec
    with suppress(PreflightError):  # a condition needs a result, or will fail the task
        if not Scopes(context.scope, context.results.get).actions_enabled(spec):
            return []
    with suppress(PreflightError):
        if spec.for_each is not None:
            return [index for index, _ in inputs.items.runnable(())]
        if not evaluate_condition(spec.when, inputs.scope):
            return []
    return [0]


def values_read(inputs: TaskInputs, plan: TargetPlan) -> Iterator[object]:
    """Yield what may differ between targets. The text of a task is the same for all of them."""
    spec = inputs.spec
    texts = [*texts_of(replace(spec, name="")), *map(Text, texts_in(inputs.module.config))]
    for param, name in _source_names(inputs):
        yield "source", name
        if param in inputs.module.templates and (text := inputs.template_text(name)) is not None:
            texts.append(Text(text, spec.item_names, file=True))
    try:
        variables = used_vars(plan.vars, texts)
    except PreflightError:  # an invalid template, which fails the task only if it is used
        variables = plan.vars
    yield from _leaves(variables, ("vars",))
    if any("groups" in text for text in (*(each.text for each in texts), *texts_in(variables))):
        yield "groups", sorted(plan.host.groups)


def _leaves(values: Mapping[str, object], path: tuple[str, ...]) -> Iterator[object]:
    """Yield each value with its path, so that a target's own entry disguises no shared one."""
    for key, value in values.items():
        if nested := as_dict(value):
            yield from _leaves(nested, (*path, key))
        else:
            yield (*path, key), value


def _source_names(inputs: TaskInputs) -> Iterator[tuple[str, str]]:
    for param, names in inputs.source_names().items():
        if inputs.is_source(param):  # a plugin's other params may name files that it writes
            yield from ((param, name) for name in names)


async def _hash_sources(inputs: TaskInputs) -> dict[str, str]:
    names = [name for _, name in _source_names(inputs)]
    digests = {_printable(inputs.resolve(name)): await inputs.digest(name) for name in names}
    if (plugin := inputs.module.executable) is not None:
        own_files = await run_in_thread(inputs.module.own_digests)
        digests[_printable(plugin)] = _digest([await hash_source(plugin), own_files])
    return digests


def _printable(path: Path) -> str:
    return os.fsencode(path).decode("utf-8", "backslashreplace")


def _digest(value: object) -> str:
    return hashlib.sha256(canonical_json(value)).hexdigest()[:16]
