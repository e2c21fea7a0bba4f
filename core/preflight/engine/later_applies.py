"""Find the applies that have come to a run's targets after it, while it waits for others.

This checkout's applies are in its records. Those of other checkouts show in the last-change files
of the finished targets, which takes a login to each.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from preflight.engine.preparation import Prepared
from preflight.errors import ConfigError, PreflightError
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
from preflight.notes.changes import ChangeNote, decode_change_note
from preflight.plan.planner import TargetPlan
from preflight.records.run_folders import PastRun, RecordReader, list_runs
from preflight.request import load_request
from preflight.run.context import RunContext
from preflight.system.open_files import connections_that_fit
from preflight.system.threads import run_in_thread

_LOGIN_TIMEOUT_S = 60.0
_RESULTS = (b'{"type":"task_finished"', b'{"type":"target_finished"')


class LaterApply(NamedTuple):
    """Another run, described by ``note``, that has come to ``target`` after this one."""

    target: str
    note: ChangeNote


class Survey(NamedTuple):
    """What has become of the targets."""

    asked: frozenset[str] = frozenset()  # the finished targets
    answered: frozenset[str] = frozenset()
    changes: Sequence[LaterApply] = ()  # of finished targets, with any playbook
    # The other targets, if a run of this checkout that began later has got there first.
    overtaken: Sequence[LaterApply] = ()

    def replacing(self, own: ChangeNote, late_target: str) -> LaterApply | None:
        """Return the latest apply that makes the run of ``own`` out of date for a late target."""
        of_target = (each for each in self.overtaken if each.target == late_target)
        replacing = (
            each
            for each in (*self.changes, *of_target)
            if (each.note.project, each.note.playbook) == (own.project, own.playbook)
            and not each.note.is_repeat_of(own)
        )
        return max(replacing, key=lambda each: each.note.at, default=None)


class _Visit(NamedTuple):
    """This run's visit to a target that it has finished."""

    logged_in_at: str
    found: LastChange | None  # the latest of any playbook, at that login
    has_written: bool  # this playbook's last-change file


class LaterApplies:
    """Follows one run's events, to tell which other runs came after it."""

    def __init__(
        self, prepared: Prepared, plans: Sequence[TargetPlan], context: RunContext
    ) -> None:
        self._prepared = prepared
        self._hosts = {plan.host.name: plan.host for plan in plans}
        self._context = context
        concurrency = connections_that_fit(prepared.settings.concurrency or len(plans))
        self._slots = asyncio.Semaphore(concurrency)
        self._started_at = ""
        self._logins: dict[str, TargetReady] = {}
        self._visits: dict[str, _Visit] = {}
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

    async def survey(self) -> Survey:
        """Return a survey that began after this call. Targets that come on together share one."""
        asked_at = time.monotonic()
        async with self._surveying:
            if self._surveyed_at <= asked_at and (settings := self._context.change_settings):
                began_at = time.monotonic()
                self._survey = await self._take_survey(settings.note, dict(self._visits))
                self._surveyed_at = began_at
            return self._survey

    async def _take_survey(self, own: ChangeNote, visits: dict[str, _Visit]) -> Survey:
        found = await asyncio.gather(*map(self._read_notes, visits))
        answers = {
            name: notes for name, notes in zip(visits, found, strict=True) if notes is not None
        }
        noted = [
            LaterApply(name, note)
            for name, notes in answers.items()
            for note in notes
            if _is_later(note, own, visits[name])
        ]
        recorded = await run_in_thread(partial(self._read_records, own, visits))
        return Survey(
            asked=frozenset(visits),
            answered=frozenset(answers),
            changes=[*noted, *(each for each in recorded if each.target in visits)],
            overtaken=[each for each in recorded if each.target not in visits],
        )

    async def _read_notes(self, name: str) -> list[ChangeNote] | None:
        """Return a target's last-change files, or ``None`` if it does not answer."""
        with suppress(PreflightError, TimeoutError):
            async with self._slots:
                target = self._context.make_target(self._hosts[name])
                try:
                    async with asyncio.timeout(_LOGIN_TIMEOUT_S):
                        await target.__aenter__()
                    return [*filter(None, map(decode_change_note, target.account.change_notes))]
                finally:
                    await target.__aexit__(None, None, None)
        return None

    def _read_records(self, own: ChangeNote, visits: dict[str, _Visit]) -> list[LaterApply]:
        """Blocks."""
        project, playbook = self._prepared.project.folder, self._prepared.playbook.path
        # A playbook that imports this one applies its tasks too.
        same = {past.started.run_id: past for past in past_applies(project, playbook)}
        applies: list[LaterApply] = []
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
            for result in _results(run):
                is_change = result.status == "changed"
                if visit := visits.get(result.target):
                    counts = is_change and result.ts > visit.logged_in_at
                else:  # a withdrawal changes nothing on a target that never had the notice
                    is_done = isinstance(result, TargetFinished) and result.status == "ok"
                    counts = started.ts > self._started_at and (is_change or (is_done and is_whole))
                if counts:
                    targets.add(result.target)
            applies += (LaterApply(name, note) for name in sorted(targets))
        return applies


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
