"""Find the targets that an unfinished rollout has changed without proving the change."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from preflight.errors import ConfigError
from preflight.events import RunStarted, decode
from preflight.history.target_history import playbook_name
from preflight.plan.waves import RolloutOutcome
from preflight.records.run_folders import PastRun, list_runs
from preflight.request import load_request


class Unproven(NamedTuple):
    """Targets, with the ``earlier_versions`` and ``earlier_faults`` for their next rollout."""

    targets: set[str]
    versions: dict[str, str]
    faults: dict[str, list[str]]


def unproven_targets(project: Path, playbook: Path, targets: Collection[str]) -> Unproven:
    """Return the ``targets`` that the playbook's last apply to them has left unproven.

    That happens if it was a rollout, and was halted, cancelled or killed. It no longer matters once
    a later rollout has gone on without them, to the targets that were left waiting.
    """
    name = playbook_name(project, playbook.absolute())
    undecided, unproven = set(targets), set[str]()
    versions: dict[str, str] = {}
    faults: dict[str, list[str]] = {}
    later: list[PastRun] = []
    for run in list_runs(project):
        started = run.started
        if started is None or started.mode != "apply" or not undecided:
            continue
        if playbook_name(project, _playbook_of(run, started)) != name:
            continue
        is_ok = run.finished and run.finished.status == "ok"
        if started.rollout is not None and not is_ok and undecided.intersection(started.targets):
            outcome = _read_outcome(run)
            left, waiting = outcome.unproven & undecided, outcome.queued - outcome.changed
            has_ended = run.finished and outcome.has_passed_its_waves
            if left and not has_ended and not (waiting and waiting <= _rolled_out_to(later)):
                unproven |= left
                versions = outcome.versions | versions
                faults |= {each: outcome.faults[each] for each in left & outcome.faults.keys()}
        undecided.difference_update(started.targets)
        later.append(run)
    return Unproven(unproven, versions, faults)


def _rolled_out_to(runs: Collection[PastRun]) -> set[str]:
    """Return the targets of those ``runs`` that made a change in waves, and proved all of it."""
    targets: set[str] = set()
    for run in runs:
        if run.started and run.started.rollout and run.finished:
            outcome = _read_outcome(run)
            if outcome.changed and not outcome.unproven and outcome.halt is None:
                targets.update(run.started.targets)
    return targets


def _playbook_of(run: PastRun, started: RunStarted) -> Path:
    try:
        request = load_request(run.folder)
    except ConfigError:
        return Path(started.path)
    return Path(request.folder or "", request.playbook)


def _read_outcome(run: PastRun) -> RolloutOutcome:
    outcome = RolloutOutcome()
    with suppress(OSError), run.record.open("rb") as lines:
        for line in lines:
            if not line.startswith(b'{"type":"task_output"') and (event := decode(line)):
                outcome.update(event)
    return outcome
