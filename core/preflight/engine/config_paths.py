"""Find out which keys of its config each plugin declares as paths on the controller.

Only those count as sources: another key may name a cache, or credentials that no bundle should
hold. Sources are hashed before a task starts its plugin, and must be the same on a computer that
has never run it. So a plugin whose handshake is not cached is asked first.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from pathlib import Path

from msgspec.structs import replace

from preflight.engine.preparation import Prepared
from preflight.parsing.nested import texts_in
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.inspection import inspect
from preflight.project.playbook.model import playbook_folders
from preflight.project.playbook.plugin_sources import SourceLookup, declared_paths, may_be_path
from preflight.system import packed
from preflight.templating.scope import has_template


def plugins_with_config_files(prepared: Prepared) -> list[DiscoveredPlugin]:
    """Return the plugins that the run uses, and whose config may name a file."""
    names = {name for name in prepared.playbook.plugins if _may_name_files(prepared, name)}
    if names:
        names &= {task.module for plan in prepared.plans for task in plan.all_tasks}
    return [plugin for plugin in prepared.discovery.plugins if plugin.name in names]


async def with_config_paths(
    prepared: Prepared,
    plugins: Sequence[DiscoveredPlugin],
    on_unknown: Callable[[str], None] = lambda _: None,
) -> Prepared:
    """Fill in the ``config_paths`` of ``plugins``, and start those that are not cached to do so.

    ``on_unknown`` gets the name of a plugin that cannot be asked.
    """
    now = time.time()
    completed: list[DiscoveredPlugin] = []
    for plugin in prepared.discovery.plugins:
        if any(plugin.name == other.name for other in plugins):
            paths = await _declared(prepared, plugin, on_unknown)
            completed.append(replace(plugin, config_paths=paths, run_began_at=now))
        else:
            completed.append(plugin)
    return replace(prepared, discovery=replace(prepared.discovery, plugins=completed))


def _may_name_files(prepared: Prepared, plugin: str) -> bool:
    lookup = SourceLookup(playbook_folders(prepared.playbook.path), Path())
    return any(
        has_template(text) or (text and may_be_path(text) and packed.exists(lookup.find(text)))
        for text in texts_in(prepared.playbook.plugins[plugin])
    )


async def _declared(
    prepared: Prepared, plugin: DiscoveredPlugin, on_unknown: Callable[[str], None]
) -> tuple[str, ...]:
    cache = DescriptorCache()
    if cached := cache.get(plugin):
        return declared_paths(cached.config_schema)
    (inspection,) = await inspect(
        [plugin], emit=lambda _: None, settings=prepared.settings, descriptors=cache
    )
    if inspection.handshake:
        return declared_paths(inspection.handshake.config_schema)
    on_unknown(plugin.name)
    return declared_paths(cache.last_known(plugin.path).config_schema)
