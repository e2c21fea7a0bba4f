"""Record task results and unfinished work in the state files during a run.

The recorder follows the run's events, collects them in one :class:`TargetProgress` per target, and
decides when ``merger.py`` writes that to the target's file.

A *trigger* says that a *handler* (a task with ``on_change``) must run because of a *cause*:

=============================================  ================================================
the cause is about to make a change            it is saved; if that fails, the cause fails
the cause ends, and has changed nothing        it is removed
the cause changed something, or may have       it stays
the handler succeeds                           it is removed
it succeeds, but ``when`` skips some items     it stays for those items, until each has run
the run finishes the target, or dies           it loses its owner
a later run reaches the handler                that run *adopts* it: it becomes the owner
=============================================  ================================================

Concurrent runs neither act on a trigger that has a live owner, nor remove it.

The path in a task's ``creates`` is saved before the change in the same way: see ``half_made.py``.

The later run may be one of another playbook with the same task: see ``other_playbooks.py``.
"""

from __future__ import annotations

import asyncio
import secrets
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence

from preflight.advice import Advice
from preflight.errors import ConfigError, Reason
from preflight.events import (
    Diagnostic,
    Event,
    ItemFinished,
    TargetFinished,
    TaskFinished,
    TaskStarted,
)
from preflight.events.warning_gate import warning_event
from preflight.interfaces.effects import GuardPath
from preflight.interfaces.neighbours import AppliedItem
from preflight.notes.answers import NotedHandler
from preflight.notes.storage import Due
from preflight.plan.review import Review
from preflight.project.playbook.model import TaskSpec
from preflight.run.state.digests import CONTENT_SUFFIX, Digests
from preflight.run.state.files import StatePaths
from preflight.run.state.half_made import HalfMadePaths, settle_path
from preflight.run.state.merger import StateMerger, WriteOutcome
from preflight.run.state.model import PartialApply, TaskState, UnfinishedWork
from preflight.run.state.other_playbooks import OtherPlaybooks
from preflight.run.state.progress import Backlog, TargetProgress
from preflight.run.state.removed_tasks import Definitions
from preflight.run.state.triggers import Handlers, approved_causes, definition_of
from preflight.warnings import NamedWarning, Warn, WarningPolicy

_PAUSE_FACTOR = 50  # background writes use at most a fiftieth of the time

INTERRUPTED = frozenset(
    {Reason.UNKNOWN_OUTCOME, Reason.TARGET_UNREACHABLE, Reason.TIMEOUT, Reason.PLUGIN_CRASHED}
)
"""The failures after which a change may have been made, and may still be under way."""


class StateRecorder:
    """The event sink and state store that maintains the state of every target.

    Tasks that did not run keep their entries; tasks that left the playbook lose them. Results are
    saved in the background and when a target finishes. ``is_active`` reports whether another run,
    given by its id, is alive. A ``read_only`` recorder still tracks which handlers are due.
    ``key_problem`` is set if it is read-only only because the project's key is unavailable.
    ``guard_paths`` holds those of the tasks that have one, as written, by key. With
    ``definitions``, the run warns about the removed tasks that it forgets (``removed_tasks.py``).
    One that ``foresees``, as in a check, gives the warnings that the next apply will give.
    On the targets that a rollout has ``halted_on``, a handler that was edited since is due again.
    """

    name = "the state"

    def __init__(
        self,
        paths: StatePaths,
        playbook: str,
        tasks: Sequence[TaskSpec],
        digests: Digests,
        *,
        guard_paths: Mapping[str, GuardPath],
        run_id: str,
        is_active: Callable[[str], bool],
        emit: Callable[[Event], None],
        read_only: bool,
        foresees: bool = False,
        key_problem: str = "",
        review: Review | None = None,
        halted_on: Collection[str] = (),
        others: OtherPlaybooks | None = None,
        definitions: Definitions | None = None,
    ) -> None:
        self._tasks = {task.key: task for task in tasks}
        self._handlers = Handlers(tasks, digests)
        # The mark of a plugin's task without a path is only a hint, so a change need not have it.
        self._guarded = frozenset(key for key, it in guard_paths.items() if it.path is not None)
        self.tracked_tasks = self._guarded.union(self._handlers.by_cause)
        path_digests = {key: digests.of_value(guard_paths[key].path) for key in self._guarded}
        plugin_tasks = {
            key: definition_of(task, digests)
            for key, task in self._tasks.items()
            if key in guard_paths and key not in self._guarded
        }
        self._half_made = HalfMadePaths(path_digests, plugin_tasks, self._is_alive)
        self._files = StateMerger(
            paths,
            playbook,
            self._tasks,
            digests,
            handlers=self._handlers,
            half_made=self._half_made,
            owner=f"{run_id}/{secrets.token_hex(4)}",  # --run-id may reuse the id of a dead run
            is_alive=self._is_alive,
            others=others,
            definitions=definitions,
        )
        self._others = others
        self._is_active = is_active
        self._run_id = run_id
        self._emit = emit
        self._review = review
        self._halted_on = halted_on
        self._definitions = definitions
        self._read_only = read_only
        self._foresees = foresees
        self._foreseen: set[str] = set()  # the targets that have had those warnings
        self._announced: set[tuple[str, str]] = set()  # each target with its lines on what is due
        self._key_problem = key_problem
        self._progress: defaultdict[str, TargetProgress] = defaultdict(TargetProgress)
        self._unsaved: dict[str, None] = {}  # an ordered set of targets
        self._timer: asyncio.TimerHandle | None = None

    def __call__(self, event: Event) -> None:
        """Process an event. A state that cannot be saved causes a warning, not a failure."""
        if isinstance(event, TaskStarted) and event.phase == "apply":
            self._progress[event.target].applying.add(event.task)
        elif isinstance(event, ItemFinished):
            self._update_triggers(event)
            self._finish_item(event)
        elif isinstance(event, TaskFinished):
            self._own_implied_triggers(event.target)
            self._update_triggers(event)
            self._finish_task(event)
            self._foresee(event.target)
        elif isinstance(event, TargetFinished):
            if event.target in self._progress:
                self._progress[event.target].finished = True
                self._save(event.target)
                del self._progress[event.target]
            self._files.close(event.target)

    def foreseen_errors(self, targets: Sequence[str], policy: WarningPolicy) -> list[NamedWarning]:
        """Return the warnings about what a run would forget, if they are errors."""
        if not any(map(policy.is_error, (Warn.TASK_REMOVED, Warn.ON_CHANGE_NOT_RUN))):
            return []
        apply = Advice.APPLY_IGNORING.format(warning=Warn.TASK_REMOVED)
        return [
            warning
            for target in targets
            for warning in self._files.foreseen_warnings(target, forgotten_by=apply)
            if policy.is_error(warning.name)
        ]

    def _foresee(self, target: str) -> None:
        """Warn where an apply would: after the target's first task."""
        if self._foresees and target not in self._foreseen:
            self._foreseen.add(target)
            for warning in self._files.foreseen_warnings(target, forgotten_by="the next apply"):
                self._emit(warning_event(warning, target))

    async def triggers(self, target: str) -> list[Due]:
        """Return the triggers that are left, of any run."""
        own = self._progress[target].own_triggers(self._run_id)
        try:
            stored, _ = self._files.foreign_triggers(self._files.read(target))
        except ConfigError:  # reported when the state is saved
            return own
        whole = (each for each in stored if not each.due_items)
        return own + [Due(each.handler, each.cause, each.run_id or self._run_id) for each in whole]

    async def unfinished(self, target: str) -> UnfinishedWork:
        """Return what earlier runs have left half applied or running."""
        try:
            state = self._files.read(target)
        except ConfigError:  # reported when the state is saved
            return UnfinishedWork()
        lost = {key: task.lost_commands for key, task in state.tasks.items() if task.lost_commands}
        done = ("ok", "changed")
        params = {key: task.given for key, task in state.tasks.items() if task.status in done}
        if not self._half_made.guard_paths:
            return UnfinishedWork(lost_commands=lost, last_params=params)
        others = self._files.other_states(target)
        half_applied = self._half_made.load(self._progress[target], state, others)
        return UnfinishedWork(half_applied=half_applied, lost_commands=lost, last_params=params)

    async def applied_by_others(self, target: str, task: str) -> list[AppliedItem]:
        """Return what other playbooks have applied with the module of ``task``."""
        if self._others is None or task not in self._tasks:
            return []
        try:
            last = self._files.read(target).tasks.get(task)
        except ConfigError:  # reported when the state is saved
            last = None
        return list(self._others.applied_items(target, self._tasks[task], last))

    async def due_items(self, target: str, handler: str) -> list[str]:
        """Return the digests of a handler's due items, unless all of it is due."""
        progress = self._progress[target]
        if handler in progress.due or handler not in progress.due_items:
            return []
        return progress.due_items[handler].remaining()

    async def before_check(
        self, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
    ) -> None:
        """Learn which items and guard paths the indexes in the task's events stand for."""
        progress = self._progress[target]
        if items:
            progress.due_items.setdefault(task, Backlog()).current.update(items)
        if paths:
            progress.half_made.setdefault(task, Backlog()).current.update(paths)

    async def before_change(
        self, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
    ) -> str:
        """Save the task's triggers and in-progress mark. Return why they are not saved.

        If they cannot be saved, the task changes nothing, because an interrupted run could
        otherwise forget a restart or trust a half-written file. Results are saved later during the
        run, and skipped tasks keep their entries. A crash may therefore lose the latest results,
        but never a pending handler.
        """
        progress = self._progress[target]
        progress.changing_items[task] = dict(items)
        # This change renews the triggers of its handlers, so they now count as this run's.
        renewed = self._handlers.by_cause.get(task, ())
        progress.origins = {k: run for k, run in progress.origins.items() if k[0] not in renewed}
        if paths:
            progress.half_made.setdefault(task, Backlog()).added.update(paths)
        handlers = {
            key for key in renewed if key not in progress.due or task in self._tasks[key].reads
        }
        progress.triggers.update({(handler, task) for handler in handlers})
        if task in self._half_made.guard_paths:
            progress.in_progress.add(task)
        if not handlers and task not in self._half_made.guard_paths:
            return ""
        outcome = await asyncio.to_thread(self._write, target, progress)
        self._warn(target, progress, outcome)
        is_needed = bool(handlers) or task in self._guarded
        problem = (outcome.problem or self._key_problem) if is_needed else ""
        return f"cannot save the state: {problem}" if problem else ""

    async def wait_for_record(self, target: str) -> None:
        """Return at once, because this process writes each event when it is emitted."""

    async def found_done(self, target: str, task: str, items: Mapping[int, str]) -> None:
        """Record that an approved change was already made before this run."""
        self._progress[target].found_done[task] = list(items.values())

    async def adopt(
        self, target: str, handler: str, noted: NotedHandler
    ) -> dict[str, list[str]] | None:
        """Take over a handler's triggers; return its earlier causes, or ``None`` if not due.

        The result maps each cause to the digests of its changed loop items. It is empty if only
        this run has made the handler due. ``noted`` is what the target's pending-work file says
        about the handler.

        For example, a run changes a config file and dies before its handler restarts the service.
        The next run finds the file unchanged, but finds the trigger without an owner. It adopts the
        trigger and returns ``{key of the file's task: []}``, so the restart still happens.
        """
        self._files.done_elsewhere.setdefault(target, set()).update(noted.done)
        is_halted_on = target in self._halted_on and not noted.has_later_apply
        progress = self._progress[target]
        try:
            state = self._files.read(target)
        except ConfigError:  # reported when the state is saved
            return {} if handler in progress.due else None
        # The triggers of other runs, in the state of this playbook and in those of other playbooks.
        triggers, _ = self._files.foreign_triggers(state)
        for other in self._files.other_states(target):
            triggers.update(other.triggers_of(handler, self._is_alive))

        # An earlier run can leave a handler due in three ways. First, a state file has a trigger
        # that no live run owns.
        if any(trigger.handler == handler and not trigger.owner for trigger in triggers):
            # A read-only run adopts it only in memory. Any other run adopts it as it saves.
            if self._read_only:
                progress.adopt(handler, triggers)
            else:
                outcome = self._write(target, progress, handler_to_adopt=handler)
                self._warn(target, progress, outcome)
        # Second, a rollout halted on this target, and the handler was edited since it last ran.
        elif is_halted_on and self._was_edited(state.tasks.get(handler)):
            progress.due.add(handler)
            all_causes: dict[str, list[str]] = {key: [] for key in self._tasks[handler].on_change}
            causes = progress.adopted.setdefault(handler, all_causes)
            progress.triggers.update((handler, cause) for cause in causes)
            progress.maybe_changed.update(causes)  # keeps the triggers if the causes end ``ok``
        # Third, the pending-work file or the review implies a trigger that no state file has.
        elif handler not in progress.adopted and handler not in progress.due_items:
            task, done = self._tasks[handler], progress.found_done
            # These causes belong to other live runs, which will run the handler themselves.
            owned = {trigger.cause for trigger in triggers if trigger.handler == handler}
            causes = {key: done.get(key, []) for key in noted.causes or () if key not in owned}
            if self._review and noted.causes is None:  # the pending-work file cannot tell
                causes = approved_causes(self._review, task, state, done)
            if causes:
                progress.due.add(handler)
                progress.adopted[handler] = causes
                progress.implied_triggers.update((handler, cause) for cause in causes)

        if handler not in progress.due:
            return None
        return progress.adopted.get(handler, {})

    def _was_edited(self, last: TaskState | None) -> bool:
        """Return whether the task, as it last ran, is no longer in the playbook."""
        if last is None or last.basis is None or self._definitions is None:
            return False
        return last.basis.task not in self._definitions().values()

    def _own_implied_triggers(self, target: str) -> None:
        """Once a target's tasks have begun, keep the implied triggers like any others."""
        progress = self._progress[target]
        while progress.implied_triggers:
            handler, cause = progress.implied_triggers.pop()
            progress.triggers.add((handler, cause))
            progress.maybe_changed.add(cause)
            due, changed = (
                self._handlers.builtin_steps.action_of(k) or k for k in (handler, cause)
            )
            summary = f"{due} is pending: {changed} was changed before this run"
            if due == changed:
                summary = f"a restart of {due} is pending from an earlier run"
            if (target, summary) not in self._announced:
                self._announced.add((target, summary))
                self._emit(Diagnostic(target=target, level="info", summary=summary))

    def _update_triggers(self, event: TaskFinished | ItemFinished) -> None:
        """Make a cause's handlers due after a change. Keep the triggers after a possible one."""
        handlers = self._handlers.by_cause.get(event.task)
        if not handlers:
            return
        progress = self._progress[event.target]
        if event.status == "changed" or self._is_undecided(event):
            progress.due.update(handlers)
            progress.maybe_changed.add(event.task)
            return
        is_interrupted = event.status == "cancelled" or event.reason in INTERRUPTED
        is_partial = isinstance(event, TaskFinished) and event.partly_applied
        if is_partial or (is_interrupted and event.task in progress.applying):
            progress.maybe_changed.add(event.task)

    def _is_undecided(self, event: TaskFinished | ItemFinished) -> bool:
        """Return whether a dry run could not check a task. A review has to show its handlers."""
        if event.reason == Reason.UNKNOWN_VALUE:
            return True
        # Only a dry run ignores a failure without ignore_errors.
        return event.status == "ignored" and not self._tasks[event.task].tolerates_failure

    def _finish_item(self, event: ItemFinished) -> None:
        progress = self._progress[event.target]
        if event.status in ("ok", "skipped") or event.never_started:
            progress.changing_items.get(event.task, {}).pop(event.index, None)
        if (due := progress.due_items.get(event.task)) is not None:
            if (
                event.status in ("ok", "changed", "ignored")
                or event.reason == Reason.NOT_APPLICABLE
            ):
                due.finish(event.index)
            elif event.reason == Reason.WHEN_FALSE and event.index in due.current:
                due.added[event.index] = due.current[event.index]
        is_settled = settle_path(event, event.index, progress)
        if is_settled and event.task in progress.in_progress and event.task in self._guarded:
            self._save(event.target)  # at once, or a kill would repeat the item

    def _finish_task(self, event: TaskFinished) -> None:
        """Record a task's result, drop its obsolete triggers, and save now or in the background."""
        progress = self._progress[event.target]
        had_mark = event.task in progress.in_progress
        partial = self._settle_guard_paths(event, progress)
        has_done_due_items = _settle_due_items(event, progress)
        task = self._tasks.get(event.task)
        read_only = task is not None and task.read_only
        if event.status != "skipped":
            progress.results[event.task] = _task_state(event, partial, read_only=read_only)
            self._unsaved[event.target] = None
        elif event.reason == Reason.WHEN_FALSE:
            task = self._tasks[event.task]
            # The state diff decides the other tasks itself.
            if task.reads or task.on_change or task.for_each is not None:
                progress.skipped[event.task] = _task_state(event, None, read_only=read_only)
        if event.status != "skipped" or partial is None:  # else only the mark holds its paths
            progress.in_progress.discard(event.task)
        obsolete = _obsolete_triggers(event, progress)
        progress.triggers -= obsolete
        if obsolete or had_mark or has_done_due_items:
            self._save(event.target)  # at once, or a kill would run a task without cause
        elif self._timer is None and not self._read_only:
            self._timer = asyncio.get_running_loop().call_later(0, self._save_next)

    def _settle_guard_paths(
        self, event: TaskFinished, progress: TargetProgress
    ) -> PartialApply | None:
        """Return the paths that a finished task leaves half made, if there are any."""
        if event.task in self._half_made.guard_paths and self._tasks[event.task].for_each is None:
            settle_path(event, 0, progress)
        has_failed = event.status in ("failed", "cancelled")
        if not has_failed and event.task in progress.half_made:
            progress.half_made[event.task].added.clear()  # those left did not start
        is_settled = event.status != "skipped" and not has_failed
        return self._half_made.untrusted(event.task, progress, is_settled=is_settled)

    def _is_alive(self, owner: str) -> bool:
        return bool(owner) and self._is_active(owner.partition("/")[0])

    def _save_next(self) -> None:
        """Save one target in the background, then pause in proportion to the time that took."""
        self._timer = None
        if self._unsaved:
            start = time.perf_counter()
            self._save(next(iter(self._unsaved)))
            pause_s = (time.perf_counter() - start) * _PAUSE_FACTOR
            self._timer = asyncio.get_running_loop().call_later(pause_s, self._save_next)

    def _save(self, target: str) -> None:
        self._unsaved.pop(target, None)
        progress = self._progress[target]
        self._warn(target, progress, self._write(target, progress))

    def _warn(self, target: str, progress: TargetProgress, outcome: WriteOutcome) -> None:
        warnings = list(outcome.warnings)
        if outcome.problem:
            warnings.append(
                Warn.STATE_NOT_KEPT.saying(f"cannot save the state of {target}: {outcome.problem}")
            )
        for warning in warnings:
            if warning not in progress.warnings:
                progress.warnings.add(warning)
                self._emit(warning_event(warning, target))

    def _write(
        self, target: str, progress: TargetProgress, *, handler_to_adopt: str = ""
    ) -> WriteOutcome:
        if self._read_only:
            return WriteOutcome()
        return self._files.write(target, progress, handler_to_adopt=handler_to_adopt)


def _task_state(event: TaskFinished, partial: PartialApply | None, *, read_only: bool) -> TaskState:
    return TaskState(
        name=event.name,
        module=event.module,
        status=event.status,
        at=event.ts,
        run_id=event.run_id,
        given=_given(event),
        basis=event.basis,
        partial=partial,
        lost_commands=event.lost_commands,
        read_only=read_only,
    )


def _given(event: TaskFinished) -> dict[str, str]:
    """Return the digests of a task's params. Sources that changed as it ran match no content."""
    if not event.sources_changed:
        return event.given
    return event.given | {name: "" for name in event.given if name.endswith(CONTENT_SUFFIX)}


def _settle_due_items(event: TaskFinished, progress: TargetProgress) -> bool:
    """Drop the due items that a handler has now done, and return whether there were any."""
    due = progress.due_items.get(event.task)
    if due is None:
        return False
    # Of equal items, one is enough. Otherwise the others would make it run for ever.
    due.added = {index: item for index, item in due.added.items() if item not in due.done}
    return bool(due.done)


def _obsolete_triggers(event: TaskFinished, progress: TargetProgress) -> set[tuple[str, str]]:
    """Return the triggers whose handler has just succeeded, or whose cause has changed nothing."""
    has_succeeded = event.status in ("ok", "changed") or event.reason == Reason.NOT_APPLICABLE
    is_unchanged = event.task not in progress.maybe_changed
    return {
        (handler, cause)
        for handler, cause in progress.triggers
        if (handler == event.task and has_succeeded) or (cause == event.task and is_unchanged)
    }
