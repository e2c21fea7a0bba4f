"""``wake``: switch targets on with Wake-on-LAN."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from functools import partial
from pathlib import Path

from preflight.project.inventory.loader import find_project, select_in_service
from preflight.wake import DEFAULT_BROADCAST, WakeResult, parse_broadcast, wake
from preflight_tui.command.shared.flags import add_output_flags, add_targets_argument, checked_by
from preflight_tui.command.shared.terminal.printing import print_json, print_table, print_warning


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_targets_argument(parser)
    parser.add_argument(
        "--broadcast",
        type=checked_by(parse_broadcast),
        metavar="ADDRESS",
        help=f"send to ADDRESS[:PORT] (default: vars.wake_broadcast, or {DEFAULT_BROADCAST})",
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Send the packets. Return 1 if any could not be sent."""
    project = find_project(Path.cwd())
    warn = partial(print_warning, project.warning_policy)
    hosts = select_in_service(project, [*args.targets, *args.target], warn)
    results = wake(project, hosts, args.broadcast or "")
    if args.output == "json":
        print_json(results)
    else:
        rows = [(result.target, _describe(result)) for result in results]
        print_table(("target", "result"), rows, wrap=True)
    return 1 if any(result.error for result in results) else 0


def _describe(result: WakeResult) -> str:
    if result.sent_to:
        return f"sent to {result.mac} ({result.source}) through {result.sent_to}"
    return result.error or "skipped: local target"
