"""Find, before a run, the undeclared paths in a plugin's params that would fail their task."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.errors import PreflightError
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.project.playbook.model import Playbook, TaskSpec, playbook_folders
from preflight.project.playbook.plugin_sources import SourceLookup
from preflight.validation.prerender import later_items, prerender, prerender_item
from preflight.validation.tasks import is_certain_to_run
from preflight.warnings import NamedWarning


def undeclared_paths(
    playbook: Playbook,
    plans: Sequence[TargetPlan],
    plugin: DiscoveredPlugin,
    params_schema: object,
    config_schema: object,
) -> Iterator[NamedWarning]:
    """Yield ``plugin_path_undeclared`` for the plugin's tasks that are certain to run."""
    if plugin.expects_full_paths:
        return

    def find(
        task: TaskSpec, values: dict[str, object], schema: object, folders: Sequence[Path]
    ) -> Iterator[NamedWarning]:
        lookup = SourceLookup(folders, plugin.last_source_folder)
        return map(task.warning, lookup.undeclared_paths(values, schema, plugin.folder))

    config = dict(playbook.plugins.get(plugin.name, {}))
    seen: set[tuple[str, str]] = set()  # most targets have the same params
    for plan in plans:
        renderer = OfflineRenderer(plan.vars)
        tasks = [task for task in plan.tasks_of_run if task.module == plugin.name]
        for task in tasks:
            for params in _certain_params(task, renderer):
                if (identity := (task.key, repr(params))) in seen:
                    continue
                seen.add(identity)
                yield from find(task, params, params_schema, task.folders(playbook.path))
                if task is tasks[0]:  # it starts the plugin
                    yield from find(task, config, config_schema, playbook_folders(playbook.path))


def _certain_params(task: TaskSpec, renderer: OfflineRenderer) -> Iterator[dict[str, object]]:
    """Yield the params of each item that is certain to run, rendered as far as they are known."""
    if is_certain_to_run(task, renderer):
        with suppress(PreflightError):  # a template's error has a report of its own
            yield dict(prerender(task, renderer).params)
            for _, scope in later_items(task, renderer):
                yield dict(prerender_item(task, renderer, scope).params)
