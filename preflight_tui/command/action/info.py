"""``action info``: show an action's inputs and tasks, and a task that uses it."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.engine.queries import read_action
from preflight.project.root import project_folder
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import print_json, print_table
from preflight_tui.views.tasks.action_text import default_text, snippet, task_names
from preflight_tui.views.text.sanitize import one_line, plain


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "name", metavar="ACTION", help="an action name, such as preflight/autologin"
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Show one action."""
    action = read_action(args.name, project_folder(Path.cwd()), start=Path.cwd())
    tasks = task_names(action)
    example = "\n".join(snippet(args.name, action))
    if args.output == "json":
        print_json(
            {
                "name": args.name,
                "version": action.version,
                "description": action.description,
                "author": action.author,
                "inputs": action.inputs,
                "tasks": tasks,
                "snippet": example,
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
            [name, spec.type or "any", default_text(spec), spec.description]
            for name, spec in action.inputs.items()
        ]
        print_table(["input", "type", "default", "description"], rows, wrap=True)
    print()
    for number, name in enumerate(tasks, 1):
        print(f"{number:>3}  {plain(name)}")
    print(f"\nTo use it, add this to a playbook's tasks:\n\n{example}")
    return 0
