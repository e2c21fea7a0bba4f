"""``plugin run``: make one check or apply with a plugin, as a recorded run."""

from __future__ import annotations

import os
import sys
from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.engine.queries import find_plugins
from preflight.errors import ConfigError
from preflight.project.inventory.loader import find_project, select
from preflight.project.playbook.ad_hoc import (
    PASSWORD_VARIABLE,
    PLUGIN_RUN,
)
from preflight.request import Request
from preflight_tui.command.plugin.common import search_for
from preflight_tui.command.shared.credentials.secret_vars import sources
from preflight_tui.command.shared.flags import (
    CONSOLE_FLAGS,
    add_become_user_flag,
    add_module_flags,
    add_plugin_flags,
    add_run_flags,
    add_target_flag,
    add_variable_flags,
    become_user_error,
)
from preflight_tui.command.shared.running.execution import run_request
from preflight_tui.command.shared.running.one_off import module_playbook, saved_playbook

# It has only one target, and is always verbose.
HIDDEN_FLAGS = (*CONSOLE_FLAGS, "--concurrency", "--processes", "--fail-fast", "--verbose")
_DEBUGGING_S = 24 * 3600.0  # a breakpoint may come before the handshake


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add = parser.add_argument
    add("plugin", metavar="PLUGIN", help="plugin name or path")
    add_module_flags(parser)
    add(
        "--become",
        action="store_true",
        help=f"act as root; a password for sudo comes from the variable {PASSWORD_VARIABLE}",
        lifts_safeguard=True,
    )
    add_become_user_flag(parser)
    add_target_flag(parser, "one target (default: the controller)")
    add_variable_flags(parser)
    add_plugin_flags(parser)
    add_run_flags(parser, only_prints=True)
    parser.set_defaults(verbose=True)


usage_error = become_user_error


def run(args: Namespace) -> int:
    """Run the plugin once, with ``breakpoint()`` connected to this command's streams."""
    project, targets = find_project(Path.cwd()), args.target or ["local"]
    if len(hosts := select(project, targets)) > 1:
        raise ConfigError(f"-t selects {len(hosts)} targets: name one, or use exec --module")
    name, search = search_for(args.plugin, args)
    find_plugins(search).named(name)
    text = module_playbook(PLUGIN_RUN, name, args, hosts, is_plugin=True)
    os.environ.setdefault("PYTHONBREAKPOINT", "preflight_sdk.debugger.set_trace")
    os.environ["PREFLIGHT_DEBUGGER_IN"] = _path_of_stream(0)
    os.environ["PREFLIGHT_DEBUGGER_OUT"] = _path_of_stream(0 if os.isatty(0) else 2, output=True)
    with saved_playbook(project.folder, text) as playbook:
        request = Request(
            playbook=playbook,
            dry_run=not args.apply,
            targets=targets,
            overrides=args.var,
            secret_vars=sources(args.secret_var),
            plugins=search,
            settings={"init_timeout": _DEBUGGING_S} if os.isatty(0) else {},
        )
        return run_request(request, args)


def _path_of_stream(fd: int, *, output: bool = False) -> str:
    """Return a name under which another process can open one of our streams."""
    if sys.platform == "win32":
        return "CONOUT$" if output else "CONIN$"
    else:
        return os.ttyname(fd) if os.isatty(fd) else f"/proc/{os.getpid()}/fd/{fd}"
