"""``check``: a dry run of a playbook."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight_tui.command.shared.flag_options import Group
from preflight_tui.command.shared.flags import (
    RUN_OUTPUTS,
    add_allow_offline_flag,
    add_bundle_flags,
    add_playbook_flags,
    add_run_flags,
    add_state_flag,
    bundle_usage_error,
)
from preflight_tui.command.shared.running import in_console


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_playbook_flags(parser, nargs="?")
    parser.add_argument(
        "--save",
        type=Path,
        metavar="FILE",
        help="save the changes for apply --reviewed",
        group=Group.REVIEW,
        position=3,
    )
    parser.add_argument(
        "--exit-code", action="store_true", help="exit with 4 when changes are pending"
    )
    add_allow_offline_flag(parser)
    add_bundle_flags(parser)
    add_state_flag(parser)
    add_run_flags(parser, outputs=(*RUN_OUTPUTS, "markdown"))


usage_error = bundle_usage_error


def run(args: Namespace) -> int:
    """Check every task without changing anything, in the console if one is available."""
    if in_console.should_open(args):
        return in_console.run(args)
    from msgspec import structs

    from preflight_tui.command.shared.running.execution import run_request
    from preflight_tui.command.shared.running.preparation import playbook_request

    request = playbook_request(args, dry_run=True, pending_is_4=args.exit_code)
    request = structs.replace(request, state_file=args.state_file)
    if args.save is None:
        return run_request(request, args)
    from preflight_tui.command.shared.formats.review import ReviewWriter
    from preflight_tui.command.shared.terminal.printing import print_error

    review = ReviewWriter(args.save)
    code = run_request(request, args, observer=lambda engine: review.follow(engine, request))
    if review.error and args.output not in (None, "text"):  # such a report usually goes to a file
        print_error(review.error)
    return code
