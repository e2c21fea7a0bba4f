"""Summarize a project's run records by target: results, pending changes and due restarts.

The summary is cached, so each record is read once and its findings outlive it. A missing or damaged
cache is rebuilt from the remaining records.
"""

from __future__ import annotations

import os
import zlib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events import Counts, ItemFinished, RunStarted, TargetFinished, TaskFinished, decode
from preflight.events.history import PastRun
from preflight.events.types import timestamp
from preflight.system.atomic import atomic_write
from preflight.system.paths import ensure_private_directory

_MAX_RESULTS = 10
_MAX_MESSAGE_CHARS = 200
_NOT_NEEDED = (Reason.WHEN_FALSE, Reason.NOTHING_CHANGED)
_RESULT_EVENTS = (b'{"type":"task_finished"', b'{"type":"target_finished"')
_ITEM_EVENT = b'{"type":"item_finished"'


class Result(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One run's outcome on a target. ``status`` is ``unfinished`` if none was recorded."""

    at: str
    run_id: str
    mode: str
    playbook: str
    status: str
    changed: int = 0
    message: str = ""


class Drift(msgspec.Struct, omit_defaults=True):
    """The difference between a target and one playbook, last examined in full at ``at``.

    ``pending`` maps the keys of tasks that would change to their names. ``unknown`` lists the keys
    of tasks that failed or have never been checked.
    """

    at: str
    updated_at: str = ""
    keys_checksum: int = -1
    pending: dict[str, str] = {}
    unknown: list[str] = []


class TargetHistory(msgspec.Struct, omit_defaults=True):
    """A target's recent results, newest first, and its drift by playbook path.

    ``restart_cause`` names the task that needs a restart, as of ``restart_at``, or is empty.
    """

    results: list[Result] = []
    drift: dict[str, Drift] = {}
    restart_cause: str = ""
    restart_at: str = ""


class _Cache(msgspec.Struct):
    record_sizes: dict[str, int] = {}
    targets: dict[str, TargetHistory] = {}


class _StoredRequest(msgspec.Struct):
    playbook: str
    folder: str = ""


def summary_path(project: Path) -> Path:
    """Return the path of a project's cache."""
    return project / ".preflight" / "targets" / "history.json"


def summarize_runs(project: Path, runs: Sequence[PastRun]) -> dict[str, TargetHistory]:
    """Return each target's history, given the project's runs, newest first."""
    path = summary_path(project)
    try:
        cache = msgspec.json.decode(path.read_bytes(), type=_Cache)
    except (OSError, msgspec.DecodeError, UnicodeDecodeError):
        cache = _Cache()
    sizes: dict[str, int] = {}
    for run in reversed(runs):
        if run.started is None:
            continue
        key = f"{run.run_id} {run.started.ts}"  # an ID can be reused after pruning
        with suppress(OSError):
            size = run.record.stat().st_size
            if cache.record_sizes.get(key) != size and not run.is_script:
                _add_run(cache.targets, run, run.started, _playbook_path(project, run, run.started))
            sizes[key] = size
    if sizes != cache.record_sizes:
        with suppress(OSError, UnicodeEncodeError):
            ensure_private_directory(path.parent)
            atomic_write(path, msgspec.json.encode(_Cache(sizes, cache.targets)))
    return cache.targets


def _playbook_path(project: Path, run: PastRun, started: RunStarted) -> str:
    """Return the path of a run's playbook, relative to the project if it is inside."""
    try:
        data = (run.folder / "request.json").read_bytes()
        request = msgspec.json.decode(data, type=_StoredRequest)
    except (OSError, msgspec.DecodeError, UnicodeDecodeError):
        request = _StoredRequest(started.path)
    path = Path(os.path.realpath(project / request.folder / request.playbook))
    return (path.relative_to(project) if path.is_relative_to(project) else path).as_posix()


def _add_run(
    targets: dict[str, TargetHistory], run: PastRun, started: RunStarted, playbook: str
) -> None:
    """Merge a run into ``targets``. Merging it again, after its record grew, is harmless."""
    now = timestamp()
    for end, tasks, restarts in _read_targets(run, started):
        # A run with a wrong clock would otherwise stay the newest for years.
        if end.status == "not_started" or end.ts > now:
            continue
        history = targets.setdefault(end.target, TargetHistory())
        failures = (f"{task.name}: {task.error}" for task in tasks if task.status == "failed")
        message = (end.message or next(failures, "")).partition("\n")[0][:_MAX_MESSAGE_CHARS]
        changed = sum(task.status == "changed" for task in tasks)
        result = Result(end.ts, run.run_id, started.mode, playbook, end.status, changed, message)
        results = [result, *(other for other in history.results if other.run_id != run.run_id)]
        history.results = sorted(results, key=lambda entry: entry.at, reverse=True)[:_MAX_RESULTS]
        if end.status != "unreachable":
            _update_drift(history, result, tasks, started)
        for task in tasks:
            due = (
                task.task in restarts or task.reason == Reason.REBOOT_REQUIRED or task.needs_restart
            )
            if due is not None and task.ts >= history.restart_at:
                history.restart_at = task.ts
                history.restart_cause = (task.name or task.task) if due else ""


def _read_targets(
    run: PastRun, started: RunStarted
) -> Iterator[tuple[TargetFinished, list[TaskFinished], set[str]]]:
    """Yield each target's last event, its tasks, and the keys of loops that need a restart."""
    tasks: dict[str, list[TaskFinished]] = {}
    restarts: dict[str, set[str]] = {}
    with run.record.open("rb") as lines:
        for line in lines:
            is_relevant = line.startswith(_RESULT_EVENTS) or (
                line.startswith(_ITEM_EVENT) and b"restart" in line
            )
            event = decode(line) if is_relevant else None
            if started.format == 1 and isinstance(event, TaskFinished | ItemFinished):
                event = replace(event, needs_restart=_restart_in_format_1(event, started.mode))
            if isinstance(event, ItemFinished) and event.needs_restart:
                restarts.setdefault(event.target, set()).add(event.task)
            if isinstance(event, TaskFinished):
                tasks.setdefault(event.target, []).append(event)
            elif isinstance(event, TargetFinished):
                yield event, tasks.pop(event.target, []), restarts.pop(event.target, set())
    for target, done in tasks.items():
        end = TargetFinished(ts=done[-1].ts, target=target, status="unfinished", counts=Counts())
        yield end, done, restarts.get(target, set())


def _update_drift(
    history: TargetHistory, result: Result, tasks: Sequence[TaskFinished], started: RunStarted
) -> None:
    """Record the tasks that a run examined, keeping earlier findings about the others."""
    previous = history.drift.get(result.playbook)
    if previous is not None and previous.updated_at > result.at:
        return
    drift = previous or Drift(result.at)
    keys = {*(source.key for source in started.sources), *(task.task for task in tasks)}
    checksum = zlib.crc32(ascii(sorted(keys)).encode())
    # After tasks were added or removed, those that this run left out may be new.
    unknown = set(drift.unknown if drift.keys_checksum == checksum else keys)
    drift.keys_checksum = checksum
    if started.sources:  # forget tasks that were removed from the playbook
        drift.pending = {key: name for key, name in drift.pending.items() if key in keys}
    examined = 0
    for task in tasks:
        differs = task.status == "changed" and result.mode == "check"
        if differs or task.reason == Reason.NOT_AS_REVIEWED:
            drift.pending[task.task] = task.name
        elif task.status in ("ok", "changed") or task.reason in _NOT_NEEDED:
            drift.pending.pop(task.task, None)
        else:
            if task.status != "skipped":
                unknown.add(task.task)
            continue
        unknown.discard(task.task)
        examined += 1
    drift.unknown, drift.updated_at = sorted(unknown - set(drift.pending)), result.at
    if examined == len(keys):
        drift.at = result.at
    history.drift[result.playbook] = drift


def _restart_in_format_1(event: TaskFinished | ItemFinished, mode: str) -> bool | None:
    """Derive ``needs_restart`` from the messages of the releases that did not record it."""
    notes = ("a restart is required to complete the change", "it takes a restart to be complete")
    if isinstance(event, TaskFinished) and event.module in ("shell", "powershell"):
        return None  # the message is the command's output
    if any(note in event.message for note in notes):
        return True
    inconclusive = event.message.startswith(
        ("cannot determine", "can't tell", "would reboot: always")
    )
    if isinstance(event, ItemFinished) or event.module != "reboot" or inconclusive:
        return None
    return {"ok": False, "changed": mode == "check"}.get(event.status)
