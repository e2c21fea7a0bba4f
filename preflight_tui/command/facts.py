"""``facts``: gather and print the facts of targets."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from pathlib import Path
from typing import cast

import yaml

from preflight.engine.queries import gather_facts, resolve_hosts
from preflight.errors import PreflightError
from preflight.events.masking import MASK
from preflight.events.masking.names import is_sensitive_name
from preflight.project.inventory.loader import find_project
from preflight_tui.command.shared.flags import (
    DEFAULT_CONCURRENCY,
    add_concurrency_flag,
    add_output_flags,
    add_targets_argument,
    duration,
)
from preflight_tui.command.shared.host_keys import announce_new_keys
from preflight_tui.command.shared.printing import print_error, print_json, print_line
from preflight_tui.command.shared.prompts import make_prompter
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.views.sanitize import one_line


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_targets_argument(parser)
    add_concurrency_flag(parser, default=DEFAULT_CONCURRENCY)
    parser.add_argument(
        "--timeout", type=duration, metavar="TIME", help="overall time limit, such as 30s"
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Print the facts. Return 1 if a target is unreachable."""
    project = find_project(Path.cwd())
    hosts = resolve_hosts(project, [*args.targets, *args.target], make_prompter(args))
    gathering = gather_facts(
        hosts,
        project.facts,
        concurrency=args.concurrency or len(hosts),
        within_s=args.timeout,
        project=project.folder if project.has_inventory or args.engine_ready_fd >= 0 else None,
    )
    with announce_new_keys(args):
        results = run_until_signal(gathering)
    failed = [(host.name, result) for host, result in results if isinstance(result, PreflightError)]
    facts = {
        host.name: _mask_environment(result) for host, result in results if isinstance(result, dict)
    }
    if args.output == "json":
        errors = {name: {"reason": exc.reason, "error": exc.message} for name, exc in failed}
        print_json({"facts": facts, "unreachable": errors})
    elif facts:
        # PyYAML's type stubs are incomplete.
        dump = cast("Callable[..., str]", yaml.safe_dump)  # pyright: ignore[reportUnknownMemberType]
        for line in dump(facts, sort_keys=False, allow_unicode=True).rstrip().split("\n"):
            print_line(line)
    for name, exc in failed:
        print_error(f"{name}: {one_line(exc.message)}")
    return 1 if failed else 0


def _mask_environment(facts: dict[str, object]) -> dict[str, object]:
    """Mask environment variables whose names suggest a secret, such as a CI job's tokens."""
    env = cast("dict[str, str]", facts.get("env", {}))
    return {**facts, "env": {name: MASK if is_sensitive_name(name) else env[name] for name in env}}
