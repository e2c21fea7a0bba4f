"""The last known status of a project's targets, from local files only.

After a target's address, port or transport has changed, its last contact and result no longer
count, and its health is unknown.

After a halt, a waiting target is pending until the playbook's next run on it. The rollout does not
record which tasks differ, so the number of pending tasks may be unknown.

``preflight status``, the home screen and ``watch`` call :func:`fleet_status`. It combines each
target's *sighting* (the last contact, from ``records/last_seen.py``) with its *history* (the
summary of the recorded runs, from ``history/target_history.py``). The slower *assessment*, which
tells what an apply would change, is added later by ``assessment.py``.
"""

from __future__ import annotations

import mmap
import os
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from pathlib import Path
from typing import Literal

import msgspec

from preflight.events import (
    Change,
    HaltNotice,
    ItemFinished,
    LastChange,
    RolloutChanged,
    TaskFinished,
    Verdict,
    decode,
    to_json,
)
from preflight.events.types import timestamp
from preflight.history.evidence import NOT_REACHED
from preflight.history.findings import Assessment, Cause, PendingTask, Uncertainty
from preflight.history.target_history import Health, Result, TargetHistory, summarize_runs
from preflight.project.inventory.hosts import Host
from preflight.records.apps import App, AppList
from preflight.records.last_seen import Sighting, read_last_seen
from preflight.records.run_folders import RECORD_NAME, PastRun, is_pass, runs_folder
from preflight.run.link.protocol import is_listening

_SEVERITY = {"unhealthy": 0, "unknown": 1, "healthy": 2}
_APP_DOWN = ("unhealthy", "stopped", "not-running")
_SAME_VISIT = timedelta(minutes=10)


class TargetStatus(msgspec.Struct, frozen=True):
    """A target's last known state. ``active_run`` is the ID of a run still working on it.

    ``assessment`` is ``None`` until the playbooks have been read, which takes longer.
    ``active_run_waits`` is set while that run's rollout is paused or asks a question.
    ``applied_to_groups`` lists the playbooks that were applied to a whole group of the target.
    ``apps`` is set only on the home screen, since nothing else asks for them.
    """

    host: Host
    sighting: Sighting
    history: TargetHistory
    active_run: str = ""
    assessment: Assessment | None = None
    active_run_waits: RolloutChanged | None = None
    applied_to_groups: Sequence[str] = ()
    active_run_name: str = ""
    apps: AppList | None = None
    active_run_applies: bool = False  # it applies a playbook

    @property
    def is_awaited_by_apply(self) -> bool:
        """Whether an apply is in progress that cannot reach the target, and so only waits."""
        return self.active_run_applies and self.contact == "down"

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
    def contact(self) -> Literal["up", "down", "no_login"] | None:
        """The outcome of the last connection attempt. Only a target that is silent is down."""
        if self.reachable is False:
            return "no_login" if self.sighting.login_failed else "down"
        return "up" if self.reachable else None

    @property
    def last_result(self) -> Result | None:
        """The outcome of the latest check or apply, unless that went to another address."""
        result = next(iter(self.history.results), None)
        return result if result and result.at >= self.sighting.moved_at else None

    @property
    def last_unrefused_result(self) -> Result | None:
        """Like :attr:`last_result`, without the refusals and checks that have done nothing."""
        results = (each for each in self.history.results if each.at >= self.sighting.moved_at)
        results = (
            each for each in results if each.mode == "apply" or each.status not in NOT_REACHED
        )
        return next((each for each in results if each.status != "refused" or each.changed), None)

    def failed_apply(self, playbook: str) -> Result | None:
        """Return the latest apply of a playbook that reached the target, if it failed."""
        for each in self.history.results:
            if (each.mode, each.playbook) == ("apply", playbook) and each.status != "unreachable":
                is_this_machine = each.at >= self.sighting.moved_at
                return each if each.status == "failed" and is_this_machine else None
        return None

    @property
    def last_change(self) -> LastChange | None:
        """The apply that last changed the target, from any checkout, as of the last contact."""
        return self.sighting.last_change

    @property
    def measured_verdicts(self) -> list[Health]:
        """What the health checks of each playbook last found, whatever was edited since.

        One whose checks have all passed since, in other playbooks, is left out.
        """
        superseded = self.assessment.superseded_health if self.assessment else []
        return [
            self._unless_outdated(health)
            for health in self.history.health.values()
            if health.playbook not in superseded
        ]

    def _unless_outdated(self, health: Health) -> Health:
        """Withdraw a verdict after a move, and after a later apply from any checkout."""
        if health.at < self.sighting.moved_at:
            return health.withdrawn("it was checked at another address")
        change = self.last_change
        if change is None or change.playbook != health.playbook:
            return health
        if health.at < change.at <= self.sighting.seen_at:  # else the colleague's clock is ahead
            return health.withdrawn("changed since its health was last checked")
        return health

    @property
    def verdicts(self) -> list[Health]:
        """Like :attr:`measured_verdicts`, but ``unknown`` until a playbook's new check has run."""
        new_checks = self.assessment.new_health_checks if self.assessment else {}
        verdicts = self.measured_verdicts
        for index, health in enumerate(verdicts):
            if health.verdict == "healthy" and health.playbook in new_checks:
                reason = f"a new health check has not run yet: {new_checks[health.playbook]}"
                verdicts[index] = health.withdrawn(reason)
        return verdicts

    @property
    def health(self) -> Health | None:
        return _worst(self.verdicts)

    @property
    def measured_health(self) -> Health | None:
        return _worst(self.measured_verdicts)

    @property
    def has_current_apps(self) -> bool:
        """Whether the target has listed its apps, and no apply has changed it since."""
        if self.apps is None or self.apps.error or self.reachable is False:
            return False
        changes = [
            each.at for each in self.history.results if each.mode == "apply" and each.changed
        ]
        changes += [self.sighting.moved_at, self.last_change.at if self.last_change else ""]
        return max(changes) <= self.apps.asked_at

    @property
    def app_that_is_down(self) -> App | None:
        """An app that does not run well, unless the health checks have passed on a later visit."""
        apps = self.apps.apps if self.apps else ()
        app = next((app for app in apps if app.state in _APP_DOWN and not app.is_fine), None)
        if app is None or self.apps is None or not self.has_current_apps:
            return None
        if (health := self.measured_health) and health.verdict == "healthy":
            later_by = datetime.fromisoformat(health.at) - datetime.fromisoformat(
                self.apps.asked_at
            )
            return None if later_by > _SAME_VISIT else app
        return app

    @property
    def verdict(self) -> Verdict | None:
        health = self.health
        return health.verdict if health else None

    @property
    def uncertainties(self) -> list[Uncertainty]:
        """Why tasks are not known to be up to date, the most important cause first."""
        found = self.assessment.uncertainties if self.assessment else []
        return [each for each in found if each.cause is not Cause.RESTART]

    @property
    def halts(self) -> list[HaltNotice]:
        """The open halts of the target's playbooks, and a rollout that has broken the target."""
        assessment = self.assessment or Assessment()
        return [
            halt
            for playbook, halts in self.history.halts.items()
            if playbook in assessment.playbooks
            for halt in halts
            if halt.kind == "broken" or (halt.is_open and halt.kind != "edited")
        ]

    @property
    def pending(self) -> int | None:
        """The number of pending tasks, or ``None`` if none is known to be but some may be."""
        if self.assessment is None:
            return None
        return len(self.assessment.pending) or (0 if self.assessment.has_nothing_pending else None)

    @property
    def needs_apply(self) -> bool:
        """Whether a task is pending, or a rollout with a change for it stopped before its wave."""
        return bool(self.assessment and (self.assessment.pending or self.assessment.awaited))

    @property
    def pending_at(self) -> str:
        """The time of the oldest evidence that contributes to :attr:`pending`."""
        if self.assessment is None or self.pending is None:
            return ""
        times = [task.at for task in self.assessment.pending if task.at]  # a due task may have none
        return min(times or filter(None, self.assessment.playbooks.values()), default="")


def _worst(verdicts: Sequence[Health]) -> Health | None:
    """Return the worst verdict of any playbook, and of equal ones the oldest."""
    return min(
        verdicts, key=lambda it: (_SEVERITY[it.verdict], not it.is_closed, it.at), default=None
    )


def fleet_status(
    project: Path, hosts: Sequence[Host], runs: Sequence[PastRun]
) -> list[TargetStatus]:
    """Return the status of ``hosts``. Runs recorded in another project are ignored."""
    folder = runs_folder(project).resolve()
    runs = [run for run in runs if run.folder.parent == folder]
    # Find the live runs before reading the records, or a run that ends in between would seem to
    # have died.
    live = {run.run_id for run in runs if not run.finished and is_listening(run.folder)}
    sightings = read_last_seen(project)
    histories = summarize_runs(project, runs)

    # Correct the stored health verdicts with what the records cannot know.
    for history in histories.values():
        _drop_awaited(history, live)
    for target, sighting in sightings.items():
        if sighting.unjudged:
            _add_unjudged(histories.setdefault(target, TargetHistory()), sighting)
    _drop_deleted_playbooks(project, histories.values())

    # Find the run that is still working on each target. Runs of watch, read-only commands and
    # runs of the health checks alone do not count.
    active_ids: dict[str, str] = {}  # by target
    active_names: dict[str, str] = {}  # by target
    waits: dict[str, RolloutChanged | None] = {}  # by run ID
    applies: set[str] = set()  # run IDs
    for run in runs:
        if run.started is None or run.finished or run.started.health_only:
            continue
        if run.run_id not in live or is_pass(run.folder) or run.started.read_only:
            continue
        waits[run.run_id] = waiting_rollout(run)
        if run.started.mode == "apply" and not run.is_script:
            applies.add(run.run_id)
        for target in run.started.targets:
            if not _has_finished(histories.get(target), run.run_id):
                active_ids[target] = run.run_id
                active_names[target] = run.started.playbook

    playbooks_by_group = _applied_by_group(histories.values())
    now = timestamp()
    statuses: list[TargetStatus] = []
    for host in hosts:
        applied_to_groups: list[str] = []
        for group in ("all", *host.groups):
            applied_to_groups += playbooks_by_group.get(group, ())
        active_id = active_ids.get(host.name, "")
        status = TargetStatus(
            host=host,
            sighting=sightings.get(host.name, Sighting()).at(host.endpoint, now),
            history=histories.get(host.name) or TargetHistory(),
            active_run=active_id,
            active_run_name=active_names.get(host.name, ""),
            active_run_waits=waits.get(active_id),
            active_run_applies=active_id in applies,
            applied_to_groups=applied_to_groups,
        )
        statuses.append(status)
    return statuses


def _drop_deleted_playbooks(project: Path, histories: Collection[TargetHistory]) -> None:
    """Remove the health verdicts of the playbooks whose files no longer exist."""
    playbooks = {name for history in histories for name in history.health}
    for playbook in playbooks:
        if not os.path.isfile(project / playbook):
            for history in histories:
                history.health.pop(playbook, None)


def _drop_awaited(history: TargetHistory, live: Collection[str]) -> None:
    """Remove the "unknown" placeholder for a playbook whose first verdict is still to come.

    The placeholder would hide the real verdicts of other playbooks. It stays if its run has died or
    has begun a change, or if the target has no real verdict.
    """
    if all(health.is_awaited for health in history.health.values()):
        return
    for playbook, health in [*history.health.items()]:
        if health.is_awaited and health.run_id in live and not health.follows_change:
            del history.health[playbook]


def _add_unjudged(history: TargetHistory, sighting: Sighting) -> None:
    """Make the health unknown where a pass could not judge it, until a later verdict.

    A playbook that has never had a verdict may have no health checks, so any later run counts.
    """
    for playbook, unjudged in sighting.unjudged.items():
        latest = history.health.get(playbook) or next(iter(history.results), None)
        if latest is None or latest.at < unjudged.at:
            history.health[playbook] = Health("unknown", unjudged.reason, unjudged.at, "", playbook)


def _has_finished(history: TargetHistory | None, run_id: str) -> bool:
    results = history.results if history else []
    return any(result.run_id == run_id and result.status != "unfinished" for result in results)


def _applied_by_group(histories: Iterable[TargetHistory]) -> dict[str, list[str]]:
    """Return the playbooks that were applied to each whole group, including ``all``."""
    pairs = {
        (group, playbook)
        for history in histories
        for playbook, groups in history.applied_with.items()
        for group in groups
    }
    playbooks: dict[str, list[str]] = {}
    for group, playbook in sorted(pairs):
        playbooks.setdefault(group, []).append(playbook)
    return playbooks


def waiting_rollout(run: PastRun) -> RolloutChanged | None:
    """Return the event with which a live run has paused or asked a question, while that holds."""
    if run.started is None or run.started.rollout is None:
        return None
    with (
        suppress(OSError, ValueError),
        run.record.open("rb") as file,
        mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as record,
    ):
        record.seek(record.rfind(b'\n{"type":"rollout_changed"') + 1)  # or else the first line
        event = decode(record.readline())
        if isinstance(event, RolloutChanged) and event.state in ("paused", "asking"):
            return event
    return None


def pending_changes(project: Path, status: TargetStatus) -> dict[PendingTask, list[Change]]:
    """Read the diff of each pending task from its run's record, if that still exists. Blocks."""
    pending = status.assessment.pending if status.assessment else []
    changes: dict[tuple[str, str], list[Change]] = {}
    target = b'"target":' + to_json(status.host.name)
    for run_id in {task.run_id for task in pending if task.run_id}:
        with suppress(OSError), (runs_folder(project) / run_id / RECORD_NAME).open("rb") as lines:
            for line in lines:
                event = decode(line) if b'"changes":' in line and target in line else None
                if isinstance(event, TaskFinished | ItemFinished):
                    changes.setdefault((run_id, event.task), []).extend(event.changes)
    return {task: changes.get((task.run_id, task.run_key), []) for task in pending}
