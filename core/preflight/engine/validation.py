"""Combine the offline validators into the checks for a run and for ``validate``."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING

from preflight.advice import Advice
from preflight.engine.first_schemas import cached_path_warnings
from preflight.engine.preparation import Prepared
from preflight.errors import Problem
from preflight.parsing.source import Source
from preflight.plugins.descriptors import (
    CachedSchemas,
    Descriptor,
    DescriptorCache,
    may_become,
    may_validate,
)
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.request import Request, without_values
from preflight.validation.misread_values import ignored_at, misread_values, yaml_sources
from preflight.validation.secrets import (
    invalid_recipients,
    passwords_for_plugins,
    passwords_in_file,
    recipient_mismatches,
    validate_secrets,
)
from preflight.validation.tasks import (
    conditional_param_problems,
    known_param_problems,
    missing_keys,
    source_warnings,
    sources_left_to_the_run,
    unsupported_tasks,
)
from preflight.validation.template_files import template_problems
from preflight.validation.variables import items_in_names, undefined_vars
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.engine.plugin_findings import PluginFindings
    from preflight.validation.plugin_marks import MarkedValues

_FINDINGS = "plugin_findings"  # the key under which a Prepared keeps them


class PluginStartNeededError(Exception):
    """The validation needs an answer from a plugin, but was told not to start any."""


def blocking_errors(prepared: Prepared, *, may_start_plugins: bool = True) -> list[Problem]:
    """Return the errors that prevent a run. A variable that only some targets lack is not one.

    A run that has not claimed its targets yet must not start a plugin, which can take seconds.
    Without ``may_start_plugins``, this raises :class:`PluginStartNeededError` instead.
    """
    playbook, plans, reads = prepared.playbook, prepared.plans, prepared.reads
    in_templates = [
        *undefined_vars(
            playbook, plans, on_all=True, reads=reads, use="certain", project=prepared.project
        ),
        *items_in_names(playbook, plans),
        *template_problems(playbook, plans, reads, "certain", on_all=True),
    ]
    placeholder = _unasked_placeholder(prepared)
    if in_templates or placeholder:  # the run is refused anyway, and will never need a claim
        may_start_plugins = True
    _ask_about_become(prepared, may_start=may_start_plugins)
    params = param_errors(prepared, is_run=True, may_start_plugins=may_start_plugins)
    return [*in_templates, *params, *placeholder]


def _unasked_placeholder(prepared: Prepared) -> list[Problem]:
    """Keep a playbook that is meant for the machines from the controller of a new project."""
    project = prepared.project
    is_chosen = prepared.request.targets or any(file.targets for file in prepared.playbook.files)
    if is_chosen or not project.has_only_placeholders:
        return []
    fix = "add one with n in preflight-tui, or in preflight.yml"
    fix += Advice.CHANGE_CONTROLLER.format(name=project.hosts[0].name)
    return [Problem(f"the inventory has no machine yet: {fix}")]


def _ask_about_become(prepared: Prepared, *, may_start: bool) -> None:
    """Start the plugins of tasks with ``become``, unless they are known to support it."""
    names = {task.module for task in prepared.playbook.tasks if task.become is not None}
    found = (prepared.discovery.get(name) for name in names)
    cache = DescriptorCache()
    plugins = [p for p in found if p is not None and not (cache.get(p) and may_become(p))]
    if plugins:
        _refresh(prepared, *plugins, may_start=may_start)


def _refresh(prepared: Prepared, *plugins: DiscoveredPlugin, may_start: bool) -> str:
    """Start plugins to cache what they declare today. Return the first error, or ""."""
    if not may_start:
        raise PluginStartNeededError
    import asyncio
    from concurrent.futures import ThreadPoolExecutor

    from preflight.plugins.inspection import inspect

    asking = inspect(
        plugins, emit=lambda _: None, settings=prepared.settings, descriptors=DescriptorCache()
    )
    with ThreadPoolExecutor(1) as thread:  # the caller may be running a loop
        inspections = thread.submit(asyncio.run, asking).result()
    return next((each.error for each in inspections if each.error), "")


def validating_plugins(prepared: Prepared) -> list[DiscoveredPlugin]:
    """Return the plugins of the run's tasks that may have ``validate``. A bundle asks none."""
    if prepared.request.bundle or not prepared.discovery.plugins:
        return []
    used = {task.module for plan in prepared.plans for task in plan.selected_tasks}
    return [it for it in prepared.discovery.plugins if it.name in used and may_validate(it)]


def _plugin_findings(prepared: Prepared) -> PluginFindings | None:
    """Ask those plugins, once for both the errors and the warnings."""
    if _FINDINGS not in vars(prepared) and (plugins := validating_plugins(prepared)):
        import asyncio
        from concurrent.futures import ThreadPoolExecutor

        from preflight.engine.plugin_findings import ask_plugins

        with ThreadPoolExecutor(1) as thread:  # the caller may be running a loop
            asking = ask_plugins(prepared, plugins)
            vars(prepared)[_FINDINGS] = thread.submit(asyncio.run, asking).result()
    return vars(prepared).get(_FINDINGS)


def all_errors(prepared: Prepared) -> list[Problem]:
    """Return the errors that affect at least one target."""
    findings = _plugin_findings(prepared)  # first, since that also caches their schemas
    playbook, plans, reads = prepared.playbook, prepared.plans, prepared.reads
    in_templates = [
        *undefined_vars(playbook, plans, reads=reads, use="certain", project=prepared.project),
        *items_in_names(playbook, plans),
        *template_problems(playbook, plans, reads, "certain"),
    ]
    secrets, _ = validate_secrets(prepared.plans, prepared.vault, prepared.playbook)
    # Without an inventory, the platforms that the playbook is meant for are unknown.
    plans = prepared.plans if prepared.project.has_inventory else []
    unsupported = unsupported_tasks(prepared.playbook, prepared.discovery, plans)
    keys = missing_keys(prepared.plans)
    invalid = [*in_templates, *param_errors(prepared), *(findings.errors if findings else ())]
    return [*prepared.bad_inputs.errors, *invalid, *unsupported, *keys, *secrets]


def all_warnings(prepared: Prepared) -> list[NamedWarning]:
    """Return all warnings, including those that only ``validate`` reports."""
    from preflight.validation.action_folders import folder_warnings  # slow import

    folders = folder_warnings(prepared.playbook.path, prepared.plans)
    findings = _plugin_findings(prepared)
    finders = _VALIDATE_ONLY.values()
    found = [warning for find in finders for warning in find(prepared)]
    found += findings.warnings if findings else []
    found += _missing_for_first_machine(prepared)
    found += cached_path_warnings(prepared)
    for source in yaml_sources(prepared.playbook, prepared.project):
        found += misread_values(source, prepared.playbook, prepared.project)
    undefined = [*_undefined_in_optional_templates(prepared), *_undefined_if_enabled(prepared)]
    return [*prepared.warnings(), *found, *undefined, *folders, *prepared.bad_inputs.warnings]


def _undefined_if_enabled(prepared: Prepared) -> Iterator[NamedWarning]:
    """Yield the undefined variables behind a true condition, which a run's ``-e`` may change."""
    playbook, plans, reads = prepared.playbook, prepared.plans, prepared.reads
    found = undefined_vars(playbook, plans, conditional=True, reads=reads, project=prepared.project)
    for problem in found:
        yield playbook.as_warning(Warn.UNDEFINED_NAME, problem, is_advisory=True)


def _undefined_in_optional_templates(prepared: Prepared) -> Iterator[NamedWarning]:
    """Yield the undefined variables that are no error, because their template may not be needed."""
    playbook, plans, reads = prepared.playbook, prepared.plans, prepared.reads
    found = (files for task in playbook.tasks for files in reads.on_any_target(task))
    if paths := {str(f.path) for files in found for f in files.rendered if f.use == "possible"}:
        for problem in undefined_vars(
            playbook, plans, reads=reads, use="possible", each_use=True, project=prepared.project
        ):
            if problem.file in paths:
                yield playbook.as_warning(Warn.UNDEFINED_NAME, problem, is_advisory=True)


def validate_only_errors(prepared: Prepared) -> list[NamedWarning]:
    """Of the warnings that only ``validate`` reports, return those that must stop a run."""
    if prepared.request.bundle:  # it lacks the project's files
        return []
    is_error = prepared.warning_policy.is_error
    finders = [find for name, find in _VALIDATE_ONLY.items() if is_error(name)]
    return [warning for find in finders for warning in find(prepared)]


def _in_sources(
    find: Callable[[Source], Iterable[NamedWarning]], prepared: Prepared
) -> Iterator[NamedWarning]:
    """Yield the warnings about the YAML files, without those that the task around them ignores."""
    for source in yaml_sources(prepared.playbook, prepared.project):
        for warning in find(source):
            if warning.name not in ignored_at(source, warning.pointer):
                yield warning


def _plaintext_passwords(prepared: Prepared) -> Iterator[NamedWarning]:
    playbook, plans, inventory = prepared.playbook, prepared.plans, prepared.project.sources
    find = partial(passwords_in_file, playbook=playbook, plans=plans, inventory=inventory)
    yield from _in_sources(find, prepared)
    if marked := marked_values(prepared):
        yield from passwords_for_plugins(marked, is_bundle=False)


def _deprecated_params(prepared: Prepared) -> Iterator[NamedWarning]:
    if marked := marked_values(prepared):
        yield from marked.deprecations()


def marked_values(prepared: Prepared) -> MarkedValues | None:
    """Return what the cached schemas mark in the playbook, or None if no schema is cached."""
    cached = {name: found for name, found in _descriptors(prepared).items() if found}
    if not cached:
        return None
    from preflight.validation.plugin_marks import MarkedValues  # most runs have no plugin

    return MarkedValues(prepared.playbook, prepared.plans, cached)


def storable_request(prepared: Prepared, seen: Collection[str] = ()) -> Request:
    """Return the request without the ``-e`` values that may reach a plugin's masked param.

    ``seen`` has the values that such params have had during the run.
    """
    masked = {*_masked_values(prepared, with_unknown=True), *seen}
    return without_values(prepared.request, _masked_names(prepared.request, masked))


def masked_override_values(prepared: Prepared) -> list[str]:
    """Return the ``-e`` values that reach a masked param, according to the cached schemas."""
    names = _masked_names(prepared.request, _masked_values(prepared, with_unknown=False))
    pairs = (text.partition("=") for text in prepared.request.overrides)
    return [value for name, _, value in pairs if name in names]


def hide_broken_passwords(prepared: Prepared, problems: Sequence[Problem]) -> None:
    """Reword the errors that quote an ``-e`` as a template, if it may be a plugin's password."""
    for name, _, value in (text.partition("=") for text in prepared.request.overrides):
        quoting = [it for it in problems if "{{" in value and f": {value}: " in it.message]
        if quoting and _descriptors(prepared):
            for problem in quoting:
                problem.message = (
                    f"-e {name} is not a valid template: correct it, or if it is a password, "
                    f"pass it with --secret-var {name}"
                )


def _masked_names(request: Request, masked: Collection[str]) -> set[str]:
    if not masked:
        return {*request.withheld}
    from preflight.validation.masked_overrides import names_with  # most runs have no plugin

    return {*request.withheld, *names_with(masked, request.overrides)}


def _masked_values(prepared: Prepared, *, with_unknown: bool) -> set[str]:
    used = _descriptors(prepared) if prepared.request.overrides else {}
    if not (plugins := {name: found for name, found in used.items() if found or with_unknown}):
        return set()
    from preflight.validation.masked_overrides import masked_values  # most runs have no plugin

    return masked_values(prepared.playbook, prepared.plans, plugins)


def _descriptors(prepared: Prepared) -> dict[str, Descriptor | None]:
    """Return the cached descriptor of each plugin that the playbook uses, if it has one."""
    cache = DescriptorCache()
    plugins = map(
        prepared.discovery.get, dict.fromkeys(it.module for it in prepared.playbook.tasks)
    )
    return {it.name: cache.get(it) for it in plugins if it}


def _unreadable_key(prepared: Prepared) -> list[NamedWarning]:
    return validate_secrets(prepared.plans, prepared.vault, prepared.playbook)[1]


def _wrong_recipients(prepared: Prepared) -> list[NamedWarning]:
    return [*invalid_recipients(prepared.vault), *recipient_mismatches(prepared.vault)]


def _missing_sources(prepared: Prepared) -> Iterator[NamedWarning]:
    for problem in source_warnings(prepared.playbook, prepared.discovery, prepared.plans):
        yield prepared.playbook.as_warning(Warn.MISSING_SOURCE, problem)


def _missing_for_first_machine(prepared: Prepared) -> Iterator[NamedWarning]:
    """A new project's local target stands in for machines, which create no sources."""
    if _unasked_placeholder(prepared):
        for problem in sources_left_to_the_run(
            prepared.playbook, prepared.discovery, prepared.plans
        ):
            warning = prepared.playbook.as_warning(Warn.MISSING_SOURCE, problem)
            warning.is_advisory = True
            yield warning


def _invalid_params(prepared: Prepared) -> Iterator[NamedWarning]:
    playbook = prepared.playbook
    for problem in conditional_param_problems(playbook, prepared.discovery, prepared.plans):
        yield playbook.as_warning(Warn.INVALID_PARAM, problem)
    for problem in template_problems(playbook, prepared.plans, prepared.reads, "possible"):
        yield playbook.as_warning(Warn.INVALID_PARAM, problem)


def _unvalidated_plugins(prepared: Prepared) -> Iterator[NamedWarning]:
    """Yield a warning for each plugin whose schema is not cached yet, as in a fresh CI job."""
    descriptors = DescriptorCache()
    for name in dict.fromkeys(task.module for task in prepared.playbook.tasks):
        plugin = prepared.discovery.get(name)
        if plugin is None or plugin.problem or may_validate(plugin):  # see _plugin_findings
            continue
        if descriptors.get(plugin) is None:
            message = f"the params of {name} were not validated: {_schema_advice(plugin)}"
            yield Warn.PARAMS_NOT_VALIDATED.about(
                Problem(message, file=str(prepared.playbook.path))
            )


def _schema_advice(plugin: DiscoveredPlugin) -> str:
    from preflight.plugins.last_known import last_failure  # slow import

    if failure := last_failure(plugin.path):
        return f"its last start failed ({failure}); after a fix, run plugin info {plugin.name}"
    return "run plugin list once to load them"


# These take too long, or matter too little, to look for before every run.
_VALIDATE_ONLY: dict[Warn, Callable[[Prepared], Iterable[NamedWarning]]] = {
    Warn.SECRET_UNREADABLE: _unreadable_key,
    Warn.WRONG_RECIPIENTS: _wrong_recipients,
    Warn.PLAINTEXT_PASSWORD: _plaintext_passwords,
    Warn.FROM_PLUGIN: _deprecated_params,
    Warn.INVALID_PARAM: _invalid_params,
    Warn.MISSING_SOURCE: _missing_sources,
    Warn.PARAMS_NOT_VALIDATED: _unvalidated_plugins,
}


def param_errors(
    prepared: Prepared, *, is_run: bool = False, may_start_plugins: bool = True
) -> list[Problem]:
    """Return the params that do not match their module's schema, or that undo another task."""
    schemas = CachedSchemas(
        prepared.discovery, partial(_refresh, prepared, may_start=may_start_plugins)
    )
    problems = known_param_problems(
        prepared.playbook,
        prepared.discovery,
        prepared.plans,
        schemas,
        is_run=is_run,
    )
    return [*problems, *prepared.conflicts.errors]
