"""Start plugins without a target to read their handshakes, as ``plugin list`` does."""

from __future__ import annotations

import asyncio
import traceback
from collections.abc import Callable, Sequence
from types import TracebackType
from typing import TYPE_CHECKING

import msgspec

from preflight.errors import ErrorParts, PluginError
from preflight.events import Diagnostic, Event, PluginFailed, TargetInfo
from preflight.plugins import timeouts
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.discovery import DiscoveredPlugin, Discovery
from preflight.plugins.launch import with_dependencies
from preflight.project.settings import Settings
from preflight.system.cancellation import run_shielded

if TYPE_CHECKING:
    from preflight.plugins.protocol import Handshake


class Inspection(msgspec.Struct, frozen=True, kw_only=True):
    """A plugin's handshake, or the error that prevented it."""

    plugin: DiscoveredPlugin
    handshake: Handshake | None = None
    reason: str = ""
    error: str = ""
    error_parts: ErrorParts | None = None
    stderr_tail: list[str] = []

    @property
    def error_line(self) -> str:
        from preflight.plugins.crash_cause import first_line  # most plugins start

        return first_line(self.error, self.error_parts)


async def inspect(
    plugins: Sequence[DiscoveredPlugin],
    *,
    emit: Callable[[Event], None],
    settings: Settings,
    descriptors: DescriptorCache | None = None,
) -> list[Inspection]:
    """Inspect the plugins concurrently and return the results in order.

    A hanging plugin times out after ``init_timeout`` without delaying the others.
    """
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(_inspect(plugin, emit, settings, group)) for plugin in plugins]
    inspections = [task.result() for task in tasks]
    if descriptors is not None:
        for inspection in inspections:
            if inspection.handshake is not None:
                descriptors.put(inspection.plugin, inspection.handshake)
    return inspections


class Inspector:
    """An async context manager that inspects plugins on request during a run.

    Results are emitted as events without a target. No process outlives the context.
    """

    def __init__(
        self, discovery: Discovery, *, emit: Callable[[Event], None], settings: Settings
    ) -> None:
        self._discovery = discovery
        self._emit = emit
        self._settings = settings
        self._group = asyncio.TaskGroup()
        self._running: dict[str, asyncio.Task[None]] = {}
        self._open = False

    async def __aenter__(self) -> Inspector:
        await self._group.__aenter__()
        self._open = True
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        await self.close()
        await self._group.__aexit__(kind, exc, tb)

    def start(self, name: str) -> None:
        """Start inspecting a plugin, unless that is already in progress."""
        if not self._open or name in self._running:
            return
        plugin = self._discovery.get(name)
        if plugin is None:
            message = f"cannot start unknown plugin {name!r}"
            self._emit(Diagnostic(level="info", summary=message))
            return
        self._running[name] = self._group.create_task(self._inspect(plugin))

    async def close(self) -> None:
        """Cancel the running inspections and reject new ones."""
        self._open = False
        tasks = list(self._running.values())
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks, timeout=timeouts.SHUTDOWN_S)

    async def _inspect(self, plugin: DiscoveredPlugin) -> None:
        try:
            (inspection,) = await inspect(
                [plugin], emit=self._emit, settings=self._settings, descriptors=DescriptorCache()
            )
        except Exception as exc:  # a failed inspection must not end the run
            message = f"internal error while inspecting plugin {plugin.name}: {exc}"
            self._emit(Diagnostic(level="error", summary=message, detail=traceback.format_exc()))
            return
        finally:
            self._running.pop(plugin.name, None)
        if inspection.error:
            self._emit(
                PluginFailed(
                    plugin=plugin.name,
                    path=str(plugin.path),
                    reason=inspection.reason,
                    error=inspection.error,
                    error_parts=inspection.error_parts,
                    stderr_tail=inspection.stderr_tail,
                )
            )


async def _inspect(
    plugin: DiscoveredPlugin,
    emit: Callable[[Event], None],
    settings: Settings,
    group: asyncio.TaskGroup,
) -> Inspection:
    if plugin.problem:
        return Inspection(plugin=plugin, reason="plugin_start", error=plugin.problem)
    from preflight.plugins.connection import PluginConnection
    from preflight.plugins.failures import NotReadyError
    from preflight.plugins.session import open_session  # most runs inspect nothing

    try:
        ready = await with_dependencies(plugin, settings.keep_from_plugins)
        session = await open_session(
            lambda: PluginConnection(ready, target="", emit=emit, settings=settings, group=group),
            TargetInfo(),
            config={},
        )
    except PluginError as exc:
        stderr = exc.stderr_tail if isinstance(exc, NotReadyError) else []
        return Inspection(
            plugin=plugin,
            reason=exc.reason,
            error=exc.message,
            error_parts=exc.parts,
            stderr_tail=stderr,
        )
    await run_shielded(session.close(), within_s=timeouts.SHUTDOWN_S)
    stderr = session.connection.tail.lines
    return Inspection(plugin=plugin, handshake=session.handshake, stderr_tail=stderr)
