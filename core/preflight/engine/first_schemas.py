"""Start the plugins that a run knows too little about, before the run changes anything.

A plugin normally starts at its first task, when earlier tasks have already made their changes.
Later runs have the plugin's schemas in a cache, and refuse bad params at once. So that the first
run does the same, the command line calls :func:`early_starts` and :func:`start_early`, which starts
each such plugin once, without a target. An apply is also refused if that start fails.

This must not refuse a run that could have succeeded. Therefore:

- only tasks that are certain to run count, and for a failed start also the handlers that a change
  would trigger;
- the params of a plugin that an earlier task may rebuild are not validated, since its schemas may
  change;
- a start that timed out refuses nothing, and a task can waive a failed start, since an earlier task
  may repair the plugin.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from preflight.engine.preparation import Prepared
from preflight.engine.warning_scope import refusal_of_run
from preflight.errors import PreflightError, Problem, Reason, sort_problems
from preflight.interfaces.effects import on_path, overlaps
from preflight.modules import BUILTINS, is_builtin
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plugins import timeouts
from preflight.plugins.descriptors import Descriptor, DescriptorCache
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.inspection import Inspection, inspect
from preflight.plugins.last_known import last_failure
from preflight.plugins.own_files import own_files
from preflight.plugins.schema import InvalidSchemaError, Schema
from preflight.project.playbook.ad_hoc import PLUGIN_RUN
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.plugin_sources import is_command_line
from preflight.templating.template import has_template
from preflight.validation.prerender import later_items, prerender, prerender_item
from preflight.validation.tasks import is_certain_to_run
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.plugins.protocol import Handshake

_STDERR_LINES = 4  # in Python, these have the file and the line of an error


class EarlyStart(NamedTuple):
    """A plugin to start before the run.

    The params of ``to_validate`` must fit its schema. If it does not start, the run is refused at
    the task ``needed_by``, if there is one.
    """

    plugin: DiscoveredPlugin
    to_validate: list[TaskSpec]
    needed_by: TaskSpec | None


def early_starts(prepared: Prepared) -> list[EarlyStart]:
    """Return the plugins that the run needs, and that are uncached or failed their last start."""
    request = prepared.request
    cache, plugins = DescriptorCache(), _plugins_to_validate(prepared)
    uncached = {it.name: it for it in plugins if request.bundle or cache.get(it) is None}
    doubtful = {it.name: it for it in plugins if it.name in uncached or last_failure(it.path)}
    if not doubtful:
        return []
    rewrites = list(_rewriting_tasks(prepared, doubtful))
    starts: list[EarlyStart] = []
    for name, plugin in doubtful.items():
        rewriting = [task for rewritten, task in rewrites if rewritten == name]
        is_validated = name in uncached and not rewriting
        tasks = certain_tasks(prepared.plans, [name]) if is_validated else []
        # Any command may rebuild a plugin, but few do. A task that names its file is meant to.
        is_replaced = not all(BUILTINS[task.module].is_command for task in rewriting)
        needed_by = None if is_replaced else _task_after_a_change(prepared, name)
        if tasks or needed_by:
            starts.append(EarlyStart(plugin, tasks, needed_by))
    return starts


def _plugins_to_validate(prepared: Prepared) -> list[DiscoveredPlugin]:
    playbook = prepared.playbook
    is_plugin_run = is_command_line(playbook.path.parent) and playbook.name.startswith(PLUGIN_RUN)
    if prepared.request.health == "only" or is_plugin_run:
        return []  # nothing changes before these tasks
    used = dict.fromkeys(task.module for task in prepared.playbook.tasks)
    return [it for it in map(prepared.discovery.get, used) if it and not it.problem]


def _task_after_a_change(prepared: Prepared, plugin: str) -> TaskSpec | None:
    """Return the first task at which a failed start would leave a machine half changed, if any."""
    name = Warn.PLUGIN_CANNOT_START
    if prepared.request.dry_run or not prepared.warning_policy.is_error(name):
        return None
    if any(it.module == plugin and name in it.ignored_warnings for it in prepared.playbook.tasks):
        return None

    def begins_with_plugin(plan: TargetPlan) -> bool:
        first = next(iter(plan.tasks_of_run), None)
        if first is None or first.module != plugin or first.background:
            return False
        return is_certain_to_run(first, OfflineRenderer(plan.vars))

    at_risk = [plan for plan in prepared.plans if not begins_with_plugin(plan)]
    handlers = (task for plan in at_risk for task in _handlers_that_may_run(plan, plugin))
    return next(chain(certain_tasks(at_risk, [plugin]), handlers), None)


def _handlers_that_may_run(plan: TargetPlan, plugin: str) -> Iterator[TaskSpec]:
    """Yield the plugin's handlers that a task of this run can trigger, and that then must run."""
    renderer, tasks = OfflineRenderer(plan.vars), plan.tasks_of_run
    for handler in (task for task in tasks if task.module == plugin and task.on_change):
        causes = (task for task in tasks if task.key in handler.on_change)
        can_be_triggered = not all(map(renderer.is_disabled, causes))
        if can_be_triggered and is_certain_to_run(replace(handler, on_change=[]), renderer):
            yield handler


def certain_tasks(plans: Sequence[TargetPlan], plugins: Collection[str]) -> list[TaskSpec]:
    """Return the tasks of ``plugins`` that are certain to run on a target, and must not fail."""
    found: dict[str, TaskSpec] = {}
    for plan in plans:
        renderer = OfflineRenderer(plan.vars)
        for task in plan.tasks_of_run:
            is_new = task.key not in found
            if task.module in plugins and is_new and is_certain_to_run(task, renderer):
                found[task.key] = task
    return list(found.values())


def _rewriting_tasks(
    prepared: Prepared, plugins: Mapping[str, DiscoveredPlugin]
) -> Iterator[tuple[str, TaskSpec]]:
    """Yield each plugin and task on the controller that may rebuild it before its first task."""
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
            for name, plugin in not_started.items():
                if _may_write(task, plugin, renderer):
                    yield name, task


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


async def start_early(
    prepared: Prepared, starts: Sequence[EarlyStart], notify: Callable[[str], None]
) -> None:
    """Start the plugins. Raises :class:`ConfigError` if one fails, or if its schemas reject a task.

    ``notify`` is told of a slow start, as when dependencies are installed.
    """
    plugins = [start.plugin for start in starts]
    names = ", ".join(plugin.name for plugin in plugins)
    waiting = f"waiting for plugins to start, to validate their params: {names}"
    notice = asyncio.get_running_loop().call_later(timeouts.SLOW_START_S, notify, waiting)
    try:
        inspections = await inspect(plugins, emit=lambda _: None, settings=prepared.settings)
    finally:
        notice.cancel()
    handshakes: dict[str, Handshake] = {}  # used directly, since the cache may not be writable
    failures: list[NamedWarning] = []
    for start, inspection in zip(starts, inspections, strict=True):
        if inspection.handshake is None:
            if start.needed_by and inspection.reason != Reason.PLUGIN_INIT_TIMEOUT:
                failures.append(start.needed_by.warning(_cannot_start(inspection)))
        elif start.to_validate:
            handshakes[start.plugin.name] = inspection.handshake
            if not prepared.request.bundle:
                DescriptorCache().put(start.plugin, inspection.handshake)
    tasks = [task for start in starts for task in start.to_validate]
    refuse_violations(prepared, prepared.plans, tasks, handshakes)
    prepared.warning_policy.sift(failures)


def _cannot_start(inspection: Inspection) -> NamedWarning:
    name = Warn.PLUGIN_CANNOT_START
    cause = inspection.error_line
    lines = [line.strip() for line in inspection.stderr_tail[-_STDERR_LINES:]]
    if lines := [line for line in lines if line.strip("^~") and line not in cause]:
        cause += f" (stderr: {' | '.join(lines)})"  # a problem is shown on one line
    return name.saying(
        f"plugin {inspection.plugin.name} cannot start: {cause}. Fix the plugin. "
        f"If an earlier task repairs it, add ignore_warnings: [{name}] to this task"
    )


def refuse_violations(
    prepared: Prepared,
    plans: Sequence[TargetPlan],
    tasks: Sequence[TaskSpec],
    handshakes: Mapping[str, Handshake],
) -> None:
    """Raise :class:`ConfigError` if a plugin's schemas reject its config or one of ``tasks``."""
    problems = schema_violations(prepared, plans, tasks, handshakes)
    if problems := problems + _errors_among(prepared, _path_warnings(prepared, plans, handshakes)):
        raise refusal_of_run(prepared, problems)


def cached_path_errors(prepared: Prepared) -> list[Problem]:
    """Return the undeclared paths that refuse the run, for the plugins whose schemas are cached."""
    return _errors_among(prepared, cached_path_warnings(prepared))


def cached_path_warnings(prepared: Prepared) -> list[NamedWarning]:
    """Return those undeclared paths whatever their level, as ``validate`` reports them."""
    cache = DescriptorCache()
    cached = {it.name: found for it in _plugins_to_validate(prepared) if (found := cache.get(it))}
    return _path_warnings(prepared, prepared.plans, cached)


def _path_warnings(
    prepared: Prepared, plans: Sequence[TargetPlan], schemas: Mapping[str, Handshake | Descriptor]
) -> list[NamedWarning]:
    if not schemas:
        return []
    from preflight.validation.plugin_paths import undeclared_paths  # most runs have no plugin

    warnings: list[NamedWarning] = []
    for name, of in schemas.items():
        if plugin := prepared.discovery.get(name):
            warnings += undeclared_paths(
                prepared.playbook, plans, plugin, of.params_schema, of.config_schema
            )
    return warnings


def _errors_among(prepared: Prepared, warnings: list[NamedWarning]) -> list[Problem]:
    return list(prepared.warning_policy.refusal([], warnings).problems)  # the task shows the rest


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
