"""A run with ``--wait-for-targets`` holds nothing that it waits for, and notices what it missed.

A target is *late* if the run has had to wait for it. By then, hours may have passed. Before the run
changes a late target, it asks whether what it delivers is still wanted. A target for which the
answer was no is also late in a retry. After a wait for a lock, only the files are compared.
"""

from __future__ import annotations

import asyncio
import shlex
from collections.abc import Collection, Sequence
from functools import partial

from preflight.engine.concurrent_runs import Contention
from preflight.engine.files_at_start import FilesAtStart
from preflight.engine.later_applies import LaterApplies, LaterApply, Survey
from preflight.engine.preparation import Prepared
from preflight.events import Diagnostic, Event
from preflight.plan.planner import TargetPlan
from preflight.records.last_seen import LastSeenRecorder
from preflight.run.context import RunContext
from preflight.system.threads import run_in_thread

_SHORT_HASH = 7


class WaitingRun:
    """The ``Waiting`` of the main process. It must get the run's events, through :meth:`follow`."""

    def __init__(
        self,
        prepared: Prepared,
        plans: Sequence[TargetPlan],
        context: RunContext,
        contention: Contention,
        last_seen: LastSeenRecorder,
    ) -> None:
        self._contention = contention
        self._emit = context.emit
        self._late: set[str] = set()
        self._locked_out: set[str] = set()
        self._waits_for_targets = bool(context.wait_for_targets_s)
        self._is_retry = prepared.request.retry is not None
        self._remembering = asyncio.Lock()
        self._has_remembered = False
        # Two runs that each took one target would wait for each other at their barriers.
        self._keeps_targets = any(
            task.barrier for plan in plans if not plan.in_waves for task in plan.tasks
        )
        self._later = LaterApplies(prepared, plans, context, last_seen)
        changes = context.change_settings
        self._own = changes.note if changes else None  # a one-off command has none
        self._files: FilesAtStart | None = None
        if changes and not (changes.is_bundle or context.dry_run):
            self._files = FilesAtStart(prepared)

    async def begin(self) -> None:
        if self._is_retry:
            self._late = await run_in_thread(self._later.resume)
        if self._waits_for_targets:
            await self._remember_files()

    async def before_lock_wait(self, target: str) -> None:
        self._locked_out.add(target)
        await self._remember_files()

    async def _remember_files(self) -> None:
        """Remember the state of the source files, once. A run that never waits saves the time."""
        async with self._remembering:
            if self._files is not None and not self._has_remembered:
                await run_in_thread(self._files.remember)
                self._has_remembered = True

    async def close(self) -> None:
        await self._later.close()

    def follow(self, event: Event) -> None:
        self._later.follow(event)
        if self._files is not None:
            self._files.follow(event)

    async def release(self, target: str) -> None:
        if not self._keeps_targets:
            self._contention.release(target)

    async def claim(self, target: str) -> str:
        self._late.add(target)
        return "" if self._keeps_targets else self._contention.claim_again(target)

    async def objection(self, target: str) -> str:
        is_late = target in self._late
        if not (is_late or target in self._locked_out) or self._own is None:
            return ""
        command = shlex.join(["preflight", "apply", self._own.playbook, "-t", target])
        survey = await self._later.survey() if is_late else Survey()
        if later := survey.replacing(self._own, target):
            return _replaced(later, command)
        if self._files and (path := await run_in_thread(partial(self._files.first_edit, target))):
            return (
                f"{path} was edited while this run waited, so this run is out of date: "
                f"finish the edit, and run `{command}`"
            )
        if survey.is_unanswered:
            summary = (
                f"going on with {target}, although another checkout may have applied "
                f"{self._own.playbook} during the wait: none of its other targets answers"
            )
            self._emit(Diagnostic(target=target, level="info", summary=summary))
        return ""

    async def claim_unchanged(self, targets: Collection[str]) -> set[str]:
        # The claims come first, so that no run of this checkout can slip in after the survey.
        claimed = {name for name in targets if not self._contention.claim_again(name)}
        survey = await self._later.survey()
        unchanged = (claimed & survey.answered) - {each.target for each in survey.changes}
        for name in claimed - unchanged:
            self._contention.release(name)
        return unchanged


def _replaced(later: LaterApply, command: str) -> str:
    note = later.note
    by = f" by {note.user}" if note.user else ""
    source = "that run's checkout"
    if note.commit and not note.has_edits:
        source = f"a checkout that has commit {note.commit[:_SHORT_HASH]}"
    variables = ", with any -e that it had" if note.may_have_extra_vars else ""
    return (
        f"run {note.run}{by} has applied {note.playbook} to {later.target} meanwhile, "
        f"so this run is out of date: to apply what that run did, run `{command}` in "
        f"{source}{variables}"
    )
