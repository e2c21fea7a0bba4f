"""``exec``: run one command or one module on targets, as a recorded run."""

from __future__ import annotations

import re
from argparse import Action, ArgumentParser, Namespace
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING

from preflight.errors import EXIT_FAILED, ConfigError
from preflight.events import Event, RunStarted, TargetFinished
from preflight.events.warning_gate import warning_event
from preflight.project.inventory.loader import Project, find_project, select
from preflight.project.playbook.ad_hoc import (
    NO_INPUT_ON_WINDOWS,
    PASSWORD_VARIABLE,
    ad_hoc_playbook,
    implies_windows,
    sh_script,
)
from preflight_tui.command.shared import piped_input
from preflight_tui.command.shared.credentials.secret_vars import sources
from preflight_tui.command.shared.flags import (
    COMMAND_WITHOUT_DASHES,
    CONSOLE_FLAGS,
    RUN_OUTPUTS,
    add_allow_offline_flag,
    add_become_user_flag,
    add_module_flags,
    add_plugin_flags,
    add_run_flags,
    add_target_flag,
    add_variable_flags,
    become_user_error,
)
from preflight_tui.command.shared.terminal.printing import print_error

if TYPE_CHECKING:
    from preflight.engine.lifecycle import Engine

HIDDEN_FLAGS = CONSOLE_FLAGS
_MODULE_FLAGS = ("--params", "--config", "--apply", "--plugin-dir", "--plugin-dir-only")
_VARIABLE = r"\{\{\s*[A-Za-z_]"  # unlike Docker's {{.Names}}
_TEMPLATE_HINT = "If {{ }} in the command stands for a variable of the target, add --template."


class _StoreCommand(Action):
    """Stores the command, unless a later ``-h``, as in ``df -h``, would show our help instead."""

    def __call__(
        self,
        parser: ArgumentParser,
        namespace: Namespace,
        values: object,
        option_string: str | None = None,
    ) -> None:
        options = takewhile(lambda word: word != "--", getattr(namespace, "argv", ()))
        if values and any(word.startswith(("-h", "--help")) for word in options):
            parser.error(COMMAND_WITHOUT_DASHES)
        setattr(namespace, self.dest, values)


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "command",
        nargs="*",
        action=_StoreCommand,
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
        "--read-only",
        action="store_true",
        help="declare that the command changes nothing, so that it is not listed as a change",
        lifts_safeguard=True,
    )
    parser.add_argument(
        "--stdin",
        action="store_true",
        help="send standard input to the command on every target; not on Windows",
    )
    parser.add_argument(
        "--template",
        action="store_true",
        help="render {{ }} in the command for each target",
    )
    parser.add_argument(
        "--module",
        metavar="NAME",
        help="run a built-in module or a plugin instead of a command; it only checks by default",
    )
    add_module_flags(parser)
    add_variable_flags(parser)
    add_plugin_flags(parser)
    add_run_flags(parser, outputs=(*RUN_OUTPUTS, "csv"), only_prints=True)
    add_allow_offline_flag(parser)
    parser.set_defaults(shows_output=True)


def usage_error(args: Namespace) -> str:
    """Return an error message if the command is missing, or if a flag would have no effect."""
    error = _command_error(args) if args.module is None else _module_error(args)
    return error or become_user_error(args)


def _command_error(args: Namespace) -> str:
    for flag in _MODULE_FLAGS:
        if getattr(args, flag[2:].replace("-", "_")) not in (None, False, []):
            return f"{flag} needs --module; a command after -- always runs"
    if "--" not in args.argv or args.argv[args.argv.index("--") + 1 :] != args.command:
        return COMMAND_WITHOUT_DASHES
    if args.var and not args.template:
        return "-e needs --template, without which the command cannot read variables"
    return "" if args.command and args.command[0].strip() else "the command is empty"


def _module_error(args: Namespace) -> str:
    if not args.module.strip():
        return "--module is empty: name a built-in module or a plugin"
    if args.command:
        return """--module takes no command: pass its params, as in --params '{"name": "cron"}'"""
    if args.stdin:
        return "--stdin is not for --module: save the data in a file, and name that in --params"
    if args.template:
        return "--template is not for --module, whose params are always rendered: omit it"
    if args.read_only:
        return "--read-only is not for --module, which only checks unless you add --apply: omit it"
    if args.output == "csv":
        return "--output csv lists the output of a command: with --module, use --output json"
    return ""


def run(args: Namespace) -> int:
    """Run the command and stream its output, or run the module."""
    from preflight.request import Request
    from preflight_tui.command.shared.running.execution import run_request  # slow import
    from preflight_tui.command.shared.running.one_off import saved_playbook

    project = find_project(Path.cwd())
    if args.module is not None:
        return _run_module(project, args)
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
        renders=args.template,
        read_only=args.read_only,
    )
    with saved_playbook(project.folder, text) as playbook:
        request = Request(
            playbook=playbook,
            targets=args.target,
            overrides=args.var,
            secret_vars=sources(args.secret_var),
            stdin=stdin,
        )
        script = sh_script(args.command)
        refusals = [] if args.stdin else list(piped_input.refusals(script))
        observer = None if args.stdin or refusals else _watch_stdin
        code = run_request(request, args, observer=observer, warnings=refusals)
    if code == EXIT_FAILED and not args.template and re.search(_VARIABLE, script):
        print_error(_TEMPLATE_HINT)
    return code


def _run_module(project: Project, args: Namespace) -> int:
    from preflight.engine.queries import search_plugins
    from preflight.modules import BUILTINS, is_builtin
    from preflight.request import Request
    from preflight_tui.command.shared.running.execution import run_request
    from preflight_tui.command.shared.running.one_off import module_playbook, saved_playbook
    from preflight_tui.command.shared.running.preparation import plugin_search

    name, search = args.module, plugin_search(args)
    is_plugin = not is_builtin(name, search_plugins(search, project).names)
    if args.config is not None and not is_plugin:
        raise ConfigError(f"--config is for plugins, and {name} is built in: use --params")
    args.shows_output = not is_plugin and BUILTINS[name].is_command
    hosts = select(project, args.target)
    text = module_playbook("exec --module", name, args, hosts, is_plugin=is_plugin)
    with saved_playbook(project.folder, text) as playbook:
        request = Request(
            playbook=playbook,
            dry_run=not args.apply,
            targets=args.target,
            overrides=args.var,
            secret_vars=sources(args.secret_var),
            plugins=search,
        )
        return run_request(request, args)


def _watch_stdin(engine: Engine) -> None:
    """Warn about input on stdin, which a slow producer may write only during the run."""

    def check(event: Event) -> None:
        if isinstance(event, RunStarted | TargetFinished) and (
            warning := piped_input.unread_input()
        ):
            engine.bus.remove_sink(check)
            engine.bus.emit(warning_event(warning))

    engine.add_sink(check)
