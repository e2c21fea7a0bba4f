"""Prepare a bundle to run on this machine."""

from __future__ import annotations

import os
import shutil
from collections.abc import Collection, Iterable
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from msgspec.structs import replace

from preflight.bundles.folders import BundledFolders
from preflight.bundles.manifest import Manifest
from preflight.bundles.plugin_folders import placed_as_staged
from preflight.bundles.plugins import as_bundled
from preflight.bundles.unpacking import UnpackedBundle, open_bundle
from preflight.engine.preparation import Prepared, overriding_roles, plan_request
from preflight.engine.queries import find_plugins
from preflight.errors import ConfigError, Problem
from preflight.interfaces.declarations import SourceParams
from preflight.modules import BUILTINS, is_builtin
from preflight.plan.planner import TargetPlan
from preflight.plan.retry import plan_retry
from preflight.plugins.discovery import DiscoveredPlugin, Discovery, PluginSearch
from preflight.plugins.exec_errors import is_python
from preflight.project.checkout import Checkout
from preflight.project.inventory.loader import select
from preflight.project.playbook.literal_tags import tag_problems, with_ignored_tags
from preflight.project.playbook.model import Playbook
from preflight.request import Request
from preflight.secrets.identities import is_key
from preflight.secrets.prompts import VARIABLE_PREFIX, Ask, no_prompt
from preflight.secrets.usage import used_names
from preflight.secrets.vault import Vault, pop_identity_variable
from preflight.validation.builtin_names import without_own_keys

_IDENTITY_FILE = "identity.txt"

_PARAMS_AS_WRITTEN_SINCE = 9  # the format of bundles


def prepare_bundle(
    request: Request, state: Path, ask: Ask = no_prompt, *, interactive: bool = False
) -> Prepared:
    """Verify the requested bundle, unpack it below ``state``, and plan it with its own plugins.

    With ``interactive``, prompt for a missing key or secret variable. Raises :class:`ConfigError`.
    """
    bundle = open_bundle(
        request.playbook, state, request.targets, request.signers, whole=bool(request.cluster)
    )
    try:
        return _plan_bundle(request, bundle, ask, interactive)
    except BaseException:
        shutil.rmtree(bundle.content, ignore_errors=True)
        raise


def source_params(modules: Iterable[str], plugins: Collection[str]) -> dict[str, SourceParams]:
    """Return the params that name a source, for each of ``modules`` that is built in."""
    return {name: BUILTINS[name].sources for name in modules if is_builtin(name, plugins)}


def _plan_bundle(request: Request, bundle: UnpackedBundle, ask: Ask, interactive: bool) -> Prepared:
    policy = bundle.project.warning_policy.ignoring(request.ignored_warnings)
    bundle = replace(bundle, playbook=with_ignored_tags(_stop_at_reboots(bundle.playbook), policy))
    discovery = _bundled_plugins(bundle)
    hosts = select(bundle.project, request.targets)
    playbook = overriding_roles(bundle.playbook, request)
    plans, problems = plan_request(request, playbook, bundle.project, hosts, discovery)
    problems += without_own_keys(list(tag_problems(playbook)), playbook, bundle.project, plans)
    if problems:
        raise ConfigError(problems)
    discovery = placed_as_staged(discovery, bundle, plans[0])
    as_staged = Request(playbook=request.playbook)
    (staged,), _ = plan_request(as_staged, bundle.playbook, bundle.project, hosts, discovery)
    staged = replace(staged, skipped_by_tag=frozenset())  # an old bundle may have the tag never
    folders = BundledFolders.of(bundle, staged, source_params(staged.modules, discovery.names))
    remaining = plans if request.retry is None else plan_retry(plans, request.retry)
    return Prepared(
        # The request is saved beside the record, so it must not contain a key.
        request=replace(request, identity="") if is_key(request.identity) else request,
        project=bundle.project,
        playbook=playbook,
        discovery=discovery,
        plans=remaining,
        vault=_open_vault(request, bundle, remaining, ask, interactive),
        unpacked=bundle.content,
        verify_folder=folders.verify,
        staged_from=_staged_from(bundle.manifest),
        reboot_journal=bundle.project.folder / f"reboots-{bundle.digest[:16]}.json",
    )


def _staged_from(manifest: Manifest) -> Checkout:
    committed_at, made_at = manifest.committed_at, 0
    with suppress(ValueError):
        made_at = int(datetime.fromisoformat(manifest.made).timestamp())
    if not (committed_at or manifest.variant) and manifest.commit and not manifest.modified:
        committed_at = made_at  # before 0.17.0, such a bundle had its commit's date only here
    return Checkout(
        commit=manifest.commit,
        has_edits=manifest.modified,
        committed_at=committed_at,
        shared_at=committed_at,
        included=frozenset([manifest.commit]),
        folder=manifest.folder,
        roots=frozenset(manifest.roots),
        files_at=0 if committed_at else made_at,
        variant=manifest.variant,
    )


def _bundled_plugins(bundle: UnpackedBundle) -> Discovery:
    modules = {module.name: module for module in bundle.manifest.modules if module.path}
    folders = {bundle.plugins, *((bundle.content / item.path).parent for item in modules.values())}
    search = PluginSearch(extra=sorted(filter(Path.is_dir, folders)), only_extra=True)
    discovery = find_plugins(search, project=bundle.content)
    # On a noexec mount no file is executable, but Python can still read a script.
    scripts = {file.path for file in discovery.skipped if is_python(file.path)}
    found = discovery.plugins + [
        DiscoveredPlugin(name=name, path=path, source="bundle")
        for name, module in modules.items()
        if (path := bundle.content / module.path) in scripts
    ]
    plugins = [as_bundled(plugin, modules.get(plugin.name), bundle.start) for plugin in found]
    if bundle.manifest.format_version < _PARAMS_AS_WRITTEN_SINCE:
        plugins = [replace(plugin, expects_full_paths=True) for plugin in plugins]
    if problems := [Problem(plugin.problem) for plugin in plugins if plugin.problem]:
        raise ConfigError(problems)
    return replace(discovery, plugins=plugins).running_in(bundle.plugin_folder)


def _stop_at_reboots(playbook: Playbook) -> Playbook:
    """Make each ``reboot`` task wait for background tasks, and stop the run when it fails."""
    tasks = [
        replace(task, barrier=True, background=False, ignore_errors=False, retries=0)
        if task.module in BUILTINS and BUILTINS[task.module].in_bundle is not None
        else task
        for task in playbook.tasks
    ]
    return replace(playbook, tasks=tasks)


def _open_vault(
    request: Request, bundle: UnpackedBundle, plans: list[TargetPlan], ask: Ask, interactive: bool
) -> Vault:
    from_environment = pop_identity_variable()  # always, so that tasks do not inherit it
    identity = request.identity or from_environment
    default_identity = request.playbook.with_name(_IDENTITY_FILE)
    if not identity and default_identity.is_file():
        identity = str(default_identity)
    variables = {
        name: f"@{_absolute(source[1:])}" if source else ""
        for name, source in request.secret_vars.items()
    }
    manifest = bundle.manifest
    if interactive:
        if not identity and manifest.secrets and not manifest.secrets_in_clear:
            identity = ask("Key for the bundle's secrets, or the path of its file: ").strip(' "')
        for name in used_names(plans, manifest.secrets, bundle.playbook):
            if name.startswith(VARIABLE_PREFIX) and name not in manifest.secrets:
                variables.setdefault(name.removeprefix(VARIABLE_PREFIX), "")
    return Vault(
        bundle.project.secrets,
        bundle.project.folder,
        ask=ask,
        variables=variables,
        identity=identity if not identity or is_key(identity) else _absolute(identity),
        in_clear=manifest.secrets_in_clear,
    )


def _absolute(path: str) -> str:
    return os.path.abspath(os.path.expanduser(path))
