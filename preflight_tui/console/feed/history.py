"""Query the project's other runs: list them and estimate durations from them."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import NamedTuple

from preflight.errors import ConfigError
from preflight.events import (
    Event,
    RunStarted,
    TargetStarted,
    decode,
)
from preflight.plan.completed_tasks import Retry, covers, done_tasks
from preflight.project.playbook.ad_hoc import script_of
from preflight.records.run_folders import (
    RECORD_NAME,
    PastRun,
    is_script_in,
    list_runs,
    read_run,
    runs_folder,
)
from preflight.request import Request, load_request
from preflight.run.link.protocol import is_listening

_MAX_SCANNED_RUNS = 50  # bounded because the first paint waits for the scan
_SAMPLE_SIZE = 5


class KnownRun(NamedTuple):
    """A recorded run and whether its engine is still running."""

    run: PastRun
    is_live: bool


def project_runs(record: str) -> list[KnownRun]:
    """List the runs of the project that contains ``record``, newest first."""
    parents = Path(record).absolute().parents
    return [with_liveness(run) for run in list_runs(*parents[3:4])]


def reload_run(known: KnownRun) -> KnownRun:
    """Reload a run, keeping the old data if it can no longer be read."""
    with contextlib.suppress(OSError):
        return with_liveness(read_run(known.run.folder))
    return known


def with_liveness(run: PastRun) -> KnownRun:
    """Check whether a recorded run's engine is still running."""
    return KnownRun(run, run.finished is None and is_listening(run.folder))


def partly_retried_run(folder: Path) -> str:
    """Return the ID of the run that this one partly retried, or "" if nothing else remains."""
    with contextlib.suppress(ConfigError, OSError):
        retry = load_request(folder).retry
        if retry is not None and "" not in retry.paths and _leaves_unfinished(retry, folder):
            return retry.run_id
    return ""


def _leaves_unfinished(retry: Retry, folder: Path) -> bool:
    """Return whether the original run has unfinished tasks outside this retry."""
    done = done_tasks(_read_events(folder, "task_finished"))
    waiting: set[str] = set()
    for event in _read_events(folder.parent / retry.run_id, "run_started", "target_started"):
        if isinstance(event, RunStarted):
            waiting = set(event.targets)
        elif isinstance(event, TargetStarted):
            waiting.discard(event.target)
            known = {*retry.done.get(event.target, ()), *done.get(event.target, ())}
            paths = [f"{event.target}/{task.key}" for task in event.tasks if task.key not in known]
            if any(not _covered(path, retry) for path in paths):
                return True
    return any(not _covered(target, retry) for target in waiting)


def _covered(path: str, retry: Retry) -> bool:
    return any(covers(retried, path) for retried in retry.paths)


def _read_events(folder: Path, *types: str) -> Iterator[Event]:
    """Yield the recorded events of the given types, without decoding other lines."""
    prefixes = tuple(f'{{"type":"{name}"'.encode() for name in types)
    with (folder / RECORD_NAME).open("rb") as lines:
        for line in lines:
            if line.startswith(prefixes) and (event := decode(line)) is not None:
                yield event


def typical_duration_s(folder: Path) -> float:
    """Return the median duration of similar runs in seconds, or 0.0 if there are none.

    A similar run has the same playbook, mode, targets and tags, and ran to completion.
    """
    durations: list[float] = []
    with contextlib.suppress(ConfigError, OSError):
        key = _similarity_key(load_request(folder))
        if not key:
            return 0.0
        others = [other for other in folder.parent.iterdir() if other.name != folder.name]
        others.sort(key=lambda other: other.stat().st_mtime_ns, reverse=True)
        for other in others[:_MAX_SCANNED_RUNS]:
            with contextlib.suppress(ConfigError, OSError):
                finished = (
                    read_run(other).finished
                    if _similarity_key(load_request(other)) == key
                    else None
                )
                if finished is not None and finished.status in ("ok", "failed"):
                    durations.append(finished.elapsed_ms / 1000)
            if len(durations) == _SAMPLE_SIZE:
                break
    return median(durations) if durations else 0.0


def _similarity_key(request: Request) -> tuple[object, ...]:
    """Return the key that similar runs share. It is empty for retries and reviewed applies."""
    if request.retry is not None or request.review is not None:
        return ()
    playbook = (request.folder or Path()) / request.playbook
    names = (request.targets, request.tags, request.skip_tags)
    return (playbook, request.dry_run, *map(tuple, names))


def earlier_commands(project: Path) -> list[str]:
    """Return the commands that fit the prompt's one line, newest first."""
    starts = [run.started for run in list_runs(project) if run.started]
    scripts: list[str] = []
    for started in sorted(starts, key=lambda started: started.ts, reverse=True):
        path = project / started.path
        with contextlib.suppress(OSError):
            if is_script_in(runs_folder(project), path):
                scripts.append(script_of(path.read_bytes()))
    return [script for script in dict.fromkeys(scripts) if script and script.isprintable()]
