"""``attach``: follow a run in progress, in the console or as text."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

from preflight.history.past_runs import find_run
from preflight.run.link.protocol import is_listening
from preflight_tui.command.shared.flags import RUN_OUTPUTS, add_output_flags, add_run_argument
from preflight_tui.command.shared.running import in_console


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_run_argument(parser, "the newest in progress")
    parser.add_argument("-v", "--verbose", action="store_true", help="stream the output of tasks")
    add_output_flags(parser, outputs=RUN_OUTPUTS, console=True)


def run(args: Namespace) -> int:
    """Open the console on the run, or print the run until it ends."""
    past_run = find_run(args.run, priority=lambda past: is_listening(past.folder))
    if in_console.should_open(args):
        return in_console.show(past_run.folder, args)
    from preflight_tui.command.shared.formats.event_output import follow

    return follow(past_run, args)
