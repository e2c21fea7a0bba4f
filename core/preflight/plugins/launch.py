"""Launch plugin processes with their environment and run data.

A plugin can be started while its target connects, since both take about equally long.
"""

from __future__ import annotations

import asyncio
import os
from collections import defaultdict
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from fnmatch import fnmatchcase
from functools import cache
from importlib.util import find_spec

import msgspec

from preflight.errors import PluginError
from preflight.events import Diagnostic, Event
from preflight.plugins import timeouts
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.pins import Executable, spawn_failure
from preflight.project.settings import Settings
from preflight.system.cancellation import run_shielded
from preflight.system.paths import user_folder
from preflight.system.processes import KILL_S, Process

_PROXY_VARIABLES = ("http_proxy", "https_proxy", "ftp_proxy", "all_proxy")
_FORWARD_HOST = "127.0.0.1"
_MAX_WAITING = 16  # limits memory use when many targets are unreachable

WITHHELD_VARIABLES = ("PREFLIGHT_AGE_IDENTITY",)
"""Variables that plugins never see: a plugin gets the secrets in its params, not the key.

``settings.keep_from_plugins`` in ``preflight.yml`` adds more.
"""


class RunData(msgspec.Struct, frozen=True, kw_only=True):
    """Details of the run, sent to each plugin once after ``initialize``."""

    id: str = ""
    playbook: str = ""
    project: str = ""
    environment: str = ""
    dry_run: bool = False
    # Users can choose the id, so only this tells all runs apart.
    token: str = msgspec.field(default_factory=lambda: os.urandom(16).hex())


class InventoryData(msgspec.Struct, frozen=True, kw_only=True):
    """A target's place in the inventory, sent with each call to a plugin that asks for it."""

    name: str = ""
    address: str = ""
    groups: list[str] = []
    login: str = ""
    ansible_paths: list[str] = []
    playbook_folder: str = ""
    variables: list[str] = []
    addresses: dict[str, str] = {}
    members: dict[str, list[str]] = {}
    variable_hosts: dict[str, list[str]] = {}
    ports: dict[str, int] = {}
    logins: dict[str, str] = {}
    selection: list[str] = []


class PluginProcess:
    """A plugin process before its handshake. Raises :class:`PluginError` if it cannot start."""

    def __init__(self, plugin: DiscoveredPlugin, settings: Settings) -> None:
        self.executable = Executable(plugin)
        try:
            self.process = Process(
                self.executable.argv,
                env=environment_of(plugin, settings.keep_from_plugins),
                cwd=str(plugin.folder),
            )
        except OSError as exc:
            self.executable.close()
            raise spawn_failure(exc, plugin.path) from exc

    async def kill(self) -> None:
        """Kill an unused process."""
        self.executable.close()
        await self.process.kill()
        self.process.reap()


class Prestarter:
    """Starts plugins ahead of time, and installs their dependencies once for all targets.

    Each connecting target has at most one process that waits for it.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._waiting: dict[str, tuple[DiscoveredPlugin, PluginProcess]] = {}
        self._installed: dict[str, DiscoveredPlugin | PluginError] = {}
        self._locks = defaultdict[str, asyncio.Lock](asyncio.Lock)

    async def install(
        self, plugin: DiscoveredPlugin, emit: Callable[[Event], None]
    ) -> DiscoveredPlugin:
        """Call :func:`with_dependencies` once. If that is cancelled, the next target takes over."""
        async with self._locks[plugin.name]:
            if plugin.name not in self._installed:
                summary = f"installing the dependencies of plugin {plugin.name}"
                notice = asyncio.get_running_loop().call_later(
                    timeouts.SLOW_START_S, lambda: emit(Diagnostic(level="info", summary=summary))
                )
                try:
                    withheld = self._settings.keep_from_plugins
                    self._installed[plugin.name] = await with_dependencies(plugin, withheld)
                except PluginError as exc:
                    self._installed[plugin.name] = exc
                finally:
                    notice.cancel()
        result = self._installed[plugin.name]
        if isinstance(result, PluginError):
            raise PluginError(result.reason, result.message)
        return result

    @asynccontextmanager
    async def start(self, target: str, plugin: DiscoveredPlugin | None) -> AsyncGenerator[None]:
        """Start a plugin for a target, and kill it on exit unless it was claimed.

        A start failure is reported later, when a task needs the plugin.
        """
        if plugin is not None and not plugin.problem and len(self._waiting) < _MAX_WAITING:
            with suppress(PluginError):
                if not _needs_installation(plugin):
                    self._waiting[target] = plugin, PluginProcess(plugin, self._settings)
        try:
            yield
        finally:
            _, unused = self._waiting.pop(target, (None, None))
            if unused is not None:
                await run_shielded(unused.kill(), within_s=KILL_S + 1)

    def claim(self, target: str, plugin: DiscoveredPlugin) -> PluginProcess | None:
        """Hand over the prestarted process for this plugin, if it is still running."""
        expected, started = self._waiting.get(target, (None, None))
        if expected != plugin or started is None or started.process.has_exited():
            return None
        del self._waiting[target]
        return started


async def with_dependencies(plugin: DiscoveredPlugin, withheld: Sequence[str]) -> DiscoveredPlugin:
    """Return the plugin with a launcher that has its dependencies. Raises :class:`PluginError`."""
    from preflight.plugins.requirements import choose_python  # most runs have no plugin

    if not _needs_installation(plugin):
        return plugin
    Executable(plugin).close()  # installing can run code, so check the pin first
    python = await choose_python(plugin.path, plugin_environment(os.environ, withheld))
    return plugin if python is None else msgspec.structs.replace(plugin, launcher=(python,))


def _needs_installation(plugin: DiscoveredPlugin) -> bool:
    from preflight.plugins.requirements import has_requirements  # most runs have no plugin

    if plugin.launcher or plugin.start is not None:  # a bundle brings its own
        return False
    return has_requirements(plugin.path)


def environment_of(plugin: DiscoveredPlugin, withheld: Sequence[str]) -> dict[str, str]:
    environment = plugin_environment(os.environ, withheld)
    if plugin.ref:  # with a __pycache__, its folder would differ from the pinned commit
        bytecode = user_folder("XDG_CACHE_HOME", ".cache") / "bytecode"
        environment["PYTHONPYCACHEPREFIX"] = str(bytecode)
    return environment


def plugin_environment(
    environment: Mapping[str, str], withheld: Sequence[str] = ()
) -> dict[str, str]:
    """Return a plugin's environment, without variables that match the ``withheld`` globs.

    Everything else is inherited, because plugins may rely on proxy, cloud or custom variables. The
    SDK shim is appended to ``PYTHONPATH``, whose entries become absolute if they exist here: the
    plugin runs in another folder.
    """
    hidden = (*WITHHELD_VARIABLES, *withheld)
    visible = {
        name: value
        for name, value in environment.items()
        if not any(fnmatchcase(name, pattern) for pattern in hidden)
    }
    visible = _bypassing_proxy(visible)
    inherited = visible.pop("PYTHONPATH", "").split(os.pathsep)
    inherited = [os.path.abspath(entry) if os.path.exists(entry) else entry for entry in inherited]
    entries = [entry for entry in (*inherited, sdk_shim_directory()) if entry]
    return {**visible, "PYTHONPATH": os.pathsep.join(entries)} if entries else visible


def _bypassing_proxy(environment: dict[str, str]) -> dict[str, str]:
    """Return an environment in which no request to a forward goes to a proxy.

    Clients disagree on which spelling of ``no_proxy`` wins, so a spelling that is unset starts from
    the other one. No value means "every host" to all clients: wget does not know ``*``, and curl
    knows it only as the whole value. For ``*``, the proxy variables are therefore removed.
    """
    names = {name.lower() for name, value in environment.items() if value}
    if not any(name.endswith("_proxy") for name in names - {"no_proxy"}):
        return environment
    either = environment.get("no_proxy") or environment.get("NO_PROXY") or ""
    result = {
        name: value
        for name, value in environment.items()
        if either.strip() != "*" or name.lower() not in _PROXY_VARIABLES
    }
    for name in ["NO_PROXY"] if os.name == "nt" else ["no_proxy", "NO_PROXY"]:
        value = environment.get(name) or either
        hosts = [host.strip() for host in value.split(",") if host.strip()]
        if hosts != ["*"] and _FORWARD_HOST not in hosts:
            hosts.append(_FORWARD_HOST)
        result[name] = ",".join(hosts)
    return result


@cache
def sdk_shim_directory() -> str:
    """Return the directory of the SDK shim, or an empty string if it is not installed."""
    spec = find_spec("preflight_sdk")
    folder = os.path.join(os.path.dirname(spec.origin), "offered") if spec and spec.origin else ""
    return folder if os.path.isdir(folder) else ""
