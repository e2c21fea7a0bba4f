"""Find out which keys of its config each plugin declares as paths on the controller.

Only those count as sources: another key may name a cache, or credentials that no bundle should
hold. Sources are hashed before a task starts its plugin, and must be the same on a computer that
has never run it. So a plugin whose handshake is not cached is asked first.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path

from msgspec.structs import replace

from preflight.engine.preparation import Prepared
from preflight.engine.validation import refresh_descriptors
from preflight.parsing.nested import texts_in
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.project.playbook.model import playbook_folders
from preflight.project.playbook.plugin_sources import SourceLookup, declared_paths, may_be_path
from preflight.system import packed
from preflight.templating.scope import has_template


def with_config_paths(
    prepared: Prepared, on_unknown: Callable[[str], None] = lambda _: None
) -> Prepared:
    """Fill in ``config_paths``. ``on_unknown`` gets the name of a plugin that cannot be asked."""
    names = {name for name in prepared.playbook.plugins if _may_name_files(prepared, name)}
    if not names:
        return prepared
    names &= {task.module for plan in prepared.plans for task in plan.all_tasks}
    now = time.time()
    plugins = [
        replace(plugin, config_paths=_declared(prepared, plugin, on_unknown), run_began_at=now)
        if plugin.name in names
        else plugin
        for plugin in prepared.discovery.plugins
    ]
    return replace(prepared, discovery=replace(prepared.discovery, plugins=plugins))


def _may_name_files(prepared: Prepared, plugin: str) -> bool:
    lookup = SourceLookup(playbook_folders(prepared.playbook.path), Path())
    return any(
        has_template(text) or (text and may_be_path(text) and packed.exists(lookup.find(text)))
        for text in texts_in(prepared.playbook.plugins[plugin])
    )


def _declared(
    prepared: Prepared, plugin: DiscoveredPlugin, on_unknown: Callable[[str], None]
) -> tuple[str, ...]:
    cache = DescriptorCache()
    if cached := cache.get(plugin):
        return declared_paths(cached.config_schema)
    (inspection,) = refresh_descriptors(prepared, plugin)
    if inspection.handshake:
        return declared_paths(inspection.handshake.config_schema)
    on_unknown(plugin.name)
    return declared_paths(cache.last_known(plugin.path).config_schema)
