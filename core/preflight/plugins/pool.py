"""Manage a target's plugin processes: start on first use, reuse, and stop together."""

from __future__ import annotations

import asyncio
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING

import msgspec

from preflight.errors import PluginError, PreflightError, Reason
from preflight.events import Event, PluginFailed, PluginWarning
from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.target import Device, FolderTarget
from preflight.plugins import timeouts
from preflight.plugins.descriptors import Descriptor, DescriptorCache
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.launch import InventoryData, Prestarter, RunData
from preflight.plugins.trace import WireTrace
from preflight.project.playbook.plugin_sources import SourceLookup
from preflight.project.settings import Settings
from preflight.system.cancellation import run_shielded
from preflight.warnings import Warn
from preflight.warnings.policy import error_text

if TYPE_CHECKING:  # imported on first use, since most runs have no plugins
    from preflight.plugins.descriptors import SchemaKind
    from preflight.plugins.protocol import Handshake
    from preflight.plugins.schema import Schema
    from preflight.plugins.schema_marks import SchemaMarks
    from preflight.plugins.session import Session

_MAX_CRASHES = 3  # per plugin and target, after which it is not restarted


class PluginPool:
    """All plugin processes for one target; an async context manager."""

    def __init__(
        self,
        *,
        target: str,
        emit: Callable[[Event], None],
        settings: Settings,
        run: RunData | None = None,
        inventory: InventoryData | None = None,
        config_of: Callable[[str], Mapping[str, object]] = lambda plugin: {},
        config_folders: Sequence[Path] = (),
        descriptors: DescriptorCache | None = None,
        trace: WireTrace | None = None,
        prestarter: Prestarter | None = None,
        hide: Callable[[str], None] | None = None,
        hide_param: Callable[[str], None] = lambda value: None,
        mark_public: Callable[[str], None] = lambda text: None,
    ) -> None:
        self._target = target
        self._emit = emit
        self._settings = settings
        self._run = run
        self._inventory = inventory or InventoryData(name=target)
        self._config_of = config_of
        self._config_folders = config_folders  # searched for the sources that a config names
        self._descriptors = descriptors
        self._trace = trace
        self._hide = hide
        self._mark_public = mark_public
        self._hide_param = hide_param
        self._marks: dict[tuple[str, str], SchemaMarks] = {}
        self._prestarter = prestarter or Prestarter(settings)
        self._schemas: dict[tuple[str, str], Schema | None] = {}
        self._locks = defaultdict[str, asyncio.Lock](asyncio.Lock)
        self._sessions: dict[str, Session] = {}
        self._crashes = Counter[str]()
        self._failed: dict[str, PluginError] = {}
        self._group = asyncio.TaskGroup()

    async def __aenter__(self) -> PluginPool:
        await self._group.__aenter__()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        try:
            await run_shielded(self.close(), within_s=timeouts.SHUTDOWN_S)
        # cancel the tasks still waiting on a process that will not exit
        except BaseException as failed:
            await self._group.__aexit__(type(failed), failed, None)
            raise
        # Keep the body's exception out of the group, which would wrap it in an ExceptionGroup.
        await self._group.__aexit__(None, None, None)

    async def close(self) -> None:
        """Stop all processes concurrently."""
        await self._close(set(self._sessions))

    async def stop(self, names: Set[str]) -> None:
        """Stop the processes of these plugins, even if the caller is cancelled meanwhile."""
        await run_shielded(self._close(names), within_s=timeouts.SHUTDOWN_S)

    async def _close(self, names: Set[str]) -> None:
        async with asyncio.TaskGroup() as group:
            for name in [name for name in self._sessions if name in names]:
                group.create_task(self._sessions.pop(name).close())

    async def call(
        self, plugin: DiscoveredPlugin, method: str, args: Args, ctx: TaskContext
    ) -> tuple[Session, msgspec.Raw]:
        """Call a plugin, starting it if necessary. Calls to the same plugin are serialized.

        Raises :class:`PluginError`; invalid params are rejected before anything is sent. A crash
        fails only the current call, and the next one gets a new process until the third crash.
        """
        from preflight.plugins.file_rules import FileRules

        async with self._locks[plugin.name]:
            session = await self.session(plugin, ctx)
            args = self.validate(session, args)
            schema = session.handshake.params_schema
            args = FileRules.of(ctx).prepare(ctx.item_index, args, schema, plugin, ctx)
            try:
                return session, await session.call(method, args, ctx)
            except PluginError as exc:
                if exc.reason is Reason.PLUGIN_CRASHED:
                    self.count_crash(plugin)
                raise

    def count_crash(self, plugin: DiscoveredPlugin) -> None:
        """Count a crash towards the restart limit."""
        self._crashes[plugin.name] += 1

    async def read_params(
        self, plugin: DiscoveredPlugin, items: Iterable[Args], ctx: TaskContext
    ) -> bool:
        """Mask a task's secret params, and warn of deprecated ones.

        Return False if the plugin's schemas are unknown, because it does not start.
        """
        from preflight.plugins.schema_marks import SchemaMarks

        schemas = await self._schemas_of(plugin, ctx)
        if schemas is None:
            return False
        warning = None
        if marks := SchemaMarks.of(schemas, "params_schema"):
            for args in items:
                self._mask(marks, args)
                warning = warning or marks.deprecation(plugin.name, args)
        if marks := SchemaMarks.of(schemas, "config_schema"):
            with suppress(PreflightError):  # the plugin's start reports it
                self._mask(marks, config := self._config_of(plugin.name))
                warning = warning or marks.deprecation(f"the config of {plugin.name}", config)
        if warning:
            ctx.warn(warning)
        return True

    async def _schemas_of(
        self, plugin: DiscoveredPlugin, ctx: TaskContext
    ) -> Handshake | Descriptor | None:
        """Return a plugin's schemas. Start it only if they are neither at hand nor cached."""
        if session := self._sessions.get(plugin.name):
            return session.handshake
        cached = self._descriptors.get(plugin) if self._descriptors else None
        if cached and cached.undeclared_schemas is not None:
            return cached
        try:
            async with self._locks[plugin.name]:
                return (await self._session(plugin, ctx)).handshake
        except asyncio.CancelledError:
            ctx.scope.outcome = "nothing_running"
            raise
        except PreflightError:  # the task's check reports it
            last = self._descriptors.last_known(plugin.path) if self._descriptors else None
            return last if last and last.file else None

    def _mask(self, marks: SchemaMarks, values: Args) -> None:
        for value in marks.secrets(values):
            self._hide_param(value)

    def validate(self, session: Session, args: Args) -> Args:
        """Return the args as the plugin's schema types them. Raises :class:`PluginError`."""
        handshake = session.handshake
        args, errors = self._fit(handshake, "params_schema", args)
        if errors:
            message = f"{handshake.name}: " + "; ".join(errors)
            raise PluginError(Reason.PLUGIN_INVALID_PARAMS, message)
        return args

    def _fit(self, handshake: Handshake, kind: SchemaKind, args: Args) -> tuple[Args, list[str]]:
        """Return the typed args and their errors. An invalid schema is ignored, with a warning."""
        plugin = handshake.name
        raw = handshake.params_schema if kind == "params_schema" else handshake.config_schema
        if raw is None and kind not in handshake.undeclared_schemas:
            return args, []
        from preflight.plugins.schema_marks import SchemaMarks

        key = (plugin, kind)
        if key not in self._marks:
            self._marks[key] = SchemaMarks.of(handshake, kind)
        self._mask(self._marks[key], args)  # the cached schema may have been out of date
        if raw is None:
            return args, []
        from preflight.plugins.schema import InvalidSchemaError, Schema

        try:
            if key not in self._schemas:
                self._schemas[key] = compiled = Schema(raw)
                for problem in compiled.ignored_patterns:
                    self._warn_of_schema(plugin, f"a rule of its {kind} is ignored: {problem}")
            schema = self._schemas[key]
            if schema is None or not schema.violations(args):
                return args, []
            fitted = schema.fit(args)
            self._mask(self._marks[key], fitted)
            return fitted, schema.violations(fitted)
        except InvalidSchemaError as exc:
            self._schemas[key] = None
            self._warn_of_schema(plugin, f"its {kind} is ignored: {exc}")
            return args, []

    def _warn_of_schema(self, plugin: str, detail: str) -> None:
        self._emit(
            PluginWarning(
                target=self._target,
                plugin=plugin,
                kind="bad_schema",
                code=Warn.PLUGIN_BAD_SCHEMA.value,
                detail=detail,
            )
        )

    def _on_handshake(
        self, plugin: DiscoveredPlugin, ctx: TaskContext, handshake: Handshake, config: Args
    ) -> Args:
        """Cache the handshake, and return the config as the plugin's schema types it."""
        if self._descriptors is not None:
            self._descriptors.put(plugin, handshake)
        config, errors = self._fit(handshake, "config_schema", config)
        if errors:
            message = f"plugins.{plugin.name}.config: " + "; ".join(errors)
            raise PluginError(Reason.PLUGIN_CONFIGURE, message)
        lookup = SourceLookup(self._config_folders or [ctx.folder], plugin.last_source_folder)
        schema = handshake.config_schema
        if plugin.expects_full_paths:
            return lookup.with_full_paths(config, schema, guess_from=plugin.folder)
        for warning in lookup.undeclared_paths(config, schema, plugin.folder):
            is_error = ctx.run.warning_gate.policy.is_error(warning.name)
            if is_error and warning.name not in ctx.ignored_warnings:
                # All tasks share the config, so the plugin must not start for any of them.
                message = f"plugins.{plugin.name}.config: {error_text(warning.text, warning.name)}"
                raise PluginError(Reason.PLUGIN_CONFIGURE, message)
            ctx.warn(warning)
        return lookup.with_full_paths(config, schema)

    async def session(self, plugin: DiscoveredPlugin, ctx: TaskContext) -> Session:
        """Return the plugin's session, starting it if necessary. Raises :class:`PluginError`."""
        try:
            session = await self._session(plugin, ctx)
            await session.authorize(ctx)
            await session.share_inventory(self._inventory, ctx)
            return session
        except asyncio.CancelledError:
            ctx.scope.outcome = "nothing_running"  # no call had started
            raise

    async def _session(self, plugin: DiscoveredPlugin, ctx: TaskContext) -> Session:
        existing = self._sessions.get(plugin.name)
        if existing is not None and existing.connection.usable:
            return existing
        if existing is not None:
            del self._sessions[plugin.name]
            await run_shielded(existing.close(), within_s=timeouts.SHUTDOWN_S)
        if plugin.name in self._failed:
            failed = self._failed[plugin.name]  # do not retry a failed start
            raise PluginError(failed.reason, failed.message).with_parts(failed.parts)
        if self._crashes[plugin.name] >= _MAX_CRASHES:
            message = f"plugin {plugin.name} crashed {_MAX_CRASHES} times and will not be restarted"
            raise PluginError(Reason.PLUGIN_CRASHED, message)
        return await self._start(plugin, ctx)

    async def _start(self, plugin: DiscoveredPlugin, ctx: TaskContext) -> Session:
        from preflight.plugins.connection import PluginConnection
        from preflight.plugins.extensions import DEVICE, FOLDERS, HOST_CAPABILITIES
        from preflight.plugins.failures import NotReadyError
        from preflight.plugins.protocol import DeviceInfo
        from preflight.plugins.session import open_session

        info, capabilities = ctx.target.info, HOST_CAPABILITIES
        if isinstance(ctx.target, FolderTarget) and ctx.target.supports_folders:
            capabilities += (FOLDERS,)
        if isinstance(ctx.target, Device):
            address, port = ctx.target.endpoint
            info = DeviceInfo(runtime_kind=info.runtime_kind, address=address, port=port)
            capabilities += (DEVICE,)
        try:
            if plugin.problem:
                raise PluginError(Reason.PLUGIN_START, plugin.problem)
            plugin = await self._prestarter.install(plugin, self._emit)
            session = await open_session(
                lambda: PluginConnection(
                    plugin,
                    target=self._target,
                    emit=self._emit,
                    settings=self._settings,
                    group=self._group,
                    trace=self._trace,
                    hide=self._hide,
                    mark_public=self._mark_public,
                    started=self._prestarter.claim(self._target, plugin),
                ),
                info,
                config=self._config_of(plugin.name),
                capabilities=capabilities,
                run=self._run,
                on_handshake=partial(self._on_handshake, plugin, ctx),
            )
        except PluginError as exc:
            self._failed[plugin.name] = exc
            self._emit(
                PluginFailed(
                    target=self._target,
                    plugin=plugin.name,
                    path=str(plugin.path),
                    reason=exc.reason,
                    error=exc.message,
                    error_parts=exc.parts,
                    stderr_tail=exc.stderr_tail if isinstance(exc, NotReadyError) else [],
                )
            )
            raise
        self._sessions[plugin.name] = session
        return session
