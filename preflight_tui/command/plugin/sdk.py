"""``plugin sdk``: print the folder that lets any Python import ``preflight_sdk``."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

from preflight.plugins.launch import sdk_shim_directory
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import print_json, print_line


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Print the folder, for ``PYTHONPATH`` or ``sys.path``."""
    if args.output == "json":
        print_json({"path": sdk_shim_directory()})
    else:
        print_line(sdk_shim_directory())
    return 0
