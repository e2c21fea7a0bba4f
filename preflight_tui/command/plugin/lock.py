"""``plugin lock``: record the plugins' current checksums in plugins.lock."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

import msgspec

from preflight.engine.queries import find_plugins, inspect_plugins
from preflight.errors import ConfigError
from preflight.plugins.descriptors import digest
from preflight.plugins.discovery import DiscoveredPlugin, platform_of
from preflight.plugins.own_files import own_digests
from preflight.plugins.pins import Pin, read_pins, write_pins
from preflight.project.root import project_folder
from preflight_tui.command.plugin.common import print_failures
from preflight_tui.command.shared.flags import add_output_flags, add_plugin_flags
from preflight_tui.command.shared.running.preparation import plugin_search
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error, print_json, print_line
from preflight_tui.views.text.sanitize import plain


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "names", nargs="*", metavar="PLUGIN", help="plugins to update (default: replace all pins)"
    )
    add_plugin_flags(parser)
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Pin the plugins. Nothing is written unless all of them start."""
    folder = project_folder(Path.cwd())
    discovery = find_plugins(plugin_search(args))
    names = args.names or [plugin.name for plugin in discovery.plugins if not plugin.ref]
    if not names:
        searched = ", ".join(str(directory.folder) for directory in discovery.directories)
        reason = "preflight.lock pins the Git plugins" if discovery.plugins else ""
        raise ConfigError(f"nothing to pin: {reason or f'no plugins found in {searched}'}")
    selected = {name: _with_current_digest(discovery.named(name)[0]) for name in names}
    selection = msgspec.structs.replace(discovery, plugins=list(selected.values()))
    inspections = run_until_signal(inspect_plugins(selection, project=folder))
    if any(result.handshake is None for result in inspections):
        print_failures(inspections)
        print_error("nothing was pinned")
        return 1
    pins = read_pins(folder) if args.names else {}
    for result in inspections:
        version = result.handshake.version if result.handshake else ""
        plugin = result.plugin
        builds = {platform_of(build.path): digest(build.path) for build in plugin.builds}
        build_files = {platform_of(build.path): own_digests(build.path) for build in plugin.builds}
        pins[plugin.name] = Pin(
            name=plugin.name,
            version=version,
            sha256=plugin.pin,
            builds=builds,
            files=dict(plugin.pinned_files),
            build_files={platform: files for platform, files in build_files.items() if files},
        )
    path = write_pins(folder, pins.values())
    if args.output == "json":
        print_json({"path": str(path), "plugins": [pins[name] for name in names]})
        return 0
    for name in names:
        print_line(f"{name} {plain(pins[name].version)} {pins[name].sha256}")
    print_line(f"{len(names)} pinned in {path}")
    return 0


def _with_current_digest(plugin: DiscoveredPlugin) -> DiscoveredPlugin:
    """Return the plugin pinned to the current checksums of its files."""
    if plugin.problem:
        return plugin
    files = tuple(own_digests(plugin.path).items())
    return msgspec.structs.replace(plugin, pin=digest(plugin.path), pinned_files=files)
