"""Compute the digests of a task's source files and loop items for the state file.

A run stores them, and later runs and ``status`` compare them with today's. The state identifies a
loop's item by the digest of its value, while a run uses the item's index. The functions for items
convert between the two.
"""

from __future__ import annotations

from collections.abc import Iterable, Set
from contextlib import suppress

from preflight.errors import PreflightError
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.state.digests import CONTENT_SUFFIX, Digests


async def content_digests(inputs: TaskInputs, digests: Digests) -> dict[str, str]:
    """Return a digest of the content behind each source param, across all loop items."""
    params = [param for param in inputs.spec.params if inputs.is_source(param)]
    if not params:
        return {}
    contents: dict[str, list[str]] = {param + CONTENT_SUFFIX: [] for param in params}
    try:
        for index, args in inputs.items.runnable(params):
            for param, name in inputs.sources(args):
                if param in inputs.module.sources.templates:
                    content = inputs.rendered_template(index, name)
                else:
                    content = await inputs.snapshot(name, digests.folders)
                contents[param + CONTENT_SUFFIX].append(digests.of_value(content))
    except PreflightError:  # reported when the task runs
        return {}
    return digests.of(contents)


def item_digests(inputs: TaskInputs, digests: Digests) -> dict[int, str]:
    """Return the digests of a loop's items by index, or none if its list is not known."""
    with suppress(PreflightError):  # reported when the task runs
        if inputs.items.is_loop:
            return dict(enumerate(map(digests.of_value, inputs.items.loop.values)))
    return {}


def due_indexes(inputs: TaskInputs, digests: Digests, due_items: Iterable[str]) -> set[int]:
    """Return today's indexes of the loop items whose digests are in ``due_items``.

    An item is left out if it is no longer in the list, or is not known to be enabled.
    """
    indexes: set[int] = set()
    if due := set(due_items):
        for index, digest in item_digests(inputs, digests).items():
            with suppress(PreflightError):
                if digest in due and inputs.items.is_enabled(index):
                    indexes.add(index)
    return indexes


def registered_items(
    inputs: TaskInputs, digests: Digests | None, indexes: Set[int]
) -> dict[int, str]:
    """Return the digests of the items at ``indexes``, if the task is a loop with ``register``.

    Only then can a handler read the loop's result.
    """
    if digests is None or not inputs.items.is_loop or not inputs.spec.register:
        return {}
    items = enumerate(inputs.items.loop.values)
    return {index: digests.of_value(item) for index, item in items if index in indexes}
