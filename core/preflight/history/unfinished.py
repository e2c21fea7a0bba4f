"""Find a past run whose unfinished tasks no later run has done."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError, Reason
from preflight.events import Event, TargetStarted, TaskFinished, decode
from preflight.plan.completed_tasks import covers, done_tasks
from preflight.records.run_folders import PastRun, is_pass
from preflight.request import load_request
from preflight.run.link.protocol import is_listening

_TASK_EVENTS = (b'{"type":"target_started"', b'{"type":"task_finished"')


def unfinished_apply(runs: Iterable[PastRun]) -> tuple[PastRun, list[str]] | None:
    """Return the first apply that still has unfinished tasks, and the targets that have them.

    ``runs`` are newest first. A run takes over a target from the earlier runs of its playbook,
    unless it was limited to other tags or to single tasks: then only the tasks that it did count.
    """
    taken_over: set[tuple[Path, str, frozenset[str], frozenset[str]]] = set()
    done: set[tuple[Path, str, str]] = set()
    for run in runs:
        if not run.started or run.started.mode != "apply" or run.is_script or is_pass(run.folder):
            continue
        with suppress(ConfigError, OSError):  # such a run cannot be retried
            request = load_request(run.folder)
            playbook = ((request.folder or run.folder) / request.playbook).resolve()
            tags = frozenset(request.tags), frozenset(request.skip_tags)
            targets = [
                target
                for target in run.started.targets
                if (playbook, target, *tags) not in taken_over
                and (playbook, target, frozenset(), frozenset()) not in taken_over
            ]
            events = _task_events(run) if targets else []
            remaining = _remaining_tasks(events)
            unfinished = [
                target
                for target in targets
                if target not in remaining  # it never started
                or any((playbook, target, key) not in done for key in remaining[target])
            ]
            if unfinished and (run.finished or not is_listening(run.folder)):
                return run, unfinished
            paths = request.retry.paths if request.retry else [""]
            whole = (target for target in targets if any(covers(path, target) for path in paths))
            taken_over.update((playbook, target, *tags) for target in whole)
            ran = (event for event in events if not _is_tag_filtered(event))
            for target, keys in done_tasks(ran).items():
                done.update((playbook, target, key) for key in keys)
    return None


def _task_events(run: PastRun) -> list[TargetStarted | TaskFinished]:
    with run.record.open("rb") as lines:
        events = (decode(line) for line in lines if line.startswith(_TASK_EVENTS))
        return [event for event in events if isinstance(event, TargetStarted | TaskFinished)]


def _is_tag_filtered(event: Event) -> bool:
    return isinstance(event, TaskFinished) and event.reason == Reason.TAG_FILTERED


def _remaining_tasks(events: Sequence[Event]) -> dict[str, set[str]]:
    """Map the targets that started to the keys of their unfinished tasks."""
    done = done_tasks(events)
    return {
        event.target: {task.key for task in event.tasks}.difference(done.get(event.target, ()))
        for event in events
        if isinstance(event, TargetStarted)
    }
