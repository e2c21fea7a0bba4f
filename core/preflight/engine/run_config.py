"""The configuration from which each process of a run builds its transports and modules."""

from __future__ import annotations

import hashlib
import sys
from collections.abc import Callable, Mapping, Sequence, Set
from contextlib import AbstractAsyncContextManager, nullcontext
from functools import cache, partial
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, cast

import msgspec
from msgspec.structs import replace

from preflight.control import RunControl
from preflight.engine.second_logins import silent_target
from preflight.errors import PreflightError, Reason
from preflight.events.bus import Bus
from preflight.interfaces.effects import GuardPath, Touch
from preflight.interfaces.module import Args, Module, Requirements, RunEnvironment, TaskContext
from preflight.interfaces.transfers import Transfers
from preflight.module_support.by_runtime import WITH_DEVICES
from preflight.module_support.effects import plugin_effects
from preflight.modules import BUILTINS, is_builtin
from preflight.notes.changes import ChangeSettings
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import JournalEntry
from preflight.plan.planner import TargetPlan
from preflight.plan.review import Review
from preflight.plugins.descriptors import DescriptorCache, needs_sudo
from preflight.plugins.discovery import DiscoveredPlugin, Discovery, platform_of
from preflight.plugins.launch import InventoryData, Prestarter, RunData
from preflight.plugins.own_files import own_digests
from preflight.plugins.pool import PluginPool
from preflight.plugins.trace import WireTrace
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import playbook_folders
from preflight.project.settings import Settings
from preflight.records.gallery import Gallery
from preflight.run.context import RunContext, StateStore, TemplateGuards
from preflight.run.inputs.bundled_sources import VerifyFolder
from preflight.run.inputs.task_basis import BasisDigests
from preflight.run.inputs.task_inputs import ModuleInputs, TaskInputs
from preflight.run.other_hosts import OtherHosts
from preflight.run.state.digests import Digests, canonical_json
from preflight.run.sudo.asker import SudoAsker
from preflight.secrets.vault import Vault
from preflight.sources.digests import DIGESTS, source_digest
from preflight.sources.sync_memory import SyncMemory
from preflight.targets import make_target
from preflight.templating.template import Scope, render
from preflight.warnings import WarningPolicy

if TYPE_CHECKING:
    from preflight.engine.preparation import Prepared


class RunConfig(msgspec.Struct, frozen=True, kw_only=True):
    """The picklable configuration of a run, shared with its workers.

    ``configs`` maps plugin names to their configuration.
    ``tracked_tasks`` holds the keys of the tasks that update the state before they make a change.
    """

    run: RunData
    playbook: Path
    gallery: Gallery | None
    configs: Mapping[str, Mapping[str, object]]
    settings: Settings
    discovery: Discovery
    vault: Vault
    reboot_journal: Path | None = None
    verify_folder: VerifyFolder | None = None
    review: Review | None = None
    review_keys: Sequence[bytes] = ()
    digests: Digests | None = None
    bases: BasisDigests | None = None
    tracked_tasks: frozenset[str] = frozenset()
    notes: NoteSettings | None = None
    change_settings: ChangeSettings | None = None
    journal_entry: JournalEntry | None = None
    estimates_uploads: bool = False
    checkout_folder: Path | None = None  # the project, unless this is a bundle
    warning_policy: WarningPolicy = WarningPolicy()
    template_guards: TemplateGuards | None = None
    other_hosts: Mapping[str, Host] = {}  # for second logins; a cluster gets none
    inventories: Mapping[str, InventoryData] = {}  # by target, if the run has a plugin
    stdin: bytes = b""

    def create_context(
        self,
        bus: Bus,
        control: RunControl,
        trace: WireTrace,
        hide: Callable[[str], None],
        state: StateStore,
    ) -> RunContext:
        """Combine the configuration with this process's bus, control and state store."""

        bus.warnings.policy = self.warning_policy
        prestarter = Prestarter(self.settings)
        sudo = SudoAsker(hide)

        def open_modules(target: str, scope: Scope) -> ModuleSet:
            return self._modules(target, scope, bus, trace, prestarter)

        def connection_scope(plan: TargetPlan) -> AbstractAsyncContextManager[None]:
            if self.settings.wait_for_targets:  # a plugin that starts early could idle for hours
                return nullcontext()
            first = next((task for task in plan.tasks if task.key not in plan.skipped_by_tag), None)
            module = first.module if first is not None else ""
            builtin = is_builtin(module, self.discovery.names)
            plugin = None if builtin else self.discovery.get(module)
            return prestarter.start(plan.host.name, plugin)

        checksum = self.settings.checksum
        # Windows reports no change time, so only reading a file proves that it is as reviewed.
        DIGESTS.reread = checksum or (self.review is not None and sys.platform == "win32")
        return RunContext(
            transfers=Transfers(
                self.settings.bandwidth_limit,
                checksum=checksum,
                estimates=self.estimates_uploads,
                memory=SyncMemory(self.checkout_folder),
                has_old_review=not (self.review is None or self.review.oldest_format.new_programs),
                copies_finder_files=bool(self.review and self.review.oldest_format.finder_files),
            ),
            make_target=lambda host: sudo.attach(make_target(host), host),
            sudo=sudo,
            other_hosts=OtherHosts(partial(silent_target, self.other_hosts, self.vault)),
            open_modules=open_modules,
            connection_scope=connection_scope,
            control=control,
            emit=bus.emit,
            emit_lines=bus.emit_lines,
            hide=hide,
            hide_param=bus.hide_param,
            run=RunEnvironment(
                has_secrets=self.vault.has_secrets,
                mask_secrets=bus.mask_secrets,
                warning_gate=bus.warnings,
                gallery=self.gallery,
                stdin=self.stdin,
            ),
            secret=self.vault.value,
            secret_names=self.vault.names,
            playbook=self.playbook,
            dry_run=self.run.dry_run,
            wait_for_targets_s=self.settings.wait_for_targets,
            verify_folder=self.verify_folder,
            review=self.review,
            mask=bus.mask,
            review_keys=self.review_keys,
            digests=self.digests,
            bases=self.bases,
            state=state,
            notes=self.notes,
            change_settings=self.change_settings,
            journal_entry=self.journal_entry,
            module_inputs=self.module_inputs_lookup(),
            template_guards=self.template_guards,
        )

    def module_inputs_lookup(self) -> Callable[[str], ModuleInputs]:
        """Return a cached function from a module's name to its inputs on the controller."""
        return cache(partial(module_inputs, discovery=self.discovery, configs=self.configs))

    def _modules(
        self, target: str, scope: Scope, bus: Bus, trace: WireTrace, prestarter: Prestarter
    ) -> ModuleSet:
        def config_of(plugin: str) -> dict[str, object]:
            return cast("dict[str, object]", render(self.configs.get(plugin, {}), scope))

        pool = PluginPool(
            target=target,
            emit=bus.emit,
            settings=self.settings,
            run=self.run,
            inventory=self.inventories.get(target),
            config_of=config_of,
            config_folders=playbook_folders(self.playbook),
            descriptors=DescriptorCache(),
            trace=trace,
            prestarter=prestarter,
            hide=scope.add_secret,
            hide_param=bus.hide_param,
            mark_public=bus.mark_public,
        )
        return ModuleSet(self.discovery, pool, self.reboot_journal)


def basis_digests(prepared: Prepared, digests: Digests) -> BasisDigests:
    """Hash the secrets' files at once, since a run keeps the values that it has decrypted."""
    vault = prepared.vault
    secret_files = {name: source_digest(vault.path(name)) for name in vault.entries}
    return BasisDigests(digests, secret_files, prepared.project.facts)


def inventories(prepared: Prepared) -> dict[str, InventoryData]:
    """Return what the plugins of each target may learn about it."""
    plans = [plan for plan in prepared.plans if "plugin" in plan.modules.values()]
    if not plans:
        return {}
    from preflight.engine.plugin_inventory import PluginInventory  # most runs have no plugin

    inventory = PluginInventory(prepared.project, prepared.playbook.path, prepared.selection)
    return {plan.host.name: inventory.of(plan) for plan in plans}


def plugin_digests(prepared: Prepared) -> dict[str, str]:
    """Hash the executable and the own files of each plugin that the playbook uses."""
    names = {task.module for task in prepared.playbook.main_tasks}
    paths = {name: module_inputs(name, prepared.discovery, {}).executable for name in sorted(names)}
    return {name: plugin_digest(path)[:16] for name, path in paths.items() if path is not None}


def guard_paths(prepared: Prepared) -> dict[str, GuardPath]:
    """Return the guard paths of a playbook's tasks as they are written, by key.

    A plugin's task without one gets an empty one, so that its interruptions are remembered too.
    """
    inputs_of = cache(partial(module_inputs, discovery=prepared.discovery, configs={}))
    guards: dict[str, GuardPath] = {}
    for task in prepared.playbook.tasks:
        if (guard := inputs_of(task.module).effects(task.params).guard_path) is not None:
            guards[task.key] = guard
        elif inputs_of(task.module).executable is not None:
            guards[task.key] = GuardPath(None, None, None)
    return guards


def task_definitions(prepared: Prepared, digests: Digests) -> dict[str, str]:
    """Return the digest of each task as it is written, whatever its name and place, by key."""
    playbook, bases = prepared.playbook, basis_digests(prepared, digests)
    module = cache(partial(module_inputs, discovery=prepared.discovery, configs=playbook.plugins))
    return {
        task.key: bases.definition(TaskInputs(task, Scope(), module(task.module), playbook.path))
        for task in playbook.tasks
    }


def plugin_digest(path: Path) -> str:
    digest, files = source_digest(path), own_digests(path)
    return hashlib.sha256(canonical_json([digest, files])).hexdigest() if files else digest


def _builds_digest(plugin: DiscoveredPlugin) -> str:
    paths = {build.path for build in (plugin, *plugin.builds)}
    if len(paths) == 1:
        return ""
    builds = sorted((platform_of(path), plugin_digest(path)) for path in paths)
    return hashlib.sha256(canonical_json(builds)).hexdigest()


def module_inputs(
    name: str, discovery: Discovery, configs: Mapping[str, Mapping[str, object]]
) -> ModuleInputs:
    """Return the inputs that a built-in or plugin has on the controller."""
    if is_builtin(name, discovery.names):
        return builtin_inputs(name)
    plugin = discovery.get(name)
    if plugin is None:
        return ModuleInputs()
    return ModuleInputs(
        executable=plugin.path,
        working_dir=plugin.folder,
        start=plugin.last_source_folder.absolute(),
        config=configs.get(name, {}),
        config_paths=plugin.config_paths,
        reported_sources={(key, target): names for key, target, names in plugin.reported_sources},
        run_began_at=plugin.run_began_at,
        own_digests=partial(own_digests, plugin.path),
        builds_digest=partial(_builds_digest, plugin),
        effects=plugin_effects,
    )


def builtin_inputs(name: str) -> ModuleInputs:
    """Return what a built-in module declares, in the form that the runner takes."""
    builtin = BUILTINS[name]
    return ModuleInputs(
        builtin.sources,
        builtin.command,
        only_waits=builtin.only_waits,
        stages=builtin.stages,
        effects=builtin.effects,
        intent=builtin.intent,
        public_content=builtin.public_content,
        commands=builtin.commands,
        list_paths=_list_paths,
    )


async def _list_paths(touches: Sequence[Touch], ctx: TaskContext) -> dict[str, str]:
    from preflight.transfers.listing import list_paths  # most runs never need its imports

    return await list_paths(touches, ctx)


def _needs_elevation(module: str, args: Args) -> bool:
    rule = BUILTINS[module].elevation
    return rule is not None and rule.applies(args)


class ModuleSet:
    """The modules available on one target: the built-ins and a pool of plugins."""

    def __init__(
        self, discovery: Discovery, pool: PluginPool, reboot_journal: Path | None = None
    ) -> None:
        self._reboot_journal = reboot_journal
        self._discovery = discovery
        self._plugins = discovery.names
        self._pool = pool
        self._requirements: dict[str, Requirements] = {}

    async def __aenter__(self) -> ModuleSet:
        await self._pool.__aenter__()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        await self._pool.__aexit__(kind, exc, tb)

    def get(self, name: str) -> Module:
        """Return a module by name. Raises ``PreflightError`` with ``unknown_module``."""
        if not self.is_plugin(name):
            builtin = BUILTINS[name]
            if builtin.in_bundle is not None and self._reboot_journal is not None:
                return builtin.in_bundle(self._reboot_journal)
            return builtin.module
        plugin = self._discovery.get(name)
        if plugin is None:
            raise PreflightError(Reason.UNKNOWN_MODULE, f"unknown module {name!r}")
        from preflight.plugins.module import PluginModule  # most runs have no plugin

        return PluginModule(plugin, self._pool)

    def builtin(self, name: str) -> Module:
        return BUILTINS[name].module

    async def stop_plugins(self, names: Set[str]) -> None:
        await self._pool.stop(names)

    def is_plugin(self, name: str) -> bool:
        return not is_builtin(name, self._plugins)

    def requires(self, name: str) -> Requirements:
        """Return a module's requirements. Plugins decide for themselves where they can run."""
        if name not in self._requirements:
            self._requirements[name] = self._find_requirements(name)
        return self._requirements[name]

    def _find_requirements(self, name: str) -> Requirements:
        if self.is_plugin(name):
            plugin = self._discovery.get(name)
            return Requirements(
                runtimes=WITH_DEVICES, elevates=lambda: plugin is not None and needs_sudo(plugin)
            )
        requires = replace(BUILTINS[name].requires, needs_elevation=_needs_elevation)
        is_replaced = BUILTINS[name].in_bundle is not None and self._reboot_journal is not None
        return replace(requires, remote=False) if is_replaced else requires
