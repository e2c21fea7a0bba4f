"""Load what the home screen shows from local files, and hold the operator's choices."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from pathlib import Path

import msgspec

from preflight.errors import ConfigError, Problem
from preflight.events import RolloutChanged
from preflight.history.past_runs import project_runs
from preflight.history.target_history import summary_path
from preflight.project.inventory.hosts import LOCALHOST
from preflight.project.inventory.loader import Project, find_project
from preflight.project.playbook.discovery import find_playbooks
from preflight.project.root import CONFIG_NAME, project_folder
from preflight.records.columns import Columns
from preflight.records.last_seen import last_seen_path
from preflight.records.run_folders import is_refresh, runs_folder
from preflight.run.link.protocol import is_listening
from preflight.status.targets import TargetStatus, fleet_status, waiting_rollout
from preflight_tui.console.feed.history import KnownRun, with_liveness

_LIVE_STEP_NS = 10 * 10**9  # a growing record is read again at most this often


class Choices(msgspec.Struct):
    """The operator's selections. Tags and variables are by playbook."""

    query: str = ""
    runs_query: str = ""
    changes_query: str = ""
    changes_machines: tuple[str, ...] = ()
    changes_of_fleet: bool = False
    """Whether the changes tab shows all machines although it was opened for some."""
    marked: set[str] = set()
    columns: Columns = Columns()
    """Unlike the other choices, this one is stored."""
    cursors: dict[str, str] = {}
    """The row that a tab selects when it is next shown."""
    tags: dict[str, list[str]] = {}
    variables: dict[str, list[str]] = {}
    login: dict[str, str] = {}
    """The fields of the machine that was added last, for the form of the next one."""


class Overview(msgspec.Struct, kw_only=True):
    """A project as it was loaded. ``problems`` are those of ``preflight.yml``."""

    project: Project
    exists: bool = True
    lacks_results: bool = False
    problems: list[Problem] = []
    targets: list[TargetStatus] = []
    playbooks: list[Path] = []
    runs: list[KnownRun] = []
    refreshes: list[KnownRun] = []
    """Home's own health checks. Their verdicts count, but they are not listed as runs."""
    waiting: dict[Path, RolloutChanged] = {}
    """The folders of the runs whose rollouts wait for the operator."""

    def source_version(self) -> list[int]:
        """Return a value that changes when the configuration or a playbook is saved."""
        folder = self.project.folder
        folders = dict.fromkeys([folder, *(path.parent for path in self.playbooks)])
        broken = [Path(problem.file) for problem in self.problems[:1]]
        inventory = [folder / CONFIG_NAME, *self.project.paths]
        return _modification_times([*inventory, *broken, *folders, *self.playbooks])

    def status_version(self) -> list[int]:
        """Return a value that changes when a run starts, advances or ends, or after a contact."""
        folder = self.project.folder
        live = [known.run for known in (*self.runs, *self.refreshes) if known.is_live]
        written = _modification_times([run.record for run in live])
        return [
            *_modification_times([runs_folder(folder), last_seen_path(folder)]),
            *(at // _LIVE_STEP_NS for at in written),
            # Without this, the last events before a hang would wait for the next one.
            *(time.time_ns() - at > _LIVE_STEP_NS for at in written),
            *(is_listening(run.folder) for run in live),
            *(event.seq if (event := waiting_rollout(run)) else 0 for run in live),
        ]


def _modification_times(paths: Sequence[Path]) -> list[int]:
    times: list[int] = []
    for path in paths:
        try:
            times.append(path.stat().st_mtime_ns)
        except OSError:
            times.append(0)
    return times


def load_overview(
    start: Path, known_playbooks: Sequence[Path] = (), *, quick: bool = False
) -> Overview:
    """Load the project around ``start``. Known playbooks stay listed even if an edit broke them.

    With ``quick``, results are left out if they are not cached: reading all records takes seconds.
    """
    problems: list[Problem] = []
    try:
        project = find_project(start)
    except ConfigError as exc:
        project = Project(folder=project_folder(start), has_inventory=True)
        problems = list(exc.problems)
    folder = project.folder
    playbooks = [*find_playbooks(folder), *filter(os.path.isfile, known_playbooks)]
    runs = project_runs(folder)
    hosts = project.hosts if project.has_inventory else [LOCALHOST]
    lacks_results = quick and bool(runs) and not os.path.exists(summary_path(folder))
    known = list(map(with_liveness, runs))
    return Overview(
        lacks_results=lacks_results,
        project=project,
        exists=bool(problems or playbooks) or os.path.exists(folder / CONFIG_NAME),
        problems=problems,
        targets=fleet_status(folder, hosts, [] if lacks_results else runs),
        playbooks=list(dict.fromkeys(playbooks)),
        runs=[each for each in known if not is_refresh(each.run.folder)],
        refreshes=[each for each in known if is_refresh(each.run.folder)],
        waiting={
            run.folder: event
            for run, is_live in known
            if is_live and (event := waiting_rollout(run))
        },
    )
