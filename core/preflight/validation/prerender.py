"""Render the params of a task before connecting, so that their values can be validated."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from msgspec.structs import replace

from preflight.plan.offline import OfflineRenderer, Rendered
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.loop_items import loop_values
from preflight.templating.scope import Scope

_MAX_ITEMS = 1000  # validated per loop, since every run begins with that


def prerender(task: TaskSpec, renderer: OfflineRenderer) -> TaskSpec:
    """Return the task with its known params rendered, and the others as they are written.

    A loop uses its first item. Raises :class:`PreflightError` if ``for_each`` is not a list, or
    if a template would fail on every target.
    """
    items = renderer.for_each(task)
    if not items.is_known:
        return task
    if task.for_each is not None and not loop_values(task, renderer.scopes.of(task)):
        return task
    return prerender_item(task, renderer, next(renderer.item_scopes(task, items.value)))


def later_items(task: TaskSpec, renderer: OfflineRenderer) -> Iterator[tuple[int, Scope]]:
    """Yield the number and scope of each item after a loop's first that is certain to run."""
    return ((index + 1, scope) for index, scope in certain_items(task, renderer) if index)


def certain_items(task: TaskSpec, renderer: OfflineRenderer) -> Iterator[tuple[int, Scope]]:
    """Yield the index and scope of each item that is certain to run."""
    items = renderer.for_each(task)
    if not items.is_known:
        return
    for index, scope in islice(enumerate(renderer.item_scopes(task, items.value)), _MAX_ITEMS):
        runs = renderer.runs(task, scope)
        if runs.is_known and runs.value:
            yield index, scope


def prerender_item(task: TaskSpec, renderer: OfflineRenderer, scope: Scope) -> TaskSpec:
    """Like :func:`prerender`, for the item in ``scope``."""
    params = dict(task.params)
    for name, written in task.params.items():
        rendered = renderer.value(written, scope)
        if rendered.error is not None and _fails_everywhere(rendered):
            raise rendered.error
        if rendered.is_known:
            params[name] = rendered.value
    return replace(task, params=params)


def _fails_everywhere(rendered: Rendered) -> bool:
    """Return whether an error is certain. Undefined variables have a report of their own."""
    from jinja2 import UndefinedError  # slow, and many playbooks have no template

    cause = rendered.error and rendered.error.__cause__
    return rendered.is_exact and not isinstance(cause, UndefinedError)
