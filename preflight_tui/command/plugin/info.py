"""``plugin info``: show a plugin's handshake and schemas."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Mapping

from preflight.plugins.inspection import Inspection
from preflight_tui.command.plugin.common import (
    discover_and_inspect,
    exit_code,
    print_inspections,
    search_for,
    status_of,
)
from preflight_tui.command.shared.flags import add_output_flags, add_plugin_flags
from preflight_tui.command.shared.terminal.printing import print_table
from preflight_tui.views.plugins.schema_fields import allows_extra_params, fields_of
from preflight_tui.views.text.sanitize import plain, plain_output


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("name", metavar="PLUGIN", help="plugin name or path")
    add_plugin_flags(parser)
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Show the plugin. Return 1 if it is unusable."""
    name, search = search_for(args.name, args)
    discovery, inspections = discover_and_inspect(search, name)
    if args.output == "json":
        print_inspections(discovery, inspections)
    else:
        for inspection in inspections:
            _print_details(inspection)
    return exit_code(inspections)


def _print_details(inspection: Inspection) -> None:
    handshake, status = inspection.handshake, status_of(inspection)
    by_git = "to its commit" if inspection.plugin.ref else "no"
    lines: list[tuple[str, str]] = [
        ("name", inspection.plugin.name),
        ("path", str(inspection.plugin.path)),
        ("source", inspection.plugin.source),
        ("status", f"failed: {inspection.reason}" if status == "failed" else status),
        ("pinned", f"to SHA-256 {inspection.plugin.pin}" if inspection.plugin.pin else by_git),
    ]
    if handshake is not None:
        capabilities = handshake.capabilities
        if handshake.description:
            lines.insert(1, ("description", handshake.description))
        lines += [
            ("version", handshake.version),
            ("protocol", str(handshake.protocol_version)),
            ("preflight offers", ", ".join(capabilities.host) or "none"),
            ("plugin offers", ", ".join(capabilities.plugin) or "none"),
            ("negotiated", ", ".join(capabilities.negotiated) or "none"),
            ("message limit", f"{handshake.max_message_bytes} bytes"),
        ]
    else:
        lines.append(("error", inspection.error_line))
    lines += [("stderr", plain_output(line)) for line in inspection.stderr_tail[-20:]]
    for name, value in lines:
        print(f"{name:<16} {plain(value)}")
    if handshake is not None:
        _print_schema("params", handshake.params_schema)
        _print_schema("config", handshake.config_schema)


def _print_schema(label: str, schema: Mapping[str, object] | None) -> None:
    """Print a schema as a table with one row per field."""
    if schema is None:
        if label == "params":
            print("params           any (no schema)")
        return
    print()
    rows = [
        [
            row.name,
            row.type,
            "yes" if row.required else "no",
            row.default or "-",
            row.constraint or "-",
            row.description,
        ]
        for row in fields_of(schema)
    ]
    if rows:
        print_table(
            [label, "type", "required", "default", "constraint", "description"], rows, wrap=True
        )
    if allows_extra_params(schema):
        print(f"{label}: other names are also accepted" if rows else f"{label}: anything")
    elif not rows:
        print(f"{label}: none")
