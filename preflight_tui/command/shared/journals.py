"""Read the journals of machines for ``changes --refresh``, and say how complete they are."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Collection
from datetime import datetime
from pathlib import Path

from preflight.engine.journal_refresh import refresh_journals
from preflight.engine.queries import resolve_hosts_for_sudo
from preflight.errors import ConfigError
from preflight.history.changes.rows import ChangeListError
from preflight.project.inventory.loader import find_project
from preflight_tui.command.shared.console_child import end_with_console
from preflight_tui.command.shared.credentials.host_keys import announce_new_keys
from preflight_tui.command.shared.credentials.prompts import make_prompter
from preflight_tui.command.shared.credentials.secret_vars import sources
from preflight_tui.command.shared.credentials.sudo_queries import with_sudo_questions
from preflight_tui.command.shared.flags import DEFAULT_CONCURRENCY
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import join_names

_MAX_NAMES = 5


def refresh(folder: Path, args: Namespace, machines: Collection[str] | None) -> list[str]:
    """Read the journals of ``machines``, or of all. Return why changes may still be missing."""
    end_with_console(args.engine_ready_fd)
    project = find_project(folder)
    names = [host.name for host in project.hosts if host.name in (machines or ())]
    if machines is not None and not names:  # they have all left the inventory
        return []
    # If a sudo password cannot be read and is needed, sudo's refusal says so.
    ask, secret_vars = make_prompter(args), sources(args.secret_var)
    hosts = resolve_hosts_for_sudo(project, names, ask, lambda _warning: None, secret_vars)
    inventory = {host.name for host in project.hosts}
    reading = refresh_journals(folder, hosts, inventory, concurrency=DEFAULT_CONCURRENCY)
    try:
        with announce_new_keys(args):
            results = run_until_signal(with_sudo_questions(args, reading))
    except ChangeListError as exc:
        raise ConfigError(str(exc)) from exc
    problems: list[str] = []
    by_day: dict[str, list[str]] = {}
    for name, (result, problem, missing_run) in results.items():
        if problem:
            part = "shared journal" if result else "journal"
            problems.append(f"cannot read the {part} of {plain(name)}: {one_line(problem)}")
        if result is None:
            continue
        if missing_run:
            print_error(f"{plain(name)}: the journal has no entry for run {one_line(missing_run)}")
        elif not problem:
            day = result.since and str(datetime.fromisoformat(result.since).astimezone().date())
            by_day.setdefault(day, []).append(name)
        if result.damaged:
            lines = "1 damaged line" if result.damaged == 1 else f"{result.damaged} damaged lines"
            print_error(f"the journal of {plain(name)} has {lines}, which this list leaves out")
    for day, group in sorted(by_day.items()):
        state = f"the journal is complete since {day}" if day else "there is no journal yet"
        print_error(f"{plain(join_names(group, _MAX_NAMES))}: {state}")
    return problems
