"""Find the recorded applies of a playbook, of its imports, and of those that import it."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.events import Event, RunStarted, decode
from preflight.history.target_history import playbook_name
from preflight.project.playbook.model import Playbook
from preflight.records.run_folders import PastRun, list_runs
from preflight.request import load_request
from preflight.run.rollout.outcome import PastApply, RolloutOutcome, follow_rollout


def past_applies(
    project: Path, playbook: Path, task_files: Iterable[Path] = ()
) -> Iterator[PastApply]:
    """Yield them, the newest first. Their events are read on demand."""
    name = playbook_name(project, playbook.absolute())
    imports = {playbook_name(project, file.absolute()) for file in task_files}
    for run in list_runs(project):
        if run.started is None or run.started.mode != "apply":
            continue
        path, tags = Path(run.started.path), frozenset[str]()
        with suppress(ConfigError):
            request = load_request(run.folder)
            path = Path(request.folder or "", request.playbook)
            tags = frozenset([*request.tags, *(f"!{tag}" for tag in request.skip_tags)])
        other, files = playbook_name(project, path), {each.file for each in run.started.sources}
        if other == name or other in imports or os.path.abspath(playbook) in files:
            is_partial = bool(tags) or other != name
            yield PastApply(run.started, run.finished, is_partial, _events(run), tags)


def last_changes(
    project: Path, playbook: Playbook, targets: Iterable[str]
) -> Iterator[tuple[str, RunStarted, RolloutOutcome]]:
    """Yield each target that a recorded rollout has changed, with the last one that did."""
    left, applies = set(targets), past_applies(project, playbook.path)
    while left and (past := next(applies, None)):
        outcome = follow_rollout(past.events)
        for name in sorted(left.intersection(outcome.applied)):
            left.remove(name)
            yield name, past.started, outcome


def _events(run: PastRun) -> Iterator[Event]:
    with suppress(OSError), run.record.open("rb") as lines:
        for line in lines:
            if not line.startswith(b'{"type":"task_output"') and (event := decode(line)):
                yield event
