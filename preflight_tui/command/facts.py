"""``facts``: gather and print the facts of targets."""

from __future__ import annotations

import json
import sys
from argparse import SUPPRESS, ArgumentParser, Namespace
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import cast

import yaml

from preflight.apps import ask_for_apps
from preflight.engine.queries import (
    gather_facts,
    mask_credentials,
    open_vault,
    resolve_hosts,
    resolve_hosts_for_sudo,
)
from preflight.errors import ConfigError, PreflightError
from preflight.events.masking import MASK
from preflight.events.masking.names import is_sensitive_name
from preflight.fetch.follow import last_lines
from preflight.interfaces.target import Target
from preflight.parsing.nested import dotted_leaves
from preflight.parsing.suggest import did_you_mean
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import find_project
from preflight.records.apps import App
from preflight.secrets.whole_playbook import readable_secrets
from preflight_tui.command.shared.console_child import end_with_console
from preflight_tui.command.shared.credentials.host_keys import announce_new_keys
from preflight_tui.command.shared.credentials.prompts import make_prompter, notify_launcher
from preflight_tui.command.shared.credentials.sudo_queries import with_sudo_questions
from preflight_tui.command.shared.flags import (
    DEFAULT_CONCURRENCY,
    add_concurrency_flag,
    add_output_flags,
    add_targets_argument,
    comma_list,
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

_Facts = dict[str, dict[str, object]]

_OPEN_FACTS = ("disks", "network", "env")  # the names below these differ between targets
_LIST_THE_NAMES = ": 'preflight facts --output csv' lists the names"
_OVERVIEW = {
    "hostname": ["hostname"],
    "system": ["os.name", "os.version", "os.arch"],
    "memory_gb": ["memory.total_gb"],
    "model": ["machine.vendor", "machine.model"],
}


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_targets_argument(parser)
    parser.add_argument(
        "--fact",
        type=comma_list,
        action="extend",
        metavar="NAMES",
        help="print a table of these facts, such as os.version,own.player; repeatable",
    )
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


def usage_error(args: Namespace) -> str:
    """Return an error message if ``--fact`` is empty, as from an unset shell variable."""
    return "--fact is empty: name a fact, such as os.version" if args.fact == [] else ""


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
    chosen: list[str] = args.fact or []
    for name in chosen:
        _expect_fact(name, project.facts)
    needs_own = not chosen or any(_is_within(name, "own") for name in chosen)
    commands = project.facts if needs_own else {}
    vault = open_vault(project, ask)
    hosts = resolve_hosts(project, selectors, ask, warn, vault)
    gathering = gather_facts(
        hosts,
        commands,
        secrets=readable_secrets(vault) if commands else (),
        warn=warn,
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
    if chosen:
        facts = _chosen_facts(facts, chosen)
    if args.output == "json":
        errors = {name: {"reason": exc.reason, "error": exc.message} for name, exc in failed}
        print_json({"facts": facts, "unreachable": errors})
    elif args.output == "csv":
        _print_csv([host.name for host in hosts], facts, dict(failed))
    elif facts and chosen:
        rows = [[target, *map(_cell, found.values())] for target, found in facts.items()]
        print_table(["target", *next(iter(facts.values()))], rows)
    elif facts and len(hosts) > 1 and sys.stdout.isatty():
        _print_overview(facts, project.facts)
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


def known_facts(own_facts: Collection[str]) -> list[str]:
    """Return the names for ``--fact`` that are known without asking a target."""
    from preflight.templating.references import KNOWN_KEYS  # it imports Jinja

    groups = dict(dotted_leaves("facts", KNOWN_KEYS["facts"]))
    known = [key.removeprefix("facts.") for key in groups if key != "facts.own"]
    return [*known, *(f"own.{each}" for each in own_facts)]


def _expect_fact(name: str, own_facts: Collection[str]) -> None:
    """Raise :class:`ConfigError` if no target can have a fact of this name."""
    known = known_facts(own_facts)
    if name.partition(".")[0] in _OPEN_FACTS or any(_is_within(each, name) for each in known):
        return
    by_last_part = [each for each in known if each.endswith(f".{name.rpartition('.')[2]}")]
    hint = f"; did you mean {by_last_part[0]!r}?" if by_last_part else did_you_mean(name, known)
    raise ConfigError(f"--fact: {name} does not exist{hint or _LIST_THE_NAMES}")


def _is_within(name: str, group: str) -> bool:
    return name == group or name.startswith(f"{group}.")


def _chosen_facts(facts: _Facts, chosen: Sequence[str]) -> _Facts:
    """Give every target the same columns. A group, such as ``os``, stands for all its facts."""
    flat = {target: _flattened(found) for target, found in facts.items()}
    names = dict.fromkeys(name for found in flat.values() for name in found)
    columns: list[str] = []
    for group in chosen:
        columns += [name for name in names if _is_within(name, group)] or [group]
    return {target: {name: found.get(name) for name in columns} for target, found in flat.items()}


def _flattened(facts: Mapping[str, object]) -> dict[str, object]:
    return {key: leaf for name, value in facts.items() for key, leaf in dotted_leaves(name, value)}


def _cell(value: object) -> str:
    return "" if value is None else " ".join(str(value).splitlines())


def _print_overview(facts: _Facts, own_facts: Collection[str]) -> None:
    columns = _OVERVIEW | {f"own.{name}": [f"own.{name}"] for name in own_facts}
    rows: list[list[str]] = []
    for target, found in facts.items():
        flat = _flattened(found)
        cells = (" ".join(_cell(flat.get(key)) for key in keys) for keys in columns.values())
        rows.append([target, *map(str.strip, cells)])
    print_table(["target", *columns], rows)
    print_error("Choose columns with --fact. For all facts, name one target, or add --output csv.")


def _print_csv(targets: list[str], facts: _Facts, errors: dict[str, PreflightError]) -> None:
    """Print a row for each target and a column for each fact, except for the environment."""
    rows: list[dict[str, object]] = []
    for target in targets:
        row: dict[str, object] = {"target": target}
        row["error"] = errors[target].message if target in errors else None
        for name, value in facts.get(target, {}).items():
            if name != "env":
                row.update(dotted_leaves(f"facts.{name}" if name in row else name, value))
        rows.append(row)
    print_csv([*dict.fromkeys(name for row in rows for name in row)], rows)


def _mask_environment(facts: dict[str, object], *, shows_values: bool) -> dict[str, object]:
    """Mask the environment, because any variable may hold a secret, such as a CI job's key."""
    env = cast("dict[str, str]", facts.get("env", {}))
    shown = {name for name in env if shows_values and not is_sensitive_name(name)}
    return {**facts, "env": {name: env[name] if name in shown else MASK for name in env}}
