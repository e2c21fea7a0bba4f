"""``plugin run``: make one check or apply with a plugin, as a recorded run."""

from __future__ import annotations

import os
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from pathlib import Path
from typing import cast

import yaml

from preflight.engine.queries import find_plugins
from preflight.errors import ConfigError
from preflight.project.inventory.loader import find_project, select
from preflight.project.playbook.ad_hoc import (
    BECOME,
    PASSWORD_VARIABLE,
    become_as,
    implies_windows,
    user_guard,
)
from preflight.request import Request
from preflight_tui.command.exec import save_playbook
from preflight_tui.command.plugin.common import load_object, search_for
from preflight_tui.command.shared.credentials.secret_vars import sources
from preflight_tui.command.shared.flags import (
    add_become_user_flag,
    add_plugin_flags,
    add_run_flags,
    add_target_flag,
    add_variable_flags,
    become_user_error,
)
from preflight_tui.command.shared.running.execution import run_request

_DEBUGGING_S = 24 * 3600.0  # a breakpoint may come before the handshake
_SHOW_DATA = {
    "name": "data",
    "always": True,
    "when": "not answer.failed and answer.data | default({}) | length > 0",
    "debug": {"msg": "{{ answer.data | tojson }}"},
}


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add = parser.add_argument
    add("plugin", metavar="PLUGIN", help="plugin name or path")
    add("--params", metavar="FILE|JSON", help="the task's params, as in a playbook")
    add("--config", metavar="FILE|JSON", help="the plugin's config, as in a playbook")
    add(
        "--apply",
        action="store_true",
        help="make the change that the check asks for",
        lifts_safeguard=True,
    )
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
    add_run_flags(parser)
    parser.set_defaults(verbose=True)


usage_error = become_user_error


def run(args: Namespace) -> int:
    """Run the plugin once, with ``breakpoint()`` connected to this command's streams."""
    project, targets = find_project(Path.cwd()), args.target or ["local"]
    if len(hosts := select(project, targets)) > 1:
        raise ConfigError(f"-t selects {len(hosts)} targets: name one, or write a playbook")
    name, search = search_for(args.plugin, args)
    find_plugins(search).named(name)
    params, secret_vars = load_object("--params", args.params) or {}, sources(args.secret_var)
    task: dict[str, object] = {"name": name, "module": name, "params": params, "register": "answer"}
    tasks: list[object] = [task, _SHOW_DATA]
    if args.become_user:
        task["become"] = become_as(args.become_user)
        if any(implies_windows(host.transport) is not False for host in hosts):
            tasks.insert(0, user_guard())
    elif args.become:
        task["become"] = BECOME
    document = {
        "name": f"plugin run {name}",
        "plugins": {name: {"config": load_object("--config", args.config) or {}}},
        "tasks": tasks,
    }
    dump = cast("Callable[..., str]", yaml.safe_dump)
    request = Request(
        playbook=save_playbook(project.folder, dump(document, sort_keys=False)),
        dry_run=not args.apply,
        targets=targets,
        overrides=args.var,
        secret_vars=secret_vars,
        plugins=search,
        settings={"init_timeout": _DEBUGGING_S} if os.isatty(0) else {},
    )
    os.environ.setdefault("PYTHONBREAKPOINT", "preflight_sdk.debugger.set_trace")
    os.environ["PREFLIGHT_DEBUGGER_IN"] = _path_of_stream(0)
    os.environ["PREFLIGHT_DEBUGGER_OUT"] = _path_of_stream(0 if os.isatty(0) else 2, output=True)
    return run_request(request, args)


def _path_of_stream(fd: int, *, output: bool = False) -> str:
    """Return a name under which another process can open one of our streams."""
    if sys.platform == "win32":
        return "CONOUT$" if output else "CONIN$"
    else:
        return os.ttyname(fd) if os.isatty(fd) else f"/proc/{os.getpid()}/fd/{fd}"
