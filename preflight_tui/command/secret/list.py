"""``secret list``: the names and files of the project's secrets."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.project.inventory.loader import find_project
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import print_error, print_records


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """List the secrets without decrypting them."""
    project = find_project(Path.cwd())
    entries = project.secrets.entries or {}
    rows: list[dict[str, object]] = [
        {"name": name, "file": entries[name].file} for name in sorted(entries)
    ]
    if rows or args.output == "json":
        print_records(rows, args)
    else:
        print_error("no secrets found; create one with: preflight secret encrypt NAME")
    return 0
