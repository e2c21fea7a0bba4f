"""``facts``: gather and print the facts of targets."""

from __future__ import annotations

import json
import sys
from argparse import SUPPRESS, ArgumentParser, Namespace
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import cast

import yaml

from preflight.apps import ask_for_apps
from preflight.engine.queries import (
    gather_facts,
    mask_credentials,
    resolve_hosts,
    resolve_hosts_for_sudo,
)
from preflight.errors import PreflightError
from preflight.events.masking import MASK
from preflight.events.masking.names import is_sensitive_name
from preflight.fetch.follow import last_lines
from preflight.interfaces.target import Target
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import find_project
from preflight.records.apps import App
from preflight_tui.command.shared.console_child import end_with_console
from preflight_tui.command.shared.credentials.host_keys import announce_new_keys
from preflight_tui.command.shared.credentials.prompts import make_prompter, notify_launcher
from preflight_tui.command.shared.credentials.sudo_queries import with_sudo_questions
from preflight_tui.command.shared.flags import (
    DEFAULT_CONCURRENCY,
    add_concurrency_flag,
    add_output_flags,
    add_targets_argument,
    duration,
)
from preflight_tui.command.shared.formats.spreadsheet import print_csv
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import (
    print_error,
    print_json,
    print_line,
    print_table,
    print_warning,
)
from preflight_tui.views.text.sanitize import one_line

_OVERVIEW = {
    "hostname": ["hostname"],
    "system": ["os.name", "os.version", "os.arch"],
    "memory_gb": ["memory.total_gb"],
    "model": ["machine.vendor", "machine.model"],
}


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_targets_argument(parser)
    add_concurrency_flag(parser, default=DEFAULT_CONCURRENCY)
    parser.add_argument(
        "--timeout", type=duration, metavar="TIME", help="overall time limit, such as 30s"
    )
    parser.add_argument(
        "--reveal-env", action="store_true", help="show the values of environment variables"
    )
    # The console's menu asks only for the apps, and reads the stored answers.
    parser.add_argument("--for-menu", action="store_true", help=SUPPRESS)
    # The process that refreshes home and the wall takes its orders from the console.
    parser.add_argument("--for-home", action="store_true", help=SUPPRESS)
    add_output_flags(parser, outputs=("text", "json", "csv"))


def run(args: Namespace) -> int:
    """Print the facts. Return 1 if a target is unreachable."""
    if args.for_home:
        from preflight_tui.command.shared.refreshing import serve_console  # imports the engine

        with announce_new_keys(args):
            run_until_signal(serve_console(args))
        return 0
    end_with_console(args.engine_ready_fd)
    project = find_project(Path.cwd())
    selectors, ask = [*args.targets, *args.target], make_prompter(args)
    warn = partial(print_warning, project.warning_policy)
    if args.for_menu:
        hosts = resolve_hosts_for_sudo(project, selectors, ask, warn)
        asking = ask_for_apps(project, hosts, partial(_send_log, args))
        with announce_new_keys(args):
            run_until_signal(with_sudo_questions(args, asking))
        return 0
    hosts = resolve_hosts(project, selectors, ask, warn)
    gathering = gather_facts(
        hosts,
        project.facts,
        concurrency=args.concurrency or len(hosts),
        within_s=args.timeout,
        project=project.folder if project.has_inventory or args.engine_ready_fd >= 0 else None,
    )
    with announce_new_keys(args):
        results = run_until_signal(with_sudo_questions(args, gathering))
    failed = [(host.name, result) for host, result in results if isinstance(result, PreflightError)]
    facts = {
        host.name: _mask_environment(result, shows_values=args.reveal_env)
        for host, result in results
        if isinstance(result, dict)
    }
    if args.output == "json":
        errors = {name: {"reason": exc.reason, "error": exc.message} for name, exc in failed}
        print_json({"facts": facts, "unreachable": errors})
    elif args.output == "csv":
        _print_csv([host.name for host in hosts], facts, dict(failed))
    elif facts and len(hosts) > 1 and sys.stdout.isatty():
        _print_overview(facts)
    elif facts:
        # PyYAML's type stubs are incomplete.
        dump = cast("Callable[..., str]", yaml.safe_dump)
        for line in dump(facts, sort_keys=False, allow_unicode=True).rstrip().split("\n"):
            print_line(line)
    for name, exc in failed:
        print_error(f"{name}: {one_line(exc.message)}")
    return 1 if failed else 0


async def _send_log(args: Namespace, host: Host, target: Target, app: App) -> None:
    """Give the console the end of an app's log. It may contain secrets, so it is not stored."""
    if args.engine_ready_fd >= 0:
        text = mask_credentials("\n".join(await last_lines(target, app.log)), host)
        notify_launcher(args.engine_ready_fd, json.dumps([host.name, text]))


def _print_overview(facts: dict[str, dict[str, object]]) -> None:
    rows: list[list[str]] = []
    for target, found in facts.items():
        flat = {key: leaf for name, value in found.items() for key, leaf in _leaves(name, value)}
        cells = (" ".join(str(flat.get(key, "")) for key in keys) for keys in _OVERVIEW.values())
        rows.append([target, *map(str.strip, cells)])
    print_table(["target", *_OVERVIEW], rows)
    print_error("For all facts, name one target, or add --output csv.")


def _print_csv(
    targets: list[str], facts: dict[str, dict[str, object]], errors: dict[str, PreflightError]
) -> None:
    """Print a row for each target and a column for each fact, except for the environment."""
    rows: list[dict[str, object]] = []
    for target in targets:
        row: dict[str, object] = {"target": target}
        row["error"] = errors[target].message if target in errors else None
        for name, value in facts.get(target, {}).items():
            if name != "env":
                row.update(_leaves(f"facts.{name}" if name in row else name, value))
        rows.append(row)
    print_csv([*dict.fromkeys(name for row in rows for name in row)], rows)


def _leaves(name: str, value: object) -> Iterator[tuple[str, object]]:
    """Flatten a fact into dotted names. A list of plain values stays in one cell."""
    if isinstance(value, dict):
        for key, child in cast("dict[object, object]", value).items():
            yield from _leaves(f"{name}.{key}", child)
    elif isinstance(value, list):
        items = cast("list[object]", value)
        if any(isinstance(item, dict | list) for item in items):
            yield from _leaves(name, dict(enumerate(items)))
        elif items:
            yield name, ", ".join(map(str, items))
    else:
        yield name, value


def _mask_environment(facts: dict[str, object], *, shows_values: bool) -> dict[str, object]:
    """Mask the environment, because any variable may hold a secret, such as a CI job's key."""
    env = cast("dict[str, str]", facts.get("env", {}))
    shown = {name for name in env if shows_values and not is_sensitive_name(name)}
    return {**facts, "env": {name: env[name] if name in shown else MASK for name in env}}
