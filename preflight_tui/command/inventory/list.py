"""``inventory list``: list the project's targets."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.errors import ConfigError
from preflight.project.inventory.loader import Project, find_project, no_inventory_message, select
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import print_records, show_warning


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_output_flags(parser)


def run(args: Namespace) -> int:
    hosts = select(project_with_inventory(), [])
    rows: list[dict[str, object]] = [
        {
            "name": host.name,
            "address": host.address,
            "transport": host.transport,
            "port": host.port or None,  # as configured; `show` has the effective port
            "groups": host.groups,
        }
        for host in hosts
    ]
    if args.output == "json" or any(host.out_of_service for host in hosts):
        for row, host in zip(rows, hosts, strict=True):
            row["out_of_service"] = host.out_of_service or None
    print_records(rows, args)
    return 0


def project_with_inventory() -> Project:
    """Return the current project. Raises :class:`ConfigError` if it has no inventory."""
    project = find_project(Path.cwd())
    if not project.has_inventory:
        raise ConfigError(no_inventory_message(project))
    for warning in project.warning_policy.visible(project.warnings):
        show_warning(warning)
    return project
