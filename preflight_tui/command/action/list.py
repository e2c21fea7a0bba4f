"""``action list``: list the actions available in this project."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.engine.queries import find_actions, read_action
from preflight.errors import ConfigError
from preflight.project.root import project_folder
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import print_error, print_line, print_records


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """List all actions. Return 1 if any of them is invalid."""
    project = project_folder(Path.cwd())
    rows: list[dict[str, object]] = []
    problems: list[str] = []
    for ref in find_actions(project, Path.cwd()):
        try:
            action = read_action(ref, project, start=Path.cwd())
        except ConfigError as exc:
            problems += map(str, exc.problems)
        else:
            rows.append({"name": ref, "version": action.version, "description": action.description})
    if rows or args.output == "json":
        print_records(rows, args)
    else:
        print_line(f"no actions found in {project / 'actions'}")
    for message in problems:
        print_error(message)
    return 1 if problems else 0
