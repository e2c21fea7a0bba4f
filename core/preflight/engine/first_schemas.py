"""Validate the params of plugins whose schemas are not cached yet, before a run changes anything.

A plugin normally starts at its first task, when earlier tasks have already made their changes.
Later runs have the plugin's schemas in a cache, and refuse bad params at once. So that the first
run does the same, the command line calls :func:`tasks_without_schema` and
:func:`refuse_bad_params`, which starts each such plugin once, without a target.

This must never refuse a run that could have succeeded. Therefore:

- only tasks that are certain to run are validated;
- a plugin that an earlier task may rebuild is left out, since its schemas may change;
- a failed start is left for the plugin's task to report, since an earlier task may repair the
  plugin.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from preflight.engine.preparation import Prepared
from preflight.engine.warning_scope import refusal_of_run
from preflight.errors import PreflightError, Problem, sort_problems
from preflight.interfaces.effects import on_path, overlaps
from preflight.modules import BUILTINS, is_builtin
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plugins import timeouts
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.inspection import inspect
from preflight.plugins.own_files import own_files
from preflight.plugins.schema import InvalidSchemaError, Schema
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.plugin_sources import is_command_line
from preflight.templating.template import has_template
from preflight.validation.prerender import later_items, prerender, prerender_item
from preflight.validation.tasks import is_certain_to_run

if TYPE_CHECKING:
    from preflight.plugins.protocol import Handshake


def tasks_without_schema(prepared: Prepared) -> list[TaskSpec]:
    """Return the tasks of uncached plugins that are certain to run, and whose failure counts."""
    request, discovery = prepared.request, prepared.discovery
    if request.health == "only" or is_command_line(prepared.playbook.path.parent):
        return []  # nothing changes before these tasks
    cache, used = DescriptorCache(), {task.module for task in prepared.playbook.tasks}
    uncached = {
        plugin.name: plugin
        for plugin in filter(None, map(discovery.get, used))
        if not plugin.problem and (request.bundle or cache.get(plugin) is None)
    }
    if not uncached:
        return []
    rewritten = set(_rewritten_plugins(prepared, uncached))
    return certain_tasks(prepared.plans, uncached.keys() - rewritten)


def certain_tasks(plans: Sequence[TargetPlan], plugins: Collection[str]) -> list[TaskSpec]:
    """Return the tasks of ``plugins`` that are certain to run on a target, and must not fail."""
    found: dict[str, TaskSpec] = {}
    for plan in plans:
        renderer = OfflineRenderer(plan.vars)
        for task in plan.all_tasks:
            is_new = task.key not in found and task.key not in plan.skipped_by_tag
            if task.module in plugins and is_new and is_certain_to_run(task, renderer):
                found[task.key] = task
    return list(found.values())


def _rewritten_plugins(
    prepared: Prepared, plugins: Mapping[str, DiscoveredPlugin]
) -> Iterator[str]:
    """Yield the plugins that a task on the controller may rebuild before their first task."""
    if prepared.request.bundle:  # its plugins are in a temporary folder
        return
    for plan in prepared.plans:
        if plan.host.transport != "local":
            continue
        renderer = OfflineRenderer(plan.vars)
        not_started = dict(plugins)  # the plugins whose first task is still to come
        for task in plan.tasks:
            if task.key in plan.skipped_by_tag or renderer.is_disabled(task):
                continue
            not_started.pop(task.module, None)
            if not is_builtin(task.module, prepared.discovery.names):
                continue
            for name, plugin in list(not_started.items()):
                if _may_write(task, plugin, renderer):
                    del not_started[name]
                    yield plugin.name


def _may_write(task: TaskSpec, plugin: DiscoveredPlugin, renderer: OfflineRenderer) -> bool:
    """Return whether a task of a built-in module may change one of a plugin's files."""
    builtin = BUILTINS[task.module]
    if builtin.is_command:
        return not task.read_only
    if not builtin.creates_files:
        return False
    paths = (plugin.path, *own_files(plugin.path).paths)
    files = [touch for path in paths for touch in on_path("reads", os.path.realpath(path))]
    files += on_path("reads", os.path.abspath(plugin.path))
    try:
        items = [prerender(task, renderer)]
        items += [prerender_item(task, renderer, scope) for _, scope in later_items(task, renderer)]
    except PreflightError:
        return False
    for change in (change for item in items for change in builtin.effects(item.params).changes):
        # A path that cannot be rendered yet may be any file.
        if has_template(change.path):
            return True
        path = change.path and os.path.realpath(os.path.expanduser(change.path))
        touches = (change, *on_path(change.verb, path))
        if any(overlaps(touch, file) for touch in touches for file in files):
            return True
    return False


async def refuse_bad_params(
    prepared: Prepared, tasks: Sequence[TaskSpec], notify: Callable[[str], None]
) -> None:
    """Start the plugins of ``tasks``. Raises :class:`ConfigError` if their schemas reject any.

    ``notify`` is told of a slow start, as when dependencies are installed.
    """
    names = dict.fromkeys(task.module for task in tasks)
    waiting = f"waiting for plugins to start, to validate their params: {', '.join(names)}"
    notice = asyncio.get_running_loop().call_later(timeouts.SLOW_START_S, notify, waiting)
    try:
        inspections = await inspect(
            list(filter(None, map(prepared.discovery.get, names))),
            emit=lambda _: None,
            settings=prepared.settings,
            descriptors=None if prepared.request.bundle else DescriptorCache(),
        )
    finally:
        notice.cancel()
    # The handshakes are used directly, since the cache may not be writable.
    handshakes = {each.plugin.name: each.handshake for each in inspections if each.handshake}
    refuse_violations(prepared, prepared.plans, tasks, handshakes)


def refuse_violations(
    prepared: Prepared,
    plans: Sequence[TargetPlan],
    tasks: Sequence[TaskSpec],
    handshakes: Mapping[str, Handshake],
) -> None:
    """Raise :class:`ConfigError` if a plugin's schemas reject its config or one of ``tasks``."""
    if problems := schema_violations(prepared, plans, tasks, handshakes):
        raise refusal_of_run(prepared, problems)


def schema_violations(
    prepared: Prepared,
    plans: Sequence[TargetPlan],
    tasks: Sequence[TaskSpec],
    handshakes: Mapping[str, Handshake],
) -> list[Problem]:
    """Return what the plugins' schemas reject in ``tasks``, and in those plugins' configs."""
    playbook, renderer = prepared.playbook, OfflineRenderer.shared_by(plans)
    problems: list[Problem] = []
    for name, handshake in handshakes.items():
        if not any(task.module == name for task in tasks):
            continue  # the plugin may never start, and then its config does not matter
        with suppress(InvalidSchemaError):  # the run warns of it
            schema = Schema(handshake.config_schema or {})
            for message in schema.early_violations(playbook.plugins.get(name, {})):
                text = f"plugins.{name}.config: {message}"
                problems.append(Problem(text, file=str(playbook.path)))
        with suppress(InvalidSchemaError):
            schema = Schema(handshake.params_schema or {})
            for task in (task for task in tasks if task.module == name):
                with suppress(PreflightError):  # a template's error is not about the schema
                    errors = schema.early_violations(prerender(task, renderer).params)
                    problems += [task.problem(f"{name}: {message}") for message in errors]
    return sort_problems(problems)
