"""``plugin list``: show every plugin and whether it starts."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Sequence

from preflight.plugins.discovery import Discovery
from preflight.plugins.inspection import Inspection
from preflight_tui.command.plugin.common import (
    discover_and_inspect,
    exit_code,
    print_failures,
    print_inspections,
    status_of,
)
from preflight_tui.command.shared.flags import add_output_flags, add_plugin_flags
from preflight_tui.command.shared.running.preparation import plugin_search
from preflight_tui.command.shared.terminal.printing import print_error, print_line, print_table


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_plugin_flags(parser)
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """List the plugins. Return 1 if any is unusable."""
    discovery, inspections = discover_and_inspect(plugin_search(args))
    if args.output == "json":
        print_inspections(discovery, inspections)
    else:
        _print_list(discovery, inspections)
    return exit_code(inspections)


def _print_list(discovery: Discovery, inspections: Sequence[Inspection]) -> None:
    if not inspections:
        searched = ", ".join(str(directory.folder) for directory in discovery.directories)
        print_line(f"no plugins found in {searched}; files are named preflight-plugin-<name>")
    else:
        rows = [
            [
                result.plugin.name,
                result.handshake.version if result.handshake else "-",
                status_of(result),
                str(result.handshake.protocol_version) if result.handshake else "-",
                "pinned" if result.plugin.pin or result.plugin.ref else "-",
                result.plugin.ref if result.plugin.is_unfetched else str(result.plugin.path),
                result.handshake.description if result.handshake else "",
            ]
            for result in inspections
        ]
        print_table(["name", "version", "status", "protocol", "pin", "path", "description"], rows)
    print_failures(inspections)
    for skipped in discovery.skipped:
        print_error(f"skipped {skipped.path}: {skipped.reason}")
