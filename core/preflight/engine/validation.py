"""Combine the offline validators into the checks for a run and for ``validate``."""

from __future__ import annotations

from collections.abc import Iterator

from preflight.engine.preparation import Prepared
from preflight.errors import Problem
from preflight.plugins.descriptors import CachedSchemas, DescriptorCache, may_become
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.project.parsing.source import read_source
from preflight.project.root import CONFIG_NAME
from preflight.validation.lint import duplicate_addresses, misnamed_address_vars, misread_values
from preflight.validation.secrets import (
    invalid_recipients,
    plaintext_passwords,
    recipient_mismatches,
    validate_secrets,
)
from preflight.validation.tasks import (
    known_param_problems,
    missing_keys,
    source_warnings,
    unsupported_tasks,
)
from preflight.validation.template_files import template_files, template_problems
from preflight.validation.variables import undefined_vars


def blocking_errors(prepared: Prepared) -> list[Problem]:
    """Return the errors that prevent a run. A variable that only some targets lack is not one."""
    _ask_about_become(prepared)
    files = template_files(prepared.playbook)
    undefined = undefined_vars(prepared.playbook, prepared.plans, on_all=True, files=files)
    params = param_errors(prepared, conditional_sources=True)
    return [*undefined, *template_problems(files), *params]


def _ask_about_become(prepared: Prepared) -> None:
    """Start the plugins of tasks with ``become``, unless they are known to support it."""
    names = {task.module for task in prepared.playbook.tasks if task.become is not None}
    found = (prepared.discovery.get(name) for name in names)
    cache = DescriptorCache()
    plugins = [p for p in found if p is not None and not (cache.get(p) and may_become(p))]
    if plugins:
        _refresh(prepared, *plugins)


def _refresh(prepared: Prepared, *plugins: DiscoveredPlugin) -> str:
    """Start plugins to cache what they declare today. Return the first error, or ""."""
    import asyncio
    from concurrent.futures import ThreadPoolExecutor

    from preflight.plugins.inspection import inspect

    asking = inspect(
        plugins, emit=lambda _: None, settings=prepared.settings, descriptors=DescriptorCache()
    )
    with ThreadPoolExecutor(1) as thread:  # the caller may be running a loop
        inspections = thread.submit(asyncio.run, asking).result()
    return next((inspection.error for inspection in inspections if inspection.error), "")


def all_errors(prepared: Prepared) -> list[Problem]:
    """Return the errors that affect at least one target."""
    files = template_files(prepared.playbook)
    undefined = undefined_vars(prepared.playbook, prepared.plans, files=files)
    secrets, _ = validate_secrets(prepared.plans, prepared.vault, prepared.playbook)
    # Without an inventory, the platforms that the playbook is meant for are unknown.
    plans = prepared.plans if prepared.project.has_inventory else []
    unsupported = unsupported_tasks(prepared.playbook, prepared.discovery, plans)
    keys = missing_keys(prepared.plans)
    invalid = [*undefined, *template_problems(files), *param_errors(prepared)]
    return [*invalid, *unsupported, *keys, *secrets]


def all_warnings(prepared: Prepared) -> list[Problem]:
    """Return all warnings, including those that only ``validate`` reports."""
    _, secret_warnings = validate_secrets(prepared.plans, prepared.vault, prepared.playbook)
    tasks = prepared.playbook.tasks
    config = prepared.project.folder / CONFIG_NAME
    files = dict.fromkeys([prepared.playbook.path, *(task.file for task in tasks), config])
    sources = [read_source(path) for path in files if path.is_file()]
    sources += prepared.project.sources
    misread = (problem for source in sources for problem in misread_values(source))
    hosts = [plan.host for plan in prepared.plans]
    host_warnings = [*duplicate_addresses(hosts), *misnamed_address_vars(hosts)]
    recipient_warnings = [
        *invalid_recipients(prepared.vault),
        *recipient_mismatches(prepared.vault),
    ]
    playbook_warnings = [*prepared.warnings(), *misread, *plaintext_passwords(sources)]
    return [
        *secret_warnings,
        *recipient_warnings,
        *playbook_warnings,
        *source_warnings(prepared.playbook, prepared.discovery, prepared.plans),
        *host_warnings,
        *_unvalidated_plugins(prepared),
    ]


def _unvalidated_plugins(prepared: Prepared) -> Iterator[Problem]:
    """Yield a warning for each plugin whose schema is not cached yet, as in a fresh CI job."""
    descriptors = DescriptorCache()
    for name in dict.fromkeys(task.module for task in prepared.playbook.tasks):
        plugin = prepared.discovery.get(name)
        if plugin is not None and not plugin.problem and descriptors.get(plugin) is None:
            message = f"the params of {name} were not validated: run plugin list once to load them"
            yield Problem(message, file=str(prepared.playbook.path))


def param_errors(prepared: Prepared, *, conditional_sources: bool = False) -> list[Problem]:
    """Return the params that do not match their module's schema, or that undo another task."""
    schemas = CachedSchemas(prepared.discovery, lambda plugin: _refresh(prepared, plugin))
    problems = known_param_problems(
        prepared.playbook,
        prepared.discovery,
        prepared.plans,
        schemas,
        conditional_sources=conditional_sources,
    )
    return [*problems, *prepared.conflicts.errors]
