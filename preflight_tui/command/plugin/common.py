"""Plugin lookup and output helpers shared by the ``plugin`` commands."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Mapping, Sequence
from pathlib import Path

import msgspec

from preflight.engine.queries import find_plugins, inspect_plugins
from preflight.errors import ConfigError, PluginError
from preflight.parsing.source import read_source
from preflight.plugins.discovery import PREFIX, DiscoveredPlugin, Discovery, PluginSearch
from preflight.plugins.exec_errors import SUFFIXES
from preflight.plugins.inspection import Inspection
from preflight.plugins.launch import environment_of, with_dependencies
from preflight.plugins.pins import command_of
from preflight.project.inventory.loader import find_project
from preflight.project.root import project_folder
from preflight_tui.command.shared.data_arguments import (
    decode_json,
    errors_about,
    expect_object,
    is_json,
)
from preflight_tui.command.shared.running.preparation import plugin_search
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error, print_json
from preflight_tui.views.text.sanitize import plain


def is_path(argument: str) -> bool:
    """Return whether an argument is a path rather than a plugin name."""
    return Path(argument).name != argument or Path(argument).is_file()


def resolve_plugin(argument: str, args: Namespace) -> DiscoveredPlugin:
    """Resolve a plugin name or path. Raises :class:`ConfigError`."""
    if is_path(argument):
        path = Path(argument)
        return DiscoveredPlugin(name=path.name.removeprefix(PREFIX), path=path, source="")
    plugin = find_plugins(plugin_search(args)).named(argument)[0]
    if plugin.ref and plugin.problem:
        raise ConfigError(plugin.problem)
    return plugin


def search_for(argument: str, args: Namespace) -> tuple[str, PluginSearch]:
    """Return the name of a plugin that is given by name or path, and a search that finds it."""
    if not is_path(argument):
        return argument, plugin_search(args)
    path = Path(argument)
    name = path.stem if path.suffix.lower() in SUFFIXES else path.name
    return name.removeprefix(PREFIX), PluginSearch(extra=[path.parent], only_extra=True)


def load_argument(flag: str, argument: str) -> object:
    """Parse inline JSON, or read a JSON or YAML file whose path may start with ``@``."""
    with errors_about(flag):
        if is_json(argument):
            return decode_json(argument)
        return read_source(Path(argument.removeprefix("@"))).data


def load_object(flag: str, argument: str | None) -> Mapping[str, object] | None:
    """Like :func:`load_argument`, for an optional flag that takes an object."""
    if argument is None:
        return None
    return expect_object(flag, load_argument(flag, argument))


def discover_and_inspect(
    search: PluginSearch, name: str = ""
) -> tuple[Discovery, list[Inspection]]:
    """Discover and inspect all plugins, or only those called ``name``."""
    project = project_folder(Path.cwd())
    discovery = find_plugins(search, project=project)
    if name:
        discovery = msgspec.structs.replace(discovery, plugins=discovery.named(name))
    return discovery, run_until_signal(inspect_plugins(discovery, project=project))


def install_dependencies(plugin: DiscoveredPlugin) -> tuple[list[str], dict[str, str]]:
    """Return a plugin's command and environment, once it can start. Raises :class:`ConfigError`."""
    withheld = find_project(Path.cwd()).settings.keep_from_plugins or ()
    plugin = msgspec.structs.replace(plugin, path=plugin.path.absolute())
    try:
        plugin = run_until_signal(with_dependencies(plugin, withheld))
    except PluginError as exc:
        raise ConfigError(exc.message) from exc
    return command_of(plugin), environment_of(plugin, withheld)


def exit_code(inspections: Sequence[Inspection]) -> int:
    """Return 1 if any plugin is unusable, otherwise 0."""
    return 1 if any(inspection.error for inspection in inspections) else 0


def status_of(inspection: Inspection) -> str:
    """Return a plugin's status for display."""
    if inspection.plugin.is_unfetched:
        return "not fetched"
    return "ready" if inspection.handshake else "failed"


def print_inspections(discovery: Discovery, inspections: Sequence[Inspection]) -> None:
    """Print the inspections and skipped files as JSON."""
    skipped = [{"path": str(file.path), "why": file.reason} for file in discovery.skipped]
    print_json(
        {"plugins": [_to_json(inspection) for inspection in inspections], "skipped": skipped}
    )


def print_failures(inspections: Sequence[Inspection]) -> None:
    """Print one line to stderr for each plugin that failed to start."""
    for result in inspections:
        if result.plugin.is_unfetched:
            print_error(plain(result.error))
        elif result.error:
            print_error(f"{result.plugin.name}: {result.reason}: {plain(result.error_line)}")


def _to_json(inspection: Inspection) -> dict[str, object]:
    handshake = inspection.handshake
    return {
        "name": inspection.plugin.name,
        "path": str(inspection.plugin.path),
        "source": inspection.plugin.source,
        "status": "ready" if handshake else "failed",
        "pinned": bool(inspection.plugin.pin or inspection.plugin.ref),
        "version": handshake.version if handshake else "",
        "description": handshake.description if handshake else "",
        "protocol_version": handshake.protocol_version if handshake else None,
        "capabilities": msgspec.to_builtins(handshake.capabilities) if handshake else None,
        "max_message_bytes": handshake.max_message_bytes if handshake else None,
        "params_schema": handshake.params_schema if handshake else None,
        "config_schema": handshake.config_schema if handshake else None,
        "reason": inspection.reason,
        "error": inspection.error,
        "stderr_tail": inspection.stderr_tail[-20:],
    }
