"""Work out where release 0.7.0 runs the plugins of a bundle.

That release chose a folder for each call, from which the call's sources opened as written. Its
bundles rely on that. Today a plugin has one process, so in a bundle of 0.7.0 it gets the one folder
that suits its calls best.

Such a bundle names 0.7.0 in ``made_by``. If a plugin's tasks need different folders, the plugin
runs where most of their files open, and the remaining sources arrive as full paths. Files in params
that cannot arrive as a full path count first.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from msgspec.structs import replace

from preflight.bundles.dependencies import Dependencies, PluginCall, PluginText
from preflight.bundles.unpacking import UnpackedBundle
from preflight.plan.planner import TargetPlan
from preflight.plugins.discovery import Discovery
from preflight.project.playbook.model import bundled_name, resolve_source
from preflight.project.playbook.plugin_sources import DESTINATION_PARAM
from preflight.system import packed

_MADE_BY_0_7 = "preflight-tui 0.7.0"

NamedFile = tuple[str, Path]
"""A relative name as it is written, and the file that it means."""


def placed_as_staged(discovery: Discovery, bundle: UnpackedBundle, plan: TargetPlan) -> Discovery:
    """Give each plugin of a bundle of 0.7.0 the folder from which its params open as written."""
    if bundle.manifest.made_by != _MADE_BY_0_7:
        return discovery
    tasks = [task for task in plan.all_tasks if task.module in discovery.names]
    calls = Dependencies(
        replace(plan, tasks=tasks, health=[]),
        bundle.manifest.target,
        bundle.playbook.path,
        sources={},
        secret_names=(),
        start=bundle.start,
        plugin_folder=bundle.start,
        configs=bundle.playbook.plugins,
    ).plugin_calls
    plugins = [
        replace(plugin, folder=_shared_folder(calls.get(plugin.name, []), bundle.start))
        for plugin in discovery.plugins
    ]
    return replace(discovery, plugins=plugins)


def _shared_folder(calls: Sequence[PluginCall], start: Path) -> Path:
    """Return the folder from which one process opens the most of what it opened in 0.7.0.

    A source beside its task counts least, because it can still arrive as a full path.
    """
    folders = [_folder_of(call, start) for call in calls]
    sources, essential = set[NamedFile](), set[NamedFile]()
    for call, folder in zip(calls, folders, strict=True):
        sources |= _sources(call.texts)
        essential |= _other_files(call.texts, folder)
        essential |= _sources(text for text in call.texts if not _is_beside_task(text))
    return min(
        dict.fromkeys([*folders, start]),
        key=lambda folder: (_count_missed(essential, folder), _count_missed(sources, folder)),
    )


def _folder_of(call: PluginCall, start: Path) -> Path:
    """Return the first folder from which all files of a call open, or else ``start``."""
    files = _sources(call.texts) | _other_files(call.params, start)
    folders = (Path(os.path.abspath(each)) for each in (start, *call.folders))
    return next((each for each in folders if not _count_missed(files, each)), start)


def _is_beside_task(text: PluginText) -> bool:
    return packed.exists(resolve_source(text.name, text.lookup.folders))


def _sources(texts: Iterable[PluginText]) -> set[NamedFile]:
    return _existing((text.name, text.lookup.find(text.name)) for text in texts if text.is_source)


def _other_files(texts: Iterable[PluginText], folder: Path) -> set[NamedFile]:
    """Return what the texts that are neither source nor destination name in ``folder``."""
    return _existing(
        (text.name, Path(os.path.abspath(folder / text.name)))
        for text in texts
        if text.name.strip("./")
        and not (text.is_source or any(map(DESTINATION_PARAM.search, text.keys[:1])))
    )


def _existing(files: Iterable[NamedFile]) -> set[NamedFile]:
    return {(name, path) for name, path in files if not bundled_name(name) and packed.exists(path)}


def _count_missed(files: Iterable[NamedFile], folder: Path) -> int:
    """Count the files whose name does not lead to them from ``folder``."""
    return sum(
        not folder.is_dir() or os.path.realpath(folder / name) != os.path.realpath(path)
        for name, path in files
    )
