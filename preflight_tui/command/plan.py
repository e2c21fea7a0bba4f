"""``plan``: list each target's tasks in execution order.

No target is contacted. Each row of the text is a task, or on a terminal a whole built-in action,
and targets with the same rows share one list. The *notes* in brackets after a row give its
conditions, dependencies and tags.
"""

from __future__ import annotations

import shlex
import sys
from argparse import SUPPRESS, ArgumentParser, Namespace
from collections.abc import Iterator, Sequence

from preflight.engine.validation import param_errors
from preflight.events.masking import MASK
from preflight.parsing.addresses import hide_login
from preflight.parsing.nested import as_list
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Action, TaskSpec, actions_of
from preflight.run.inputs.displayed_params import display_params
from preflight_tui.command.shared.flags import (
    add_output_flags,
    add_playbook_flags,
    add_warning_flag,
    duration,
)
from preflight_tui.command.shared.running.preparation import playbook_request, prepare_request
from preflight_tui.command.shared.terminal.printing import print_json, show_warning
from preflight_tui.views.text.sanitize import one_line, plain

_MAX_MODULE_WIDTH = 40  # a longer action name does not widen the column


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_playbook_flags(parser)
    add_warning_flag(parser)
    add_output_flags(parser)
    parser.add_argument("-v", "--verbose", action="store_true", help="show all steps of actions")
    parser.add_argument("--max-fail-lines", type=int, default=SUPPRESS, help=SUPPRESS)  # from 1.0
    # Preflight accepts this, but a plan waits for no target.
    parser.add_argument("--timeout", type=duration, default=SUPPRESS, help=SUPPRESS)


def run(args: Namespace) -> int:
    """Print the plans, grouping targets whose plans are equal."""
    prepared = prepare_request(playbook_request(args), args, param_errors)
    for warning in prepared.warning_policy.visible(prepared.service_warnings()):
        show_warning(warning)
    if args.output == "json":
        print_json([_to_json(plan) for plan in prepared.plans])
        return 0
    for warning in prepared.warning_policy.visible(prepared.warnings()):
        show_warning(warning)
    for line in prepared.playbook.description.splitlines():
        print(plain(line))
    folds = sys.stdout.isatty() and not args.verbose
    targets_by_lines: dict[tuple[str, ...], list[str]] = {}
    for plan in prepared.plans:
        targets_by_lines.setdefault(tuple(_lines(plan, folds=folds)), []).append(
            f"{plan.host.name} ({plan.host.transport})"
        )
    for lines, targets in targets_by_lines.items():
        for line in (*targets, *lines):
            print(plain(line))
    if folds and any(task.builtin_action for plan in prepared.plans for task in plan.all_tasks):
        print("-v shows the steps of built-in actions.")
    return 0


def _lines(plan: TargetPlan, *, folds: bool) -> Iterator[str]:
    """Yield a line for each task, and a heading for each action.

    With ``folds``, a built-in action is one line, which stands for all its steps.
    """
    # By key: what a line shows, and the tasks that it stands for.
    rows: dict[str, tuple[TaskSpec | Action, list[TaskSpec]]] = {}
    for task in plan.all_tasks:
        row = (task.builtin_action if folds else None) or task
        rows.setdefault(row.key, (row, []))[1].append(task)
    kinds = [_kind(each) for row, _ in rows.values() for each in (row, *row.actions)]
    width = max((len(kind) for kind in kinds if len(kind) <= _MAX_MODULE_WIDTH), default=0)
    listed_actions: set[str] = set()
    for number, (row, steps) in enumerate(rows.values(), 1):
        if plan.health and steps[0] is plan.health[0]:
            yield "  health:"
        for action in reversed(list(row.actions)):
            if action.key not in listed_actions:
                listed_actions.add(action.key)
                notes = _notes(action, action.outer)
                yield _line("", action.ref.ljust(width), action, action.outer, notes)
        outer = next(row.actions, None)
        notes = _notes(row, outer)
        if isinstance(row, TaskSpec):
            notes += _option_notes(row)
        skipped = [step.key in plan.skipped_by_tag for step in steps]
        if any(skipped):
            notes.append("skipped by tags" if all(skipped) else "partly skipped by tags")
        yield _line(str(number), _kind(row).ljust(width), row, outer, notes)
        if isinstance(row, Action):
            yield from _input_lines(row)


def _kind(task: TaskSpec | Action) -> str:
    return task.ref if isinstance(task, Action) else task.module


def _input_lines(action: Action) -> Iterator[str]:
    """Show the inputs as written, so that no secret is read, and targets still share a plan."""
    for name, value in action.inputs.given.items():
        shown, mask = value, hide_login
        if name.endswith("private_key"):
            shown = MASK
        elif (items := as_list(value)) and not any(isinstance(it, dict | list) for it in items):
            # As on a command line, so that a password is recognised after its flag.
            shown, mask = shlex.join(hide_login(str(item)) for item in items), str
        text = display_params({name: shown}, mask)[name]
        yield f"         {name}: {one_line(text)}"


def _line(
    number: str, kind: str, task: TaskSpec | Action, outer: Action | None, notes: list[str]
) -> str:
    """Format a task or an action, indented by its depth."""
    depth = task.key.count("/") if outer is not None else 0
    tail = f"  ({'; '.join(notes)})" if notes else ""
    return f"  {number:>3}  {kind:<14} {'  ' * depth}{plain(task.name)}{one_line(tail)}"


def _notes(task: TaskSpec | Action, outer: Action | None) -> list[str]:
    """Describe the conditions, dependencies and tags that a step does not inherit."""
    prefix = f"{outer.key}/" if outer is not None else ""

    # A key is a path such as ``action/step``. Show only the part at the task's own level.
    def siblings(keys: Sequence[str]) -> str:
        relative = (key.removeprefix(prefix) for key in keys if key.startswith(prefix))
        return ", ".join(dict.fromkeys(key.partition("/")[0] for key in relative))

    triggers = siblings(task.on_change)
    dependencies = siblings([key for key in task.depends_on if key not in task.on_change])
    tags = [tag for tag in task.tags if outer is None or tag not in outer.tags]
    notes: list[str] = []
    if task.when is not None:
        notes.append(f"when {_condition(task.when)}")
    if dependencies:
        notes.append(f"after {dependencies}")
    if triggers:
        notes.append(f"on change of {triggers}")
    if task.background:
        notes.append("in the background")
    if tags:
        notes.append(f"tags {', '.join(tags)}")
    return notes


def _option_notes(task: TaskSpec) -> Iterator[str]:
    """Describe the options that only a task can have."""
    if task.barrier:
        yield "barrier"
    if task.always:
        yield "always"
    if task.throttle:
        yield f"throttle {task.throttle}"
    if task.read_only:
        yield "read_only"
    if task.register:
        yield f"register {task.register}"
    if task.changed_when is not None:
        yield f"changed_when {_condition(task.changed_when)}"
    if task.failed_when is not None:
        yield f"failed_when {_condition(task.failed_when)}"


def _condition(value: str | bool) -> str:
    return value.strip() if isinstance(value, str) else str(value).lower()


def _to_json(plan: TargetPlan) -> dict[str, object]:
    return {
        "target": plan.host.name,
        "tasks": [_task_to_json(task, plan) for task in plan.tasks],
        **({"health": [_task_to_json(task, plan) for task in plan.health]} if plan.health else {}),
        "actions": [
            {
                "key": action.key,
                "name": action.name,
                "uses": action.ref,
                "when": action.when,
                "depends_on": action.depends_on,
                "on_change": action.on_change,
                "tags": action.tags,
            }
            for action in actions_of(plan.all_tasks)
        ],
    }


def _task_to_json(task: TaskSpec, plan: TargetPlan) -> dict[str, object]:
    return {
        "key": task.key,
        "name": task.name,
        "module": task.module,
        "when": task.when,
        "depends_on": task.depends_on,
        "on_change": task.on_change,
        "tags": task.tags,
        "register": task.register,
        "changed_when": task.changed_when,
        "failed_when": task.failed_when,
        "always": task.always,
        "throttle": task.throttle,
        "read_only": task.read_only,
        "skipped": task.key in plan.skipped_by_tag,
        "action": task.action.key if task.action is not None else "",
    }
