"""The last known status of a project's targets, from local files only."""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import cache
from pathlib import Path

import msgspec

from preflight.engine.findings import Assessment
from preflight.engine.target_history import Drift, Result, TargetHistory, summarize_runs
from preflight.events.history import PastRun, runs_folder
from preflight.events.last_seen import Sighting, read_last_seen
from preflight.project.inventory.hosts import Host
from preflight.run.link.protocol import is_listening


class TargetStatus(msgspec.Struct, frozen=True):
    """A target's last known state. ``active_run`` is the ID of a run still working on it.

    ``assessment`` is ``None`` until the playbooks have been read, which takes longer.
    """

    host: Host
    sighting: Sighting
    history: TargetHistory
    active_run: str = ""
    assessment: Assessment | None = None

    @property
    def system(self) -> str:
        """The operating system as last reported, or else as the inventory implies."""
        if (info := self.sighting.info) is not None:
            return f"{info.name or info.family} {info.version}".strip()
        if self.host.platform is not None:
            return self.host.platform.os
        return "windows" if self.host.transport == "winrm" else ""

    @property
    def reachable(self) -> bool | None:
        """Whether the last connection attempt succeeded, or None if there was none."""
        return self.sighting.reachable if self.sighting.checked_at else None

    @property
    def last_result(self) -> Result | None:
        """The outcome of the latest check or apply."""
        return next(iter(self.history.results), None)

    @property
    def pending(self) -> int | None:
        """The number of pending changes, or None if none is known but some tasks are unchecked."""
        drift = self.history.drift.values()
        count = sum(len(entry.pending) for entry in drift)
        return count if count or (drift and not any(entry.unknown for entry in drift)) else None

    @property
    def pending_at(self) -> str:
        """The time of the oldest check that contributes to :attr:`pending`."""
        drift: list[Drift] = list(self.history.drift.values())
        differing = [entry for entry in drift if entry.pending]
        return min((entry.at for entry in differing or drift), default="")


def fleet_status(
    project: Path, hosts: Sequence[Host], runs: Sequence[PastRun]
) -> list[TargetStatus]:
    """Return the status of ``hosts``. Runs recorded in another project are ignored."""
    folder = runs_folder(project).resolve()
    runs = [run for run in runs if run.folder.parent == folder]
    sightings, histories = read_last_seen(project), summarize_runs(project, runs)
    active = {
        target: run.run_id
        for run in runs
        if run.started and not run.finished and is_listening(run.folder)
        for target in run.started.targets
        if not any(
            result.run_id == run.run_id and result.status != "unfinished"
            for result in histories.get(target, TargetHistory()).results
        )
    }

    @cache
    def exists(playbook: str) -> bool:
        return os.path.exists(project / playbook)

    statuses: list[TargetStatus] = []
    for host in hosts:
        history = histories.get(host.name) or TargetHistory()
        history.drift = {path: drift for path, drift in history.drift.items() if exists(path)}
        sighting = sightings.get(host.name) or Sighting()
        statuses.append(TargetStatus(host, sighting, history, active.get(host.name, "")))
    return statuses
