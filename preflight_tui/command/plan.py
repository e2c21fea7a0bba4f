"""``plan``: list each target's tasks in execution order."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Iterator, Sequence

from preflight.engine.validation import param_errors
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Action, TaskSpec, actions_of
from preflight_tui.command.shared.flags import (
    add_output_flags,
    add_playbook_flags,
    add_warning_flag,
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


def run(args: Namespace) -> int:
    """Print the plans, grouping targets whose plans are equal."""
    prepared = prepare_request(playbook_request(args), args, param_errors)
    if args.output == "json":
        print_json([_to_json(plan) for plan in prepared.plans])
        return 0
    for warning in prepared.warning_policy.visible(prepared.warnings()):
        show_warning(warning)
    for line in prepared.playbook.description.splitlines():
        print(plain(line))
    targets_by_lines: dict[tuple[str, ...], list[str]] = {}
    for plan in prepared.plans:
        targets_by_lines.setdefault(tuple(_lines(plan)), []).append(
            f"{plan.host.name} ({plan.host.transport})"
        )
    for lines, targets in targets_by_lines.items():
        for line in (*targets, *lines):
            print(plain(line))
    return 0


def _lines(plan: TargetPlan) -> Iterator[str]:
    """Yield a line for each task, and a heading for each action."""
    listed_actions: set[str] = set()
    kinds = [
        *(task.module for task in plan.all_tasks),
        *(action.ref for action in actions_of(plan.all_tasks)),
    ]
    width = max((len(kind) for kind in kinds if len(kind) <= _MAX_MODULE_WIDTH), default=0)
    for number, task in enumerate(plan.all_tasks, 1):
        if number == len(plan.tasks) + 1:
            yield "  health:"
        for action in reversed(list(task.actions)):
            if action.key not in listed_actions:
                listed_actions.add(action.key)
                notes = _notes(action, action.outer)
                yield _line("", action.ref.ljust(width), action, action.outer, notes)
        notes = [*_notes(task, task.action), *_option_notes(task)]
        notes += ["skipped by tags"] if task.key in plan.skipped_by_tag else []
        yield _line(str(number), task.module.ljust(width), task, task.action, notes)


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

    def siblings(keys: Sequence[str]) -> str:
        relative = (key.removeprefix(prefix) for key in keys if key.startswith(prefix))
        return ", ".join(dict.fromkeys(key.partition("/")[0] for key in relative))

    triggers = siblings(task.on_change)
    dependencies = siblings([key for key in task.depends_on if key not in task.on_change])
    tags = [tag for tag in task.tags if outer is None or tag not in outer.tags]
    notes = [f"when {_condition(task.when)}"] if task.when is not None else []
    notes += [f"after {dependencies}"] if dependencies else []
    notes += [f"on change of {triggers}"] if triggers else []
    notes += ["in the background"] if task.background else []
    return notes + ([f"tags {', '.join(tags)}"] if tags else [])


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
