"""``apply``: run a playbook."""

from __future__ import annotations

import os
from argparse import SUPPRESS, ArgumentParser, Namespace
from pathlib import Path
from typing import TYPE_CHECKING

from preflight_tui.command.shared.flag_options import Group
from preflight_tui.command.shared.flags import (
    add_allow_offline_flag,
    add_bundle_flags,
    add_playbook_flags,
    add_rollout_flags,
    add_run_flags,
    add_state_flag,
    bundle_usage_error,
)
from preflight_tui.command.shared.running import in_console

if TYPE_CHECKING:
    from preflight.request import Request

_TAKEN_FROM_REVIEW = (
    "--reviewed takes the playbook, targets, vars and tags from its file: omit them"
)


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_playbook_flags(parser, nargs="?")
    parser.add_argument(
        "--review",
        action="store_true",
        help="check first, then pick changes in the console",
        group=Group.REVIEW,
        position=1,
    )
    parser.add_argument(
        "--reviewed",
        type=Path,
        metavar="FILE",
        help="apply only what check --save wrote to FILE, including its playbook and targets",
        group=Group.REVIEW,
        position=2,
    )
    add_allow_offline_flag(parser)
    # The console runs the playbook again, as in the run that is recorded in this folder.
    parser.add_argument("--for-run", type=Path, help=SUPPRESS)
    add_rollout_flags(parser)
    add_bundle_flags(parser)
    add_state_flag(parser)
    add_run_flags(parser)


def usage_error(args: Namespace) -> str:
    """Return an error message if the arguments conflict, or an empty string."""
    if args.review and ((args.no_ui and args.engine_ready_fd < 0) or args.output):
        return (
            "--review needs the console: run preflight-tui apply --review in a terminal, "
            "or use check --save FILE, then apply --reviewed FILE"
        )
    if args.for_run is not None:
        return ""
    if args.reviewed is None:
        return bundle_usage_error(args)
    if args.bundle:
        return "--reviewed takes the bundle from its file: omit --bundle"
    if args.target:
        return (
            "--reviewed takes the targets from its file: to start with one of them, replace -t "
            "with --waves NAME,rest; to change only that one, save a review with check -t NAME"
        )
    if args.playbook or args.tags or args.skip_tags:
        return _TAKEN_FROM_REVIEW
    return ""


def run(args: Namespace) -> int:
    """Apply the playbook, in the console if one is available."""
    if in_console.should_open(args):
        return in_console.run(args)
    from preflight_tui.command.shared.running.execution import run_request  # slow import

    return run_request(_request(args), args)


def _request(args: Namespace) -> Request:
    """Build the request from the arguments, a saved review or a recorded run."""
    from msgspec import structs

    from preflight.errors import ConfigError
    from preflight.request import read_reviewed, withheld_names
    from preflight_tui.command.shared.credentials.withheld import with_given_values
    from preflight_tui.command.shared.running.preparation import playbook_request

    if args.for_run is not None:
        from preflight.history.continuation import repetition
        from preflight.records.run_folders import read_run

        request = with_given_values(repetition(read_run(args.for_run)).request, args)
        return structs.replace(request, targets=args.target or request.targets)
    reviewed = args.reviewed is not None
    request = read_reviewed(args.reviewed) if reviewed else playbook_request(args)
    if reviewed and request.folder is None and not os.path.exists(request.playbook):
        problem = f"--reviewed {args.reviewed} is for {request.playbook}, which is not here"
        raise ConfigError(f"{problem}: run this in the folder where it was checked")
    if reviewed:
        without_value = {*withheld_names(request), *request.secret_vars}
        if not {text.partition("=")[0] for text in args.var} <= without_value:
            raise ConfigError(_TAKEN_FROM_REVIEW)
        request = with_given_values(request, args, only=without_value)
    if args.review:  # the console starts the apply after the review
        request = structs.replace(request, dry_run=True, review=None)
    return structs.replace(request, state_file=args.state_file or request.state_file)
