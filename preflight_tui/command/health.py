"""``health``: evaluate a playbook's health checks without its tasks."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

from preflight_tui.command.shared.flags import (
    CONSOLE_FLAGS,
    add_bundle_flags,
    add_playbook_flags,
    add_run_flags,
    bundle_usage_error,
)

# A health check neither uploads nor compares files.
HIDDEN_FLAGS = (*CONSOLE_FLAGS, "--bandwidth-limit", "--checksum")


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_playbook_flags(parser, nargs="?")
    add_bundle_flags(parser)
    add_run_flags(parser, only_prints=True)


usage_error = bundle_usage_error


def run(args: Namespace) -> int:
    """Print each target's verdict. The console is not opened, as there are no tasks to show."""
    from msgspec import structs

    from preflight_tui.command.shared.running.execution import run_request
    from preflight_tui.command.shared.running.preparation import playbook_request

    request = structs.replace(playbook_request(args, dry_run=True), health="only")
    return run_request(request, args)
