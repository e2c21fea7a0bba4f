"""``state diff``: compare a playbook with the last applied state."""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace

from msgspec import structs

from preflight.engine.queries import gather_facts
from preflight.errors import PreflightError
from preflight.plan.ansible_facts import wanted_facts
from preflight.run.state.removed_tasks import qualified_name
from preflight.secrets.hosts import resolve_credentials
from preflight.status.state_diff import TaskComparison, diff_states
from preflight_tui.command.shared.flags import (
    DEFAULT_CONCURRENCY,
    add_output_flags,
    add_playbook_flags,
    add_state_flag,
    duration,
)
from preflight_tui.command.shared.running.preparation import playbook_request, prepare_request
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error, print_records


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_playbook_flags(parser)
    add_state_flag(parser)
    parser.add_argument(
        "--timeout", type=duration, metavar="TIME", help="time limit for facts, such as 30s"
    )
    parser.add_argument("--all", action="store_true", help="also list unchanged tasks")
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Print the differences. Return 1 if a target whose facts are needed is unreachable."""
    request = structs.replace(playbook_request(args), state_file=args.state_file)
    prepared = prepare_request(request, args)
    find = prepared.vault.find
    wanted = {plan.host.name: wanted_facts(plan, prepared.playbook.path) for plan in prepared.plans}
    asked = [plan.host for plan in prepared.plans if plan.needs_facts or wanted[plan.host.name]]
    hosts = [resolve_credentials(host, find) for host in asked]
    results = run_until_signal(
        gather_facts(
            hosts,
            prepared.project.facts,
            concurrency=DEFAULT_CONCURRENCY,
            within_s=args.timeout,
            ansible_facts=wanted,
        )
    )
    facts = {host.name: result for host, result in results if isinstance(result, dict)}
    failed = [(host.name, result) for host, result in results if isinstance(result, PreflightError)]
    joins_steps = args.output != "json" and sys.stdout.isatty()  # scripts rely on each step's row
    comparisons = run_until_signal(diff_states(prepared, facts, joins_steps=joins_steps))
    for name, exc in failed:
        print_error(f"{name}: {exc.message}")
        del comparisons[name]
    rows = [
        _row(name, task)
        for name, tasks in comparisons.items()
        for task in tasks
        if args.all or task.verdict != "same"
    ]
    if rows or args.output == "json":
        print_records(rows, args)
    elif comparisons:
        print_error("no changes since the last apply")
    return 1 if failed else 0


def _row(target: str, task: TaskComparison) -> dict[str, object]:
    return {
        "target": target,
        "task": qualified_name(task.key, task.name),
        "module": task.module,
        "verdict": task.verdict,
        "params": list(task.params),
        "last": task.before.status if task.before else "",
        "at": task.before.at if task.before else "",
    }
