"""``replay``: show a past run again, in the console or as text."""

from __future__ import annotations

import sys
from argparse import ArgumentParser, ArgumentTypeError, Namespace

from preflight.history.past_runs import find_run
from preflight_tui.command.shared.flags import RUN_OUTPUTS, add_output_flags, add_run_argument
from preflight_tui.command.shared.running import in_console


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_run_argument(parser)
    parser.add_argument("--speed", type=_speed, metavar="N", help="playback speed in the console")
    parser.add_argument("-v", "--verbose", action="store_true", help="do not shorten the report")
    add_output_flags(parser, outputs=(*RUN_OUTPUTS, "markdown"), console=True)


def run(args: Namespace) -> int:
    """Show the run and return its original exit code."""
    past_run = find_run(args.run)
    if in_console.should_open(args):
        return in_console.show(past_run.folder, args)
    from preflight_tui.command.shared.formats.event_output import print_record

    with past_run.record.open("rb") as file:
        print_record(file, args, past_run)
    if past_run.finished is None:
        print("the record ends here: the run is in progress or was interrupted", file=sys.stderr)
        return 1
    return past_run.finished.exit_code


def _speed(text: str) -> float:
    try:
        speed = float(text)
    except ValueError:
        speed = 0.0
    if not 0 < speed < 1_000_000:
        raise ArgumentTypeError(f"expected a positive number such as 2, got {text!r}")
    return speed
