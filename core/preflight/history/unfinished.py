"""Find the newest apply whose unfinished tasks no later run has done.

The command line uses this to tell the operator which run ``preflight retry`` can continue.

A later apply of the same playbook *takes over* a target: whatever the earlier runs left unfinished
there no longer counts. If the later apply was limited to other tags or to single tasks, it does not
take over the target, and only the tasks that it completed count as done.
"""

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

_Tags = tuple[frozenset[str], frozenset[str]]  # a run's --tags and --skip-tags
_NO_TAGS: _Tags = frozenset(), frozenset()


def unfinished_apply(runs: Iterable[PastRun]) -> tuple[PastRun, list[str]] | None:
    """Return the newest apply that still has unfinished tasks, and the targets that have them.

    ``runs`` are newest first, so each run is compared with what the later runs have done.
    """
    taken_over: set[tuple[Path, str, _Tags]] = set()  # playbook, target and tags
    done_later: set[tuple[Path, str, str]] = set()  # playbook, target and task key
    for run in runs:
        if not run.started or run.started.mode != "apply" or run.is_script or is_pass(run.folder):
            continue
        with suppress(ConfigError, OSError):  # a run with unreadable files cannot be retried
            request = load_request(run.folder)
            playbook = ((request.folder or run.folder) / request.playbook).resolve()
            tags = frozenset(request.tags), frozenset(request.skip_tags)
            targets = [
                target
                for target in run.started.targets
                if (playbook, target, tags) not in taken_over
                and (playbook, target, _NO_TAGS) not in taken_over
            ]
            events = _task_events(run) if targets else []

            remaining = _remaining_tasks(events)
            unfinished: list[str] = []
            for target in targets:
                has_started = target in remaining
                keys = remaining.get(target, ())
                if not has_started or any((playbook, target, k) not in done_later for k in keys):
                    unfinished.append(target)
            # A run that is still in progress cannot be retried.
            if unfinished and (run.finished or not is_listening(run.folder)):
                return run, unfinished

            # Remember what this run has settled for the earlier runs. The empty path covers all
            # targets, and the path of a single task does not cover its target.
            paths = request.retry.paths if request.retry else [""]
            for target in targets:
                if any(covers(path, target) for path in paths):
                    taken_over.add((playbook, target, tags))
            not_filtered = (event for event in events if not _is_tag_filtered(event))
            for target, keys in done_tasks(not_filtered).items():
                done_later.update((playbook, target, key) for key in keys)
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
