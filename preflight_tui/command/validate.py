"""``validate``: report errors and warnings without contacting any target."""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from pathlib import Path
from typing import TypeAlias

from preflight.engine.queries import read_action
from preflight.engine.validation import all_errors, all_warnings
from preflight.errors import ConfigError, Problem, sort_problems
from preflight.project.actions import name_of
from preflight.project.inventory.loader import find_project
from preflight.project.playbook.model import TaskSpec
from preflight.project.root import CONFIG_NAME, project_folder
from preflight.warnings import NamedWarning, Warn
from preflight.warnings.names import with_name
from preflight_tui.command.shared.flags import (
    add_output_flags,
    add_playbook_flags,
    add_warning_flag,
)
from preflight_tui.command.shared.formats.error_output import annotation, problem_json
from preflight_tui.command.shared.running.preparation import playbook_request, prepare_request
from preflight_tui.command.shared.terminal.printing import print_json, print_line, show_warning
from preflight_tui.views.text.wording import pluralize

_Result: TypeAlias = tuple[dict[str, object], list[NamedWarning]]
"""The summary of a valid file, and its warnings."""


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_playbook_flags(parser, nargs="+")
    add_warning_flag(parser)
    add_output_flags(parser, outputs=("text", "json", "github"))
    parser.add_argument("--strict", action="store_true", help="treat warnings as errors")


def run(args: Namespace) -> int:
    """Validate each file. Raises :class:`ConfigError` with the errors of all of them."""
    problems: list[Problem] = []
    unprinted: list[Problem] = []  # warnings
    summaries: list[dict[str, object]] = []
    # A glob such as *.yml also matches preflight.yml, which is validated with every playbook.
    playbooks = [path for path in args.playbook if path.name != CONFIG_NAME] or args.playbook
    for playbook in playbooks:
        file_args = Namespace(**{**vars(args), "playbook": playbook})
        try:
            summary, warnings = _validate_file(file_args)
        except ConfigError as exc:
            problems += exc.problems
            unprinted += exc.warnings
        else:
            summaries.append(summary)
            unprinted += warnings if args.output == "json" else []
    if problems:
        raise ConfigError(problems, list(dict.fromkeys(unprinted)))
    if args.output == "json":
        print_json(summaries if len(summaries) > 1 else summaries[0])
    return 0


def _validate_file(args: Namespace) -> _Result:
    """Validate a playbook, an action or ``preflight.yml``, and return its summary."""
    file: Path = args.playbook
    if file.name == CONFIG_NAME and file.is_file():
        return _validate_project(args)
    project = project_folder(file)
    action = name_of(file, project)
    return _validate_action(args, action, project) if action else _validate_playbook(args)


def _validate_action(args: Namespace, name: str, project: Path) -> _Result:
    """Validate an action's structure. Its inputs are validated where it is used."""
    action = read_action(name, project, start=args.playbook)
    if args.output != "json":
        print_line(f"{args.playbook}: ok; tasks {len(action.tasks)}")
    return {"action": name, "tasks": len(action.tasks), "description": action.description}, []


def _validate_project(args: Namespace) -> _Result:
    """Validate ``preflight.yml`` on its own."""
    project = find_project(args.playbook)
    policy = project.warning_policy.ignoring(args.ignore_warning)
    found = [  # only a playbook shows whether a task reads an encrypted file
        each.with_advisory(True) if each.name is Warn.ANSIBLE_VAULT else each
        for each in project.warnings
    ]
    if project.watch_problems:
        raise policy.refusal(project.watch_problems, found)
    warnings = policy.sift(found)
    _report(f"{args.playbook}: ok; targets {len(project.hosts)}", warnings, args)
    return {"project": project.project, "targets": len(project.hosts)}, warnings


def _validate_playbook(args: Namespace) -> _Result:
    """Validate a playbook and print its warnings."""
    prepared = prepare_request(playbook_request(args), args, all_errors, find_warnings=all_warnings)
    playbook, targets = prepared.playbook, len(prepared.plans)
    warnings = sort_problems(all_warnings(prepared))
    result = f"ok; targets {targets}, tasks {_count(playbook.main_tasks)}"
    if playbook.has_health:
        result += f", health checks {_count([task for task in playbook.tasks if task.is_health])}"
    if prepared.vault.entries and not prepared.vault.has_identity:
        result += "; secrets not decrypted (no key)"
    if playbook.empty_reason:
        result = f"nothing to do: {playbook.empty_reason}"
    warnings = prepared.warning_policy.sift(warnings)
    _report(f"{playbook.path}: {result}", warnings, args)
    return {
        "playbook": playbook.name,
        "tasks": len(playbook.main_tasks),
        "targets": targets,
        "description": playbook.description,
        "remarks": [str(warning) for warning in warnings],
        "warnings": [problem_json(warning) for warning in warnings],
    }, warnings


def _count(tasks: Sequence[TaskSpec]) -> int:
    """Count a built-in action once on a terminal. Scripts rely on the number with its steps."""
    if not sys.stdout.isatty():
        return len(tasks)
    return len({(task.builtin_action or task).key for task in tasks})


def _report(result: str, warnings: list[NamedWarning], args: Namespace) -> None:
    """Print a file's warnings and result. With ``--strict``, raise the warnings as errors."""
    if args.strict and warnings:
        raise ConfigError([with_name(warning) for warning in warnings])
    if args.output == "json":
        return
    for warning in warnings:
        show_warning(warning)
        if args.output == "github":
            print(annotation(with_name(warning), "warning"))
    print_line(f"{result}; {pluralize(len(warnings), 'warning')}" if warnings else result)
