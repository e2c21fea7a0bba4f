"""``plugin new``: create a working plugin and its test."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight_tui.command.plugin import template
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import print_json, print_line


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "name", metavar="NAME", help="module name for playbooks: letters, digits, _ and -"
    )
    parser.add_argument(
        "--dir",
        type=Path,
        default=Path("plugins"),
        help="output directory (default: plugins)",
    )
    parser.add_argument(
        "--language",
        choices=("python", "node"),
        default="python",
        help="the plugin's language (default: python)",
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Create the files and print the next steps."""
    if args.language == "node":
        plugin, test = template.write_node(args.name, args.dir), None
        steps = template.next_steps_for_node(plugin)
    else:
        scaffold = template.write(args.name, args.dir)
        plugin, test = scaffold.plugin, str(scaffold.test)
        steps = template.next_steps(scaffold)
    if args.output == "json":
        print_json({"plugin": str(plugin), "test": test})
        return 0
    for line in steps:
        print_line(line)
    return 0
