"""``health``: evaluate a playbook's health checks without its tasks."""

from __future__ import annotations

from argparse import SUPPRESS, ArgumentParser, Namespace

from preflight.errors import EXIT_FAILED, EXIT_OK
from preflight_tui.command.shared.flags import (
    add_bundle_flags,
    add_playbook_flags,
    add_run_flags,
    bundle_usage_error,
)


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_playbook_flags(parser, nargs="?")
    add_bundle_flags(parser)
    add_run_flags(parser)
    # The home screen repeats the checks, and reads the stored verdicts.
    parser.add_argument("--for-home", action="store_true", help=SUPPRESS)


usage_error = bundle_usage_error


def run(args: Namespace) -> int:
    """Print each target's verdict. The console is not opened, as there are no tasks to show."""
    from msgspec import structs

    from preflight_tui.command.shared.running.execution import run_request
    from preflight_tui.command.shared.running.preparation import playbook_request

    request = structs.replace(playbook_request(args, dry_run=True), health="only")
    if not args.for_home:
        return run_request(request, args)
    from preflight.watch.refresh import Refresh
    from preflight_tui.command.shared.console_child import end_with_console

    end_with_console(args.engine_ready_fd)
    refresh = Refresh(request)
    args.run_id = refresh.request.run_id  # the flags override the request
    try:
        code = run_request(refresh.request, args, observer=refresh.follow)
    finally:
        refresh.clean_up()
    return EXIT_OK if code == EXIT_FAILED or refresh.has_given_way else code
