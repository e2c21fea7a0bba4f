"""Record task results and unfinished work in the state files during a run.

The recorder follows the run's events, collects them in one :class:`TargetProgress` per target, and
merges that into the target's file under a lock, since other runs may write the same file.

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

A *guard path* shows by its existence that a task or item is done. It is saved as half made before
the change in the same way, and later runs do not trust that path until the task has made it.

The later run may be one of another playbook with the same task: see ``other_playbooks.py``.
"""

from __future__ import annotations

import asyncio
import secrets
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import ConfigError, Reason
from preflight.events import (
    Diagnostic,
    Event,
    ItemFinished,
    TargetFinished,
    TaskFinished,
    TaskStarted,
)
from preflight.interfaces.effects import GuardPath
from preflight.project.playbook.model import TaskSpec
from preflight.run.state.digests import CONTENT_SUFFIX, Digests
from preflight.run.state.files import VERSION, StatePaths, lock_state, read_state, write_state
from preflight.run.state.model import (
    PartialApply,
    PlaybookState,
    TaskState,
    Trigger,
    UnfinishedWork,
)
from preflight.run.state.other_playbooks import OtherPlaybooks, OtherState
from preflight.run.state.progress import Backlog, TargetProgress
from preflight.run.state.removed_tasks import (
    Definitions,
    each_once,
    removal_warning,
    removed_from_import,
    removed_from_playbook,
)
from preflight.run.state.triggers import Handlers

_PAUSE_FACTOR = 50  # background writes use at most a fiftieth of the time

INTERRUPTED = frozenset(
    {Reason.UNKNOWN_OUTCOME, Reason.TARGET_UNREACHABLE, Reason.TIMEOUT, Reason.PLUGIN_CRASHED}
)
"""The failures after which a change may have been made, and may still be under way."""


class _WriteOutcome(NamedTuple):
    problem: str = ""  # why nothing was written
    warnings: Sequence[str] = ()


class StateRecorder:
    """The event sink and state store that maintains the state of every target.

    Tasks that did not run keep their entries; tasks that left the playbook lose them. Results are
    saved in the background and when a target finishes. ``is_active`` reports whether another run,
    given by its id, is alive. A ``read_only`` recorder still tracks which handlers are due.
    ``key_problem`` is set if it is read-only only because the project's key is unavailable.
    ``guard_paths`` holds those of the tasks that have one, as written, by key. With
    ``definitions``, the run warns about the removed tasks that it forgets (``removed_tasks.py``).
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
        key_problem: str = "",
        others: OtherPlaybooks | None = None,
        definitions: Definitions | None = None,
    ) -> None:
        self._paths = paths
        self._playbook = playbook
        self._tasks = {task.key: task for task in tasks}
        self._handlers = Handlers(tasks, digests)
        self._digests = digests
        self._guard_paths = {
            key: digests.of_value(guard.path) for key, guard in guard_paths.items()
        }
        self.tracked_tasks = frozenset([*self._handlers.by_cause, *self._guard_paths])
        self._owner = f"{run_id}/{secrets.token_hex(4)}"  # --run-id may reuse the id of a dead run
        self._is_active = is_active
        self._emit = emit
        self._read_only = read_only
        self._key_problem = key_problem
        self._others = others
        self._definitions = definitions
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
            self._update_triggers(event)
            self._finish_task(event)
        elif isinstance(event, TargetFinished) and event.target in self._progress:
            self._progress[event.target].finished = True
            self._save(event.target)
            del self._progress[event.target]

    async def unfinished(self, target: str) -> UnfinishedWork:
        """Return what earlier runs have left half applied or running."""
        try:
            state = self._read(target)
        except ConfigError:  # reported when the state is saved
            return UnfinishedWork()
        lost = {key: task.lost_commands for key, task in state.tasks.items() if task.lost_commands}
        return UnfinishedWork(half_applied=self._half_applied(target, state), lost_commands=lost)

    def _half_applied(self, target: str, state: PlaybookState) -> dict[str, PartialApply]:
        if not self._guard_paths:
            return {}
        progress = self._progress[target]
        progress.inherited = {}
        for other in self._other_states(target):
            self._inherit(progress, other.half_applied(self._is_alive).items())
        progress.stored_elsewhere = set(progress.inherited)
        self._inherit(progress, state.half_applied())
        return {
            key: partial
            for key in progress.inherited
            if (partial := self._half_made(key, progress)) is not None
        }

    def _inherit(self, progress: TargetProgress, marks: Iterable[tuple[str, PartialApply]]) -> None:
        """Take note of the half-made paths in one state file. A task's last mark there counts."""
        usable = {
            key: partial
            for key, partial in marks
            if key in self._guard_paths
            and not self._is_alive(partial.owner)
            and (partial.incomplete_paths is not None or partial.creates == self._guard_paths[key])
        }
        for key, partial in usable.items():
            progress.inherited.setdefault(key, []).append(partial)
            progress.half_made.setdefault(key, Backlog()).earlier += partial.incomplete_paths or ()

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
        """Save the task's triggers and in-progress mark. Return why they are not saved."""
        progress = self._progress[target]
        progress.changing_items[task] = dict(items)
        if paths:
            progress.half_made.setdefault(task, Backlog()).added.update(paths)
        handlers = {
            handler
            for handler in self._handlers.by_cause.get(task, ())
            if handler not in progress.due or task in self._tasks[handler].reads
        }
        progress.triggers.update({(handler, task) for handler in handlers})
        if task in self._guard_paths:
            progress.in_progress.add(task)
        if not handlers and task not in self._guard_paths:
            return ""
        outcome = await asyncio.to_thread(self._write, target, progress)
        self._warn(target, progress, outcome)
        problem = outcome.problem or self._key_problem
        return f"cannot save the state: {problem}" if problem else ""

    async def adopt(self, target: str, handler: str) -> dict[str, list[str]] | None:
        """Take over a handler's triggers; return its earlier causes, or ``None`` if not due."""
        progress = self._progress[target]
        try:
            state = self._read(target)
        except ConfigError:  # reported when the state is saved
            return {} if handler in progress.due else None
        triggers, _ = self._foreign_triggers(state)
        for other in self._other_states(target):
            triggers.update(other.triggers_of(handler, self._is_alive))
        if any(trigger.handler == handler and not trigger.owner for trigger in triggers):
            if self._read_only:
                progress.adopt(handler, triggers)
            else:
                self._warn(
                    target, progress, self._write(target, progress, handler_to_adopt=handler)
                )
        return progress.adopted.get(handler, {}) if handler in progress.due else None

    def _update_triggers(self, event: TaskFinished | ItemFinished) -> None:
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
        if event.status in ("ok", "skipped"):
            progress.changing_items.get(event.task, {}).pop(event.index, None)
        if (due := progress.due_items.get(event.task)) is not None:
            if event.status in ("ok", "changed", "ignored"):
                due.finish(event.index)
            elif event.reason == Reason.WHEN_FALSE and event.index in due.current:
                due.added[event.index] = due.current[event.index]
        if _settle_path(event, event.index, progress) and event.task in progress.in_progress:
            self._save(event.target)  # at once, or a kill would repeat the item

    def _finish_task(self, event: TaskFinished) -> None:
        progress = self._progress[event.target]
        if event.task in self._guard_paths and self._tasks[event.task].for_each is None:
            _settle_path(event, 0, progress)
        has_failed = event.status in ("failed", "cancelled")
        if not has_failed and event.task in progress.half_made:
            progress.half_made[event.task].added.clear()  # those left did not start
        is_settled = event.status != "skipped" and not has_failed
        partial = self._half_made(event.task, progress, is_settled=is_settled)
        if (due := progress.due_items.get(event.task)) is not None:
            # Of equal items, one is enough. Otherwise the others would make it run for ever.
            due.added = {index: item for index, item in due.added.items() if item not in due.done}
        if event.status != "skipped":
            progress.results[event.task] = TaskState(
                name=event.name,
                module=event.module,
                status=event.status,
                at=event.ts,
                run_id=event.run_id,
                given=_given(event),
                basis=event.basis,
                partial=partial,
                lost_commands=event.lost_commands,
            )
            self._unsaved[event.target] = None
        obsolete = {
            (handler, cause)
            for handler, cause in progress.triggers
            if (handler == event.task and event.status in ("ok", "changed"))
            or (cause == event.task and cause not in progress.maybe_changed)
        }
        if obsolete or event.task in progress.in_progress or (due is not None and due.done):
            if event.status != "skipped" or partial is None:  # else no result holds its paths
                progress.in_progress.discard(event.task)
            progress.triggers -= obsolete
            self._save(event.target)  # at once, or a kill would run a task without cause
        elif self._timer is None and not self._read_only:
            self._timer = asyncio.get_running_loop().call_later(0, self._save_next)

    def _half_made(
        self, task: str, progress: TargetProgress, *, is_settled: bool = False
    ) -> PartialApply | None:
        """Return the paths of a task that cannot be trusted, if there are any.

        The mark of an earlier release that names no paths holds until the task begins a change or
        ``is_settled`` without one.
        """
        if not is_settled and task not in progress.applying:
            for partial in reversed(progress.inherited.get(task, ())):
                if partial.incomplete_paths is None:
                    return replace(partial, owner="")
        if task not in progress.half_made:
            return None
        partial = self._snapshot(task, progress)
        return partial if partial.incomplete_paths else None

    def _snapshot(self, task: str, progress: TargetProgress, owner: str = "") -> PartialApply:
        paths = progress.half_made.get(task, Backlog())
        return PartialApply(
            creates=self._guard_paths[task],
            finished_items=list(paths.done_indexes),
            owner=owner,
            incomplete_paths=paths.remaining(),
        )

    def _is_alive(self, owner: str) -> bool:
        return bool(owner) and self._is_active(owner.partition("/")[0])

    def _save_next(self) -> None:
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

    def _warn(self, target: str, progress: TargetProgress, outcome: _WriteOutcome) -> None:
        warnings = list(outcome.warnings)
        if outcome.problem:
            warnings.append(f"cannot save the state of {target}: {outcome.problem}")
        for warning in warnings:
            if warning not in progress.warnings:
                progress.warnings.add(warning)
                self._emit(Diagnostic(target=target, level="warning", summary=warning))

    def _read(self, target: str) -> PlaybookState:
        path = self._paths.of(target, self._playbook)
        state = read_state(path, target, self._digests)
        if state.playbook not in ("", self._playbook):
            raise ConfigError(f"{path} holds the state of {state.playbook}: specify another file")
        return state

    def _other_states(self, target: str) -> list[OtherState]:
        return list(self._others.states(target)) if self._others else []

    def _write(
        self, target: str, progress: TargetProgress, *, handler_to_adopt: str = ""
    ) -> _WriteOutcome:
        """Merge the run's progress into the state file.

        This may run in a thread. Progress is copied under the file lock, so the last write
        always has the newest.
        """
        if self._read_only:
            return _WriteOutcome()
        path = self._paths.of(target, self._playbook)
        try:
            with lock_state(path):
                stored = self._read(target)
                foreign, warnings = self._foreign_triggers(stored)
                previous_holders: list[OtherState] = []
                if handler_to_adopt:
                    for other in self._other_states(target):
                        if triggers := other.triggers_of(handler_to_adopt, self._is_alive):
                            foreign.update(triggers)
                            previous_holders.append(other)
                    progress.adopt(handler_to_adopt, foreign)
                taken = progress.taken_over()  # before the merge, which must include them
                write_state(path, self._merge(stored, progress, foreign))
                for other in previous_holders:
                    other.remove_triggers_of(handler_to_adopt, self._is_alive)
                if taken:
                    for other in self._other_states(target):
                        other.remove_half_applied(taken, self._is_alive)
                    progress.stored_elsewhere.difference_update(taken)
                if not progress.has_forgotten_removed_tasks:
                    warnings += self._forget_removed_tasks(target, stored)
                    progress.has_forgotten_removed_tasks = True
        except OSError as exc:
            return _WriteOutcome(problem=f"{path}: {exc.strerror}")
        except ConfigError as exc:
            return _WriteOutcome(problem=str(exc))
        return _WriteOutcome(warnings=warnings)

    def _forget_removed_tasks(self, target: str, stored: PlaybookState) -> list[str]:
        """Drop them from the imports' states. Return a warning with those of ``stored`` too."""
        if self._definitions is None:
            return []
        removed = [removed_from_playbook(stored.tasks, self._tasks, self._definitions)]
        if self._others is not None:
            for other in self._others.imported_states(target):
                if tasks := removed_from_import(other, self._tasks, self._definitions):
                    other.forget(tasks)
                    removed.append(tasks)
        return [removal_warning(self._playbook, each_once(removed))] if any(removed) else []

    def _merge(
        self, stored: PlaybookState, progress: TargetProgress, foreign: set[Trigger]
    ) -> PlaybookState:
        owner = "" if progress.finished else self._owner
        triggers = foreign | {
            self._handlers.trigger(handler, cause, owner, progress.items(handler, cause))
            for handler, cause in progress.triggers.copy()
        }
        for handler, backlog in progress.due_items.copy().items():
            if remaining := backlog.remaining():
                cause = self._tasks[handler].on_change[0]
                triggers.add(self._handlers.trigger(handler, cause, owner, due_items=remaining))
        # Another run's mark stays until this run has inherited it and recorded a result.
        in_progress = {
            key: partial
            for key, partial in stored.in_progress.items()
            if key in self._guard_paths
            and partial.owner != self._owner
            and not (key in progress.results and partial in progress.inherited.get(key, ()))
        }
        for key in progress.in_progress.copy():
            in_progress[key] = self._snapshot(key, progress, owner)
        tasks = {key: task for key, task in stored.tasks.items() if key in self._tasks}
        return PlaybookState(
            version=VERSION,
            target=stored.target,
            playbook=self._playbook,
            tasks=tasks | progress.results,
            in_progress=in_progress,
        ).with_triggers(triggers)

    def _foreign_triggers(self, state: PlaybookState) -> tuple[set[Trigger], list[str]]:
        """Return the triggers of other runs, and a warning for each one whose handler is gone.

        A trigger without a live owner is released, and follows its handler through a rename.
        """
        triggers: set[Trigger] = set()
        warnings: list[str] = []
        for trigger in state.pending_triggers():
            if trigger.owner == self._owner:
                continue
            if self._is_alive(trigger.owner):
                triggers.add(trigger)
            elif released := self._handlers.released(trigger, state):
                triggers.update(released)
            else:
                warnings.append(
                    f"on_change task {trigger.name!r} was due on {state.target} but is no longer "
                    "in the playbook: run it manually if it is still needed"
                )
        return triggers, warnings


def _given(event: TaskFinished) -> dict[str, str]:
    """Return the digests of a task's params. Sources that changed as it ran match no content."""
    if not event.sources_changed:
        return event.given
    return event.given | {name: "" for name in event.given if name.endswith(CONTENT_SUFFIX)}


def _settle_path(event: TaskFinished | ItemFinished, index: int, progress: TargetProgress) -> bool:
    """Trust the guard path of an item again if its result allows that. Return whether it does."""
    if (paths := progress.half_made.get(event.task)) is None:
        return False
    if event.never_started:
        paths.added.pop(index, None)
    elif event.status in ("ok", "changed") or (event.status == "ignored" and index in paths.added):
        paths.finish(index)
    else:
        return False
    return True
