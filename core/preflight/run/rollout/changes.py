"""Identify a change, so that the changes of two targets can be compared."""

from __future__ import annotations

import hashlib
import ntpath
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.events import Change
from preflight.interfaces.module import ItemResult
from preflight.parsing.nested import as_dict, texts_in
from preflight.plan.inventory_reads import may_read_inventory
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.task_texts import Text, texts_of
from preflight.project.playbook.used_vars import task_vars
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.rollout.gate import Sources, TaskChange, source_key
from preflight.run.state.digests import canonical_json
from preflight.sources.digests import NAMES_AND_CONTENT, hash_source
from preflight.system.threads import run_in_thread


def identify(inputs: TaskInputs, plan: TargetPlan, results: Sequence[ItemResult]) -> TaskChange:
    """Return the change that a task makes with these checked items."""
    spec, is_plugin = inputs.spec, inputs.module.executable is not None
    items = [inputs.items.loop.values[each.index] for each in results if inputs.items.is_loop]
    diffs = [diff for each in results for diff in each.changes]
    return TaskChange(
        task=spec.key,
        name=spec.name,
        values=frozenset(_digest([spec.key, value]) for value in _values_read(inputs, plan)),
        items=frozenset(_digest([spec.key, item]) for item in items),
        diffs=frozenset(_digest([spec.key, _added_lines(diff)]) for diff in diffs if is_plugin),
        files=frozenset(_digest([ntpath.basename(d.path), d.after]) for d in diffs if d.after),
        is_handler=bool(spec.on_change),
        only_deletes=bool(diffs) and all(diff.after is None for diff in diffs),
    )


async def hash_sources(inputs: TaskInputs) -> Sources:
    """Hash what a task reads, to notice an edit during the rollout. Nothing here is stored."""
    digests: Sources = {}
    selections = _selections(inputs)
    for _, name in _source_names(inputs):
        path = inputs.resolve(name)
        if name not in selections:
            digests[_printable(path)] = await inputs.digest(name)
            continue
        for patterns in selections[name]:
            select = partial(inputs.names_without, patterns)
            key = source_key(_printable(path), _digest(patterns))
            digests[key] = await hash_source(path, NAMES_AND_CONTENT._replace(select=select))
    if (plugin := inputs.module.executable) is not None:
        own_files = await run_in_thread(inputs.module.own_digests)
        digests[_printable(plugin)] = _digest([await hash_source(plugin), own_files])
    return digests


def _selections(inputs: TaskInputs) -> dict[str, set[tuple[str, ...]]]:
    """Return each source's rendered lists of exclude patterns. A loop's items may differ in them.

    A source is missing if its module excludes nothing, or if the patterns are not known yet. No
    other param is rendered, because it may need the result of a task that has not run yet.
    """
    selections: dict[str, set[tuple[str, ...]]] = {}
    if (folder := inputs.module.sources.folder) is None:
        return selections
    params = [
        param
        for param in inputs.spec.params
        if param == folder.exclude_param or inputs.is_source(param)
    ]
    with suppress(PreflightError):  # reported when the task runs
        for _, args in inputs.items.runnable(params):
            patterns = tuple(texts_in(args.get(folder.exclude_param)))
            for _, name in inputs.sources(args):
                selections.setdefault(name, set()).add(patterns)
    return selections


def _added_lines(diff: Change) -> list[str]:
    """Leave out the path and the other lines, which may be a machine's own."""
    old = set((diff.before or "").splitlines())
    return [line for line in (diff.after or "").splitlines() if line not in old]


def _values_read(inputs: TaskInputs, plan: TargetPlan) -> Iterator[object]:
    """Yield what may differ between targets. The text of a task is the same for all of them."""
    spec = inputs.spec
    texts = [*texts_of(replace(spec, name="")), *map(Text, texts_in(inputs.module.config))]
    for param, name in _source_names(inputs):
        yield "source", name
        if (
            param in inputs.module.sources.templates
            and (text := inputs.template_text(name)) is not None
        ):
            texts.append(Text(text, spec.item_names, file=True))
    try:
        variables = task_vars(plan.vars, spec, texts)
    except PreflightError:  # an invalid template, which fails the task only if it is used
        variables = inputs.scope.vars
    yield from _leaves(variables, ("vars",))
    if may_read_inventory(texts, variables):
        yield from inputs.inventory_values(inputs.template_texts(inputs.param_sources()))
    source = "\n".join([*(each.text for each in texts), *texts_in(variables)])
    if "groups" in source or ("group_names" in source and "group_names" not in plan.vars):
        yield "groups", sorted(plan.host.groups)


def _leaves(values: Mapping[str, object], path: tuple[str, ...]) -> Iterator[object]:
    """Yield each value with its path, so that a target's own entry disguises no shared one."""
    for key, value in values.items():
        if nested := as_dict(value):
            yield from _leaves(nested, (*path, key))
        else:
            yield (*path, key), value


def _source_names(inputs: TaskInputs) -> Iterator[tuple[str, str]]:
    for param, names in (inputs.param_sources() | inputs.reported_sources()).items():
        if inputs.is_source(param):  # a plugin's other params may name files that it writes
            yield from ((param, name) for name in names)


def _printable(path: Path) -> str:
    return os.fsencode(path).decode("utf-8", "backslashreplace")


def _digest(value: object) -> str:
    return hashlib.sha256(canonical_json(value)).hexdigest()[:16]
