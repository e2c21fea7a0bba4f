"""Turn the record of an apply into rows of the change list.

A row outlives its record by a year, so it takes only names and paths, which the record has masked.
It never takes the sides of a diff, a message, a param, a loop's label or a command's arguments.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import PureWindowsPath
from typing import TypeAlias

from preflight.builtin_actions import rules_of
from preflight.errors import Reason
from preflight.events import (
    Change,
    Event,
    ItemFinished,
    PlannedAction,
    RunStarted,
    TargetFinished,
    TargetStarted,
    TaskFinished,
    TaskStarted,
    decode,
)
from preflight.events.from_text.messages import COMMAND_MODULES, SERVICE_MODULE
from preflight.history.changes.rows import (
    SETTINGS_PREFIX,
    Apply,
    ChangedTask,
    ChangeRow,
    Outcome,
    describe_command,
)
from preflight.project.playbook.program_names import program_of
from preflight.records.run_folders import PastRun, RecordReader

_MAX_PATHS = 50  # for each verb of a summary
_SERVICE_VERBS = {  # by the state that a change has led to
    "restarted": "restart",
    "reloaded": "reload",
    "active": "start",
    "inactive": "stop",
}
# The first fields of the lines that matter, each with a text that such a line must contain.
_RELEVANT = {
    b'{"type":"task_started"': b'"phase":"apply"',
    b'{"type":"item_finished"': b"",
    b'{"type":"task_finished"': b"",
    b'{"type":"target_started"': b'"actions"',
    b'{"type":"target_finished"': b'"has_edits":true',
}

_Place: TypeAlias = tuple[str, str]  # a machine, and a task's key


@dataclass
class _Task:
    """A task on one machine. Without an ``outcome``, it is still making its change."""

    at: str
    name: str
    module: str
    outcome: Outcome | None = None
    changes: list[Change] = field(default_factory=list[Change])
    items_may_have_changed: bool | None = None  # None until the apply has reported a loop's item


def read_changes(run: PastRun, started: RunStarted, *, is_running: bool) -> list[ChangeRow]:
    """Return a row for each task that has changed a machine, or began to. Raises ``OSError``."""
    tasks: dict[_Place, _Task] = {}
    actions: dict[str, list[PlannedAction]] = {}
    has_edits = started.has_edits
    ended_at = started.ts
    for event in _events(run):
        ended_at = event.ts
        if isinstance(event, TargetStarted):
            actions[event.target] = [it for it in event.actions if it.uses.startswith("preflight/")]
        elif isinstance(event, TargetFinished):
            has_edits |= event.last_change is not None and event.last_change.has_edits
        else:
            _follow_task(tasks, event)

    is_command = _is_command(started)
    apply = Apply(
        run_id=run.run_id,
        started_at=started.ts,
        ended_at=ended_at,
        playbook="" if is_command else started.playbook,
        user=started.by.rpartition("@")[0],
        commit=started.commit,
        has_edits=has_edits,
    )
    used = {place: _outermost(place[1], actions.get(place[0], ())) for place in tasks}
    inputs = _changed_inputs(tasks, used)
    rows: list[ChangeRow] = []
    for (machine, key), task in tasks.items():
        if task.outcome is None and is_running:
            continue
        if is_command:
            described = _describe_command(task)
        else:
            described = _describe_task(key, task, used[machine, key], inputs.get((machine, key)))
        rows.append(ChangeRow(task.at, machine, described, apply))
    return rows


def _events(run: PastRun) -> Iterator[Event]:
    for line in RecordReader(run.record).new_lines():
        text = _RELEVANT.get(line[: line.find(b",")])
        if text is not None and text in line and (event := decode(line)):
            yield event


def _follow_task(tasks: dict[_Place, _Task], event: Event) -> None:
    """Update ``tasks``, which has the tasks that have changed something, or may yet."""
    place = event.target, event.task
    task = tasks.get(place)
    if isinstance(event, TaskStarted) and event.phase == "apply":
        tasks.setdefault(place, _Task(event.ts, event.name, event.module))
    elif isinstance(event, ItemFinished) and task is not None:
        is_untouched = event.status == "ok" or event.never_started
        task.items_may_have_changed = task.items_may_have_changed or not is_untouched
        if event.status not in ("ok", "skipped"):
            task.changes += event.changes
    elif isinstance(event, TaskFinished):
        if outcome := _outcome(event, task):
            changes = [*(task.changes if task else ()), *event.changes]
            tasks[place] = _Task(event.ts, event.name, event.module, outcome, changes)
        else:
            tasks.pop(place, None)


def _outcome(task: TaskFinished, begun: _Task | None) -> Outcome | None:
    """Return how a task has ended, or ``None`` if it has changed nothing."""
    if task.status in ("changed", "ok", "skipped"):
        return "changed" if task.status == "changed" or task.partly_applied else None
    if task.partly_applied or _may_have_changed(task, begun):
        return "cancelled" if task.status == "cancelled" else "failed"
    return None


def _may_have_changed(task: TaskFinished, begun: _Task | None) -> bool:
    """Judge a task that did not succeed. It has ``begun`` if its apply phase was recorded.

    Records before 0.17 lack ``changed_nothing``, so they are judged by what never started.
    """
    is_lost = task.reason == Reason.UNKNOWN_OUTCOME
    if begun is None:  # before 0.17, a worker that was cut off went on without reporting
        return is_lost and task.error.startswith("lost the worker")
    if task.changed_nothing or task.never_started:
        return False
    return is_lost or begun.items_may_have_changed is not False


def _is_command(started: RunStarted) -> bool:
    """Return whether the playbook was generated, also if the project has been moved since."""
    folders = PureWindowsPath(started.path).parts[:-1]  # it splits at both kinds of slash
    return folders[-2:] == (".preflight", "commands") or folders[-3:-1] == (".preflight", "runs")


def _describe_command(task: _Task) -> ChangedTask:
    """The task's name is the command line or a module. In old records, its key is made from it."""
    described = describe_command(program_of(task.name), task.outcome or "interrupted")
    if task.module == SERVICE_MODULE and task.changes:
        described = described._replace(name=_name_service_change(task.changes))
    if task.module not in COMMAND_MODULES and (paths := _summarize(task.changes)):
        return described._replace(summary=f"{described.summary}; {paths}")
    return described


def _name_service_change(changes: Sequence[Change]) -> str:
    """Return a text such as "restart player". A narrow list has no room for the summary."""
    change = next((each for each in changes if each.attribute == "state"), changes[0])
    unit = change.path.removesuffix(f" ({change.attribute})")
    return f"{_SERVICE_VERBS.get(change.after or '', 'service')} {unit}"


def _outermost(key: str, actions: Sequence[PlannedAction]) -> PlannedAction | None:
    enclosing = [action for action in actions if key.startswith(f"{action.key}/")]
    return min(enclosing, key=lambda action: len(action.key), default=None)


def _changed_inputs(
    tasks: Mapping[_Place, _Task], used: Mapping[_Place, PlannedAction | None]
) -> dict[_Place, list[str]]:
    """Return the names of the action's inputs that each step of a built-in action has changed.

    One diff alone may suggest an input that the diffs of the other steps rule out.
    """
    steps: dict[tuple[str, PlannedAction], list[_Place]] = {}
    for place, action in used.items():
        if action is not None:
            steps.setdefault((place[0], action), []).append(place)
    inputs: dict[_Place, list[str]] = {}
    for (_, action), places in steps.items():
        names_in = rules_of(action.uses).changed_input_names
        if changed := names_in([change for place in places for change in tasks[place].changes]):
            for place in places:
                inputs[place] = [name for name in names_in(tasks[place].changes) if name in changed]
    return inputs


def _describe_task(
    key: str, task: _Task, action: PlannedAction | None, inputs: Sequence[str] | None
) -> ChangedTask:
    summary = SETTINGS_PREFIX + ", ".join(inputs) if inputs else _summarize(task.changes)
    if not summary and task.module in COMMAND_MODULES and action is None:
        summary = "ran a command"
    described = ChangedTask(key, task.name or key, task.outcome or "interrupted", summary)
    return described._replace(action=action.key, action_name=action.name) if action else described


def _summarize(changes: Sequence[Change]) -> str:
    """Return a text such as "removed /srv/a.mp4; updated /srv/b.mp4, /srv/c.mp4 (mode)"."""
    paths: dict[str, dict[str, None]] = {"removed": {}, "updated": {}, "added": {}}
    unlisted = 0
    for change in dict.fromkeys(changes):
        if change.omitted:
            unlisted += change.omitted
        elif change.path:
            paths[_verb(change)][change.path] = None
    parts: list[str] = []
    for verb, named in paths.items():
        if named:
            parts.append(f"{verb} {', '.join(list(named)[:_MAX_PATHS])}")
            unlisted += max(0, len(named) - _MAX_PATHS)
    if unlisted:
        parts.append(f"and {unlisted} more")
    return "; ".join(parts)


def _verb(change: Change) -> str:
    if change.attribute or (change.before is None) == (change.after is None):
        return "updated"
    return "added" if change.before is None else "removed"
