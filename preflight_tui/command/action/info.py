"""``action info``: show an action's inputs and tasks."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.engine.queries import read_action
from preflight.events import to_json
from preflight.project.root import project_folder
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.printing import print_json, print_table
from preflight_tui.views.sanitize import one_line, plain


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "name", metavar="ACTION", help="an action name, such as preflight/autologin"
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Show one action."""
    action = read_action(args.name, project_folder(Path.cwd()))
    tasks = [str(task.get("name") or next(iter(task), "")) for task in action.tasks]
    if args.output == "json":
        print_json(
            {
                "name": args.name,
                "version": action.version,
                "description": action.description,
                "author": action.author,
                "inputs": action.inputs,
                "tasks": tasks,
            }
        )
        return 0
    author = f", by {action.author}" if action.author else ""
    print(plain(f"{args.name} {action.version}".strip() + author))
    if action.description:
        print(one_line(action.description))
    if action.inputs:
        print()
        rows = [
            [
                name,
                spec.type or "any",
                "required" if spec.required and spec.default is None else _default(spec.default),
                spec.description,
            ]
            for name, spec in action.inputs.items()
        ]
        print_table(["input", "type", "default", "description"], rows, wrap=True)
    print()
    for number, name in enumerate(tasks, 1):
        print(f"{number:>3}  {plain(name)}")
    return 0


def _default(value: object) -> str:
    return "" if value is None else to_json(value).decode()
