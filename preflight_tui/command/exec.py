"""``exec``: run one command on targets, as a recorded run."""

from __future__ import annotations

import time
from argparse import ArgumentParser, Namespace
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING
from uuid import uuid4

from preflight.errors import ConfigError
from preflight.events import Event, RunStarted, TargetFinished
from preflight.events.warning_gate import warning_event
from preflight.project.inventory.loader import find_project, select
from preflight.project.playbook.ad_hoc import (
    NO_INPUT_ON_WINDOWS,
    PASSWORD_VARIABLE,
    ad_hoc_playbook,
    implies_windows,
    sh_script,
)
from preflight.records.run_folders import command_names, commands_folder, list_runs
from preflight.system.atomic import atomic_write
from preflight.system.paths import ensure_private_directory
from preflight_tui.command.shared import piped_input
from preflight_tui.command.shared.credentials.secret_vars import sources
from preflight_tui.command.shared.flags import (
    COMMAND_WITHOUT_DASHES,
    add_become_user_flag,
    add_run_flags,
    add_secret_variable_flag,
    add_target_flag,
    become_user_error,
)

if TYPE_CHECKING:
    from preflight.engine.lifecycle import Engine

_KEEP_UNUSED_S = 3600  # a concurrent command may not have started its run yet


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "command",
        nargs="+",
        metavar="COMMAND",
        help="after --: a program and its arguments, or one quoted script for sh or PowerShell",
    )
    add_target_flag(
        parser, "targets and groups, comma-separated, or all; repeatable", required=True
    )
    parser.add_argument(
        "--become",
        action="store_true",
        help=f"run as root; sudo gets the variable {PASSWORD_VARIABLE}, or you are asked",
        lifts_safeguard=True,
    )
    add_become_user_flag(parser)
    parser.add_argument(
        "--stdin",
        action="store_true",
        help="send standard input to the command on every target; not on Windows",
    )
    add_secret_variable_flag(parser)
    add_run_flags(parser)
    parser.set_defaults(shows_output=True)


def usage_error(args: Namespace) -> str:
    """Return an error message if the command is empty or does not follow ``--``."""
    if "--" not in args.argv or args.argv[args.argv.index("--") + 1 :] != args.command:
        return COMMAND_WITHOUT_DASHES
    if error := become_user_error(args):
        return error
    return "" if args.command[0].strip() else "the command is empty"


def run(args: Namespace) -> int:
    """Run the command and stream its output."""
    from preflight.request import Request
    from preflight_tui.command.shared.running.execution import run_request  # slow import

    project = find_project(Path.cwd())
    is_windows = {implies_windows(host.transport) for host in select(project, args.target)}
    if args.stdin and True in is_windows:
        raise ConfigError(NO_INPUT_ON_WINDOWS)
    stdin = piped_input.read_input() if args.stdin else None
    text = ad_hoc_playbook(
        args.command,
        is_windows,
        become=args.become,
        user=args.become_user or "",
        has_input=args.stdin,
    )
    request = Request(
        playbook=save_playbook(project.folder, text),
        targets=args.target,
        secret_vars=sources(args.secret_var),
        stdin=stdin,
    )
    if args.stdin:
        return run_request(request, args)
    refusals = list(piped_input.refusals(sh_script(args.command)))
    observer = None if refusals else _watch_stdin
    return run_request(request, args, observer=observer, warnings=refusals)


def save_playbook(project: Path, text: str) -> Path:
    """Store the playbook of a one-off command for as long as its run is kept."""
    playbook = commands_folder(project) / f"{uuid4().hex}.yml"  # never another command's
    ensure_private_directory(playbook.parent)
    _remove_unused_playbooks(project)
    atomic_write(playbook, text.encode())
    return playbook


def _watch_stdin(engine: Engine) -> None:
    """Warn about input on stdin, which a slow producer may write only during the run."""

    def check(event: Event) -> None:
        if isinstance(event, RunStarted | TargetFinished) and (
            warning := piped_input.unread_input()
        ):
            engine.bus.remove_sink(check)
            engine.bus.emit(warning_event(warning))

    engine.add_sink(check)


def _remove_unused_playbooks(project: Path) -> None:
    """Remove the playbooks of commands that never started, or whose runs were deleted by hand."""
    used = command_names(list_runs(project))
    for path in commands_folder(project).glob("*.yml"):
        with suppress(OSError):
            if path.name not in used and time.time() - path.stat().st_mtime > _KEEP_UNUSED_S:
                path.unlink()
