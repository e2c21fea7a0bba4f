"""``fetch``: copy files from targets into a folder for each."""

from __future__ import annotations

import asyncio
import json
import os
import re
import sys
from argparse import SUPPRESS, ArgumentParser, Namespace
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from preflight.engine.queries import resolve_hosts, resolve_hosts_for_sudo
from preflight.errors import ConfigError
from preflight.fetch.download import Fetch, Fetched
from preflight.fetch.follow import follow, follow_journal
from preflight.fetch.log_text import LogUpdate
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import find_project
from preflight.text import format_bytes
from preflight_tui.command.shared.credentials.host_keys import announce_new_keys
from preflight_tui.command.shared.credentials.prompts import make_prompter, notify_launcher
from preflight_tui.command.shared.credentials.secret_vars import sources
from preflight_tui.command.shared.credentials.sudo_prompt import TerminalPrompt
from preflight_tui.command.shared.credentials.sudo_queries import with_sudo_questions
from preflight_tui.command.shared.flags import (
    add_concurrency_flag,
    add_output_flags,
    add_secret_variable_flag,
    add_target_flag,
)
from preflight_tui.command.shared.formats.error_output import problem_json
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import (
    print_error,
    print_json,
    print_line,
    print_warning,
)
from preflight_tui.views.text.wording import pluralize

_REFRESH_S = 0.25
_LOG_INTERVAL_S = 10.0
_PROGRESS_COLUMNS = 60
_EACCES = "Permission denied"  # as the programs on a target say it


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add = parser.add_argument
    add(
        "paths", nargs="+", metavar="PATH", help="a file, a folder, or a quoted pattern with * or ?"
    )
    add_target_flag(
        parser, "targets and groups, comma-separated, or all; repeatable", required=True
    )
    add("--become", action="store_true", help="read as root", lifts_safeguard=True)
    add("--dir", type=Path, default="fetched", metavar="DIR", help="save here (default: fetched)")
    # The console's log viewer follows one path on one target, and saves nothing.
    add("--for-viewer", action="store_true", help=SUPPRESS)
    # The path is then a service. The value is the account that owns the service, or is empty.
    add("--for-journal", help=SUPPRESS)
    add_secret_variable_flag(parser)
    add_concurrency_flag(parser, default=16)
    add_output_flags(parser)


def usage_error(args: Namespace) -> str:
    """Return an error message for a path that cannot mean what the user intended."""
    for path in args.paths:
        if not path.strip():
            return "a path is empty"
        if "**" in path:
            return f"{path}: ** is not supported: name the folder to get all that is in it"
        if re.fullmatch(r"[A-Za-z]:[^\\/]+", path):
            return f"{path} has lost its backslashes: put it in single quotes, or write slashes"
    return ""


def run(args: Namespace) -> int:
    """Copy the files. Return 1 if any could not be copied."""
    project = find_project(Path.cwd())
    ask = make_prompter(args)
    warn = partial(print_warning, project.warning_policy)
    if args.become:
        secret_vars = sources(args.secret_var)
        hosts = resolve_hosts_for_sudo(project, args.target, ask, warn, secret_vars)
    else:
        hosts = resolve_hosts(project, args.target, ask, warn)
    if args.for_viewer:
        _follow_for_viewer(project.folder, hosts[0], args)
        return 0
    fetch = Fetch(hosts, args.paths, args.dir, become=args.become)
    prompt = TerminalPrompt()

    async def fetch_with_progress() -> None:
        progress = asyncio.create_task(_show_progress(fetch.results, args.engine_ready_fd, prompt))
        try:
            await fetch.run(project.folder, args.concurrency or len(hosts))
        finally:
            progress.cancel()
            await asyncio.wait([progress])

    with announce_new_keys(args):
        run_until_signal(with_sudo_questions(args, fetch_with_progress(), prompt))
    for result in fetch.results:
        try:
            result.warnings = project.warning_policy.sift(result.warnings)
        except ConfigError as exc:
            result.warnings = []
            result.errors += map(str, exc.problems)
    if args.output == "json":
        print_json({"targets": list(map(_to_json, fetch.results))})
    else:
        _print_results(fetch.results)
    errors = [error for result in fetch.results for error in result.errors]
    needs_root = not args.become and any(error.endswith(_EACCES) for error in errors)
    if args.engine_ready_fd >= 0:  # the console offers to open the files, or to read as root
        files = {file: result.target for result in fetch.results for file in result.files}
        notice = {"files": files, "needs_root": needs_root}
        notify_launcher(args.engine_ready_fd, json.dumps(notice))
    elif needs_root:
        print_error("to read as root, add --become")
    return 1 if errors else 0


def _follow_for_viewer(project: Path, host: Host, args: Namespace) -> None:
    def send(update: LogUpdate) -> None:
        if not notify_launcher(args.engine_ready_fd, json.dumps(update)):
            raise BrokenPipeError  # the console is gone

    with announce_new_keys(args), suppress(BrokenPipeError):
        if args.for_journal is None:
            following = follow(project, host, args.paths[0], send, as_root=args.become)
        else:
            following = follow_journal(project, host, args.paths[0], args.for_journal, send)
        run_until_signal(with_sudo_questions(args, following))


async def _show_progress(
    results: Sequence[Fetched], console_fd: int, prompt: TerminalPrompt
) -> None:
    """Keep the console or a line of the terminal up to date, or else print a line now and then."""
    if console_fd >= 0:
        show, interval_s = partial(notify_launcher, console_fd), _REFRESH_S
    elif sys.stderr.isatty():
        show, interval_s = _overwrite_line, _REFRESH_S
    else:
        show, interval_s = print_error, _LOG_INTERVAL_S
    try:
        while True:
            await asyncio.sleep(interval_s)
            if not prompt.is_open:
                show(_describe_progress(results))
    finally:
        if show is _overwrite_line:
            _overwrite_line("")


def _overwrite_line(text: str) -> None:
    print(text.ljust(_PROGRESS_COLUMNS), end="\r", file=sys.stderr, flush=True)


def _describe_progress(results: Sequence[Fetched]) -> str:
    received = sum(result.received_bytes for result in results)
    total = max(received, sum(result.listed_bytes for result in results))
    done = f"{sum(result.is_done for result in results)} of {pluralize(len(results), 'target')}"
    return f"fetching: {format_bytes(received)} of {format_bytes(total)}; {done} done"


def _print_results(results: Sequence[Fetched]) -> None:
    width = max((len(result.target) for result in results), default=0)
    for result in results:
        lines: list[tuple[str, str]] = []
        if result.files or not result.errors:
            lines.append(("fetched", _describe_files(result)))
        lines += [("warning", warning.labelled) for warning in result.warnings]
        lines += [("FAILED", error) for error in result.errors]
        for status, text in lines:
            print_line(f"{result.target:{width}}  {status:7}  {text}")


def _describe_files(result: Fetched) -> str:
    if not result.files:
        return "nothing: the folder has no files"
    size = format_bytes(sum(map(os.path.getsize, result.files)))
    return f"{pluralize(len(result.files), 'file')}, {size}: {os.path.commonpath(result.files)}"


def _to_json(result: Fetched) -> dict[str, object]:
    return {
        "name": result.target,
        "status": "failed" if result.errors else "ok",
        "files": result.files,
        "warnings": [warning.text for warning in result.warnings],
        "diagnostics": [problem_json(warning) for warning in result.warnings],
        "errors": result.errors,
    }
