"""``state show``: list the last applied state of targets."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.errors import ConfigError
from preflight.project.inventory.loader import find_project, select
from preflight.run.state.files import StatePaths, read_target_name
from preflight.run.state.removed_tasks import qualified_name
from preflight.status.state_diff import load_states
from preflight_tui.command.shared.flags import (
    add_output_flags,
    add_state_flag,
    add_targets_argument,
)
from preflight_tui.command.shared.terminal.printing import print_error, print_json, print_records


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_targets_argument(parser)
    add_state_flag(parser)
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Print the last status and time of each applied task."""
    working_dir = Path.cwd()
    project = find_project(working_dir)
    selectors = [*args.targets, *args.target]
    owner = read_target_name(args.state_file) if args.state_file and not selectors else ""
    names = [owner] if owner else [host.name for host in select(project, selectors)]
    paths = StatePaths(project.folder, working_dir, args.state_file, single_target=len(names) == 1)
    states, problems = load_states(paths, names)
    if args.output == "json" and not problems:  # otherwise the JSON output lists the errors
        print_json(states)
        return 0
    rows: list[dict[str, object]] = [
        {
            "target": name,
            "playbook": state.playbook or "(Preflight 1.0)",
            "task": qualified_name(key, task.name),
            "module": task.module,
            "status": task.status,
            "at": task.at,
        }
        for name, playbooks in states.items()
        for state in playbooks
        for key, task in sorted(state.tasks.items(), key=lambda item: item[1].at)
    ]
    if rows and args.output != "json":
        print_records(rows, args)
    if problems:
        raise ConfigError(problems)
    if rows:
        return 0
    if args.state_file:
        subject = names[0] if len(names) == 1 else "these targets"
        print_error(f"{args.state_file} has no state for {subject}")
    else:
        print_error("nothing has been applied yet; run preflight-tui apply PLAYBOOK")
    return 0
