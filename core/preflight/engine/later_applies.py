"""Find the applies that have come to a run's targets after it, while it waits for others.

This checkout's applies are in its records. Those of other checkouts show in the last-change files
of the finished targets. A run that had finished none when its first late target came on asks
the playbook's other machines too, and so does the retry of a run that was out of date.
"""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from functools import cached_property, partial
from typing import NamedTuple

from msgspec.structs import replace

from preflight.engine.note_settings import retried_applies, retried_apply
from preflight.engine.open_logins import OpenLogins
from preflight.engine.preparation import Prepared
from preflight.errors import ConfigError
from preflight.events import (
    Event,
    LastChange,
    RunStarted,
    TargetFinished,
    TargetReady,
    TaskFinished,
    decode,
)
from preflight.history.past_applies import past_applies
from preflight.notes.changes import ChangeNote, ChangeSettings
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.targets import PlaybookTargets
from preflight.records.last_seen import LastSeenRecorder
from preflight.records.run_folders import PastRun, RecordReader, list_runs
from preflight.request import load_request
from preflight.run.context import RunContext
from preflight.system.threads import run_in_thread
from preflight.warnings import Warn

_RESULTS = (b'{"type":"task_finished"', b'{"type":"target_finished"')


class LaterApply(NamedTuple):
    """Another run, described by ``note``, that has come to ``target`` after this one."""

    target: str
    note: ChangeNote
    shares_file: bool = False  # it has read the playbook of this run, or one of its imports


class Survey(NamedTuple):
    """What has become of the targets."""

    is_unanswered: bool = False  # machines were asked, in vain
    answered: frozenset[str] = frozenset()  # of the finished targets
    changes: Sequence[LaterApply] = ()  # of finished targets, with any playbook
    # The other targets, if a run of this checkout that began later has got there first.
    overtaken: Sequence[LaterApply] = ()
    # Applies to yet other machines, each with the targets for which it replaces this run.
    elsewhere: Sequence[tuple[LaterApply, Collection[str]]] = ()

    def replacing(self, own: ChangeNote, late_target: str) -> LaterApply | None:
        """Return the latest apply that makes the run of ``own`` out of date for a late target."""
        of_target = (each for each in self.overtaken if each.target == late_target)
        elsewhere = (each for each, targets in self.elsewhere if late_target in targets)
        of_playbook = [
            each
            for each in (*self.changes, *of_target, *elsewhere)
            if (each.note.project, each.note.playbook) == (own.project, own.playbook)
        ]
        sharing = [each for each in self.changes if each.shares_file]
        replacing = (each for each in of_playbook + sharing if not each.note.is_repeat_of(own))
        return max(replacing, key=lambda each: each.note.at, default=None)


class _Visit(NamedTuple):
    """This run's visit to a target that it has finished."""

    logged_in_at: str
    found: LastChange | None  # the latest of any playbook, at that login
    has_written: bool  # this playbook's last-change file


class _Retried(NamedTuple):
    """The apply that this run continues."""

    started_at: datetime | None = None
    finished: frozenset[str] = frozenset()  # its targets that this run leaves out


class LaterApplies:
    """Follows one run's events, to tell which other runs came after it."""

    def __init__(
        self,
        prepared: Prepared,
        plans: Sequence[TargetPlan],
        context: RunContext,
        last_seen: LastSeenRecorder,
    ) -> None:
        self._prepared = prepared
        self._hosts = {plan.host.name: plan.host for plan in plans}
        self._context = context
        concurrency = prepared.settings.concurrency or len(plans)
        self._machines = OpenLogins(plans, context, concurrency, last_seen)
        self._playbook_files = _files_of(prepared.playbook)
        self._started_at = ""
        self._logins: dict[str, TargetReady] = {}
        self._visits: dict[str, _Visit] = {}
        self._asks_others = False
        self._surveying = asyncio.Lock()
        self._survey, self._surveyed_at = Survey(), float("-inf")

    def follow(self, event: Event) -> None:
        match event:
            case RunStarted():
                self._started_at = event.ts
            case TargetReady():
                self._logins[event.target] = event
            case TargetFinished() if login := self._logins.pop(event.target, None):
                has_written = event.last_change is not None
                self._visits[event.target] = _Visit(login.ts, login.last_change, has_written)
            case _:
                pass

    def resume(self) -> set[str]:
        """Return the targets for which a run that this one retries was out of date. Blocks."""
        events = (event for past in retried_applies(self._prepared) for event in past.events)
        ends = (event for event in events if isinstance(event, TargetFinished))
        outdated = {end.target for end in ends if end.warning == Warn.RUN_OUTDATED}
        self._asks_others = bool(outdated)
        return outdated

    async def close(self) -> None:
        await self._machines.close()

    async def survey(self) -> Survey:
        """Return a survey that began after this call. Targets that come on together share one."""
        asked_at = time.monotonic()
        async with self._surveying:
            if self._surveyed_at <= asked_at and (settings := self._context.change_settings):
                began_at = time.monotonic()
                self._survey = await self._take_survey(settings, dict(self._visits))
                self._surveyed_at = began_at
            return self._survey

    async def _take_survey(self, settings: ChangeSettings, visits: dict[str, _Visit]) -> Survey:
        own, retried = settings.note, await run_in_thread(lambda: self._retried)
        self._asks_others |= not visits
        others = self._other_machines() if self._asks_others else []
        of_others = await asyncio.gather(*map(self._machines.change_notes, others))
        found = await asyncio.gather(*map(self._machines.change_notes, visits))
        answers = {
            name: notes for name, notes in zip(visits, found, strict=True) if notes is not None
        }
        later = [
            (name, note)
            for name, notes in answers.items()
            for note in notes
            if _is_later(note, own, visits[name])
        ]
        playbooks = {(note.project, note.playbook) for _, note in later}
        sharing = await run_in_thread(lambda: {it for it in playbooks if self._shares_file(*it)})
        noted = [LaterApply(name, it, (it.project, it.playbook) in sharing) for name, it in later]
        recorded, elsewhere = await run_in_thread(partial(self._read_records, own, visits))
        elsewhere += (
            (LaterApply(name, note), self._hosts.keys())
            for name, notes in zip(others, of_others, strict=True)
            for note in notes or ()
            if _replaces_from_elsewhere(LaterApply(name, note), settings, retried)
        )
        replies = [*found, *of_others]
        return Survey(
            is_unanswered=bool(replies) and all(notes is None for notes in replies),
            answered=frozenset(answers),
            changes=[*noted, *(each for each in recorded if each.target in visits)],
            overtaken=[each for each in recorded if each.target not in visits],
            elsewhere=elsewhere,
        )

    @cached_property
    def _retried(self) -> _Retried:
        """Blocks."""
        if (past := retried_apply(self._prepared)) is None:
            return _Retried()
        ends = (event for event in past.events if isinstance(event, TargetFinished))
        finished = frozenset(end.target for end in ends if end.status == "ok")
        return _Retried(datetime.fromisoformat(past.started.ts), finished - self._hosts.keys())

    def _other_machines(self) -> list[str]:
        """Return the playbook's machines that are in service, and no targets of this run."""
        prepared = self._prepared
        with suppress(ConfigError):
            hosts = PlaybookTargets(prepared.playbook, prepared.project).select([])
            return [h.name for h in hosts if h.name not in self._hosts and not h.out_of_service]
        return []

    def _shares_file(self, project: str, playbook: str) -> bool:
        """A last-change file lists no imports, so this checkout's copy has to tell. Blocks."""
        is_ours = project == self._prepared.project.project
        other = self._prepared.load_other(playbook) if is_ours else None
        return other is not None and not self._playbook_files.isdisjoint(_files_of(other))

    def _read_records(
        self, own: ChangeNote, visits: dict[str, _Visit]
    ) -> tuple[list[LaterApply], list[tuple[LaterApply, Collection[str]]]]:
        """Return the applies for each machine, and ``Survey.elsewhere``. Blocks."""
        project, playbook = self._prepared.project.folder, self._prepared.playbook.path
        # A playbook that imports this one applies its tasks too.
        same = {past.started.run_id: past for past in past_applies(project, playbook)}
        applies: list[LaterApply] = []
        elsewhere: list[tuple[LaterApply, Collection[str]]] = []
        for run in list_runs(project):
            started = run.started
            if not started or started.mode != "apply" or run.run_id == own.run or run.is_script:
                continue
            if run.finished and run.finished.ts < self._started_at:
                continue
            past = same.get(run.run_id)
            note = _as_note(run, started, own if past else replace(own, playbook=started.path))
            is_whole = past is not None and not past.tags
            targets: set[str] = set()
            others: set[str] = set()
            for result in _results(run):
                is_change = result.status == "changed"
                if visit := visits.get(result.target):
                    counts = is_change and result.ts > visit.logged_in_at
                else:  # a withdrawal changes nothing on a target that never had the notice
                    is_done = isinstance(result, TargetFinished) and result.status == "ok"
                    counts = started.ts > self._started_at and (is_change or (is_done and is_whole))
                    if counts and (is_change or own.may_have_extra_vars):
                        others.add(result.target)
                if counts:
                    targets.add(result.target)
            files = (os.path.realpath(source.file) for source in started.sources)
            shares_file = not self._playbook_files.isdisjoint(files)
            applies += (LaterApply(name, note, shares_file) for name in sorted(targets))
            for name in sorted(others):
                # Edits and `-e` on top of our commit are meant only for the selected machines.
                is_for_all = note.commit != own.commit or name in self._retried.finished
                meant = self._hosts.keys() if is_for_all else started.targets
                elsewhere.append((LaterApply(name, note), meant))
        return applies, elsewhere


def _files_of(playbook: Playbook) -> set[str]:
    return {os.path.realpath(file.path) for file in playbook.files}


def _replaces_from_elsewhere(
    later: LaterApply, settings: ChangeSettings, retried: _Retried
) -> bool:
    """Judge the last-change file of a machine that this run has not visited, by its time."""
    own, note = settings.note, later.note
    if note.at > own.at:
        return note.commit != own.commit or later.target in retried.finished
    is_after_retried = retried.started_at is not None and note.at > retried.started_at
    return is_after_retried and settings.checkout.is_behind(note.commit, note.committed_at)


def _is_later(note: ChangeNote, own: ChangeNote, visit: _Visit) -> bool:
    """Return whether a last-change file was written after a visit. Our own clock has no say."""
    if note.run == own.run:
        return False
    if visit.has_written and (note.project, note.playbook) == (own.project, own.playbook):
        return True
    return visit.found is None or note.summary().at > visit.found.at


def _as_note(run: PastRun, started: RunStarted, like: ChangeNote) -> ChangeNote:
    """Describe a recorded run as its last-change file does."""
    may_have_extra_vars = True
    with suppress(ConfigError):
        request = load_request(run.folder)
        may_have_extra_vars = bool(request.overrides or request.secret_vars)
    return replace(
        like,
        run=run.run_id,
        user=started.by.rpartition("@")[0],
        at=datetime.fromisoformat(started.ts),
        commit=started.commit,
        has_edits=started.has_edits,
        may_have_extra_vars=may_have_extra_vars,
    )


def _results(run: PastRun) -> Iterator[TaskFinished | TargetFinished]:
    with suppress(OSError):
        for line in RecordReader(run.record).new_lines():
            event = decode(line) if line.startswith(_RESULTS) else None
            if isinstance(event, TaskFinished | TargetFinished):
                yield event
