"""Merge one run's progress into the state files, which other runs may write at the same time.

A write reads the file under a lock, replaces this run's results, triggers and marks, and keeps the
*foreign* ones, those of other runs. ``recorder.py`` decides when to write.

A *trigger* says that a handler must run because a task has changed something (``recorder.py``). A
*mark* says that a task has begun to create the path in its ``creates``, which may therefore be half
made (``half_made.py``). Both have an *owner*, the run that wrote them, until that run finishes the
target or dies.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from preflight.errors import ConfigError
from preflight.notes.storage import Due
from preflight.project.playbook.model import TaskSpec
from preflight.run.state.digests import Digests
from preflight.run.state.files import VERSION, StateFile, StatePaths, lock_state
from preflight.run.state.half_made import HalfMadePaths
from preflight.run.state.model import (
    PlaybookState,
    Trigger,
)
from preflight.run.state.other_playbooks import OtherPlaybooks, OtherState
from preflight.run.state.progress import TargetProgress
from preflight.run.state.removed_tasks import (
    Definitions,
    each_once,
    removal_warning,
    removed_from_import,
    removed_from_playbook,
)
from preflight.run.state.triggers import Handlers
from preflight.warnings import NamedWarning, Warn


class WriteOutcome(NamedTuple):
    problem: str = ""  # why nothing was written
    warnings: Sequence[NamedWarning] = ()


class StateMerger:
    """The state files of one playbook. ``owner`` stands for this run in its triggers and marks."""

    def __init__(
        self,
        paths: StatePaths,
        playbook: str,
        tasks: Mapping[str, TaskSpec],
        digests: Digests,
        *,
        handlers: Handlers,
        half_made: HalfMadePaths,
        owner: str,
        is_alive: Callable[[str], bool],
        others: OtherPlaybooks | None,
        definitions: Definitions | None,
    ) -> None:
        self._paths = paths
        self._playbook = playbook
        self._tasks = tasks
        self._digests = digests
        self._handlers = handlers
        self._half_made = half_made
        self._owner = owner
        self._is_alive = is_alive
        self._others = others
        self._definitions = definitions
        self.done_elsewhere: dict[str, set[Due]] = {}  # by target
        self._open_files: dict[str, StateFile] = {}  # by target

    def _file(self, target: str) -> StateFile:
        if (file := self._open_files.get(target)) is None:
            path = self._paths.of(target, self._playbook)
            file = self._open_files[target] = StateFile(path, target, self._digests)
        return file

    def close(self, target: str) -> None:
        """Free the memory that a finished target's state takes."""
        self._open_files.pop(target, None)

    def read(self, target: str) -> PlaybookState:
        """Return the stored state. Raises :class:`ConfigError`."""
        file = self._file(target)
        path, state = file.path, file.read()
        if state.playbook not in ("", self._playbook):
            raise ConfigError(f"{path} holds the state of {state.playbook}: specify another file")
        return self._half_made.follow_renames(state, self._tasks)

    def other_states(self, target: str) -> list[OtherState]:
        """Return the states that other playbooks have for the target."""
        return list(self._others.states(target)) if self._others else []

    def write(
        self, target: str, progress: TargetProgress, *, handler_to_adopt: str = ""
    ) -> WriteOutcome:
        """Merge the run's progress into the state file.

        This may run in a thread. Progress is copied under the file lock, so the last write
        always has the newest.
        """
        path = self._file(target).path
        try:
            with lock_state(path):
                return WriteOutcome(warnings=self._update(target, progress, handler_to_adopt))
        except OSError as exc:
            return WriteOutcome(problem=f"{path}: {exc.strerror}")
        except ConfigError as exc:
            return WriteOutcome(problem=str(exc))

    def _update(
        self, target: str, progress: TargetProgress, handler_to_adopt: str
    ) -> list[NamedWarning]:
        """Rewrite the locked file, and return the warnings."""
        stored = self.read(target)
        foreign, warnings = self.foreign_triggers(stored)
        previous_holders: list[OtherState] = []
        if handler_to_adopt:
            for other in self.other_states(target):
                if triggers := other.triggers_of(handler_to_adopt, self._is_alive):
                    foreign.update(triggers)
                    previous_holders.append(other)
            progress.adopt(handler_to_adopt, foreign)
        taken_marks = progress.taken_over()  # before the merge, which must include them

        merged = self._merge(stored, progress, foreign)
        if self._paths.is_for_commands and not merged.half_applied():
            self._file(target).path.unlink(missing_ok=True)
        elif progress.finished or self._paths.file or self._paths.is_for_commands:
            self._file(target).write(merged)  # people may copy a --state-file at any time
        else:
            self._file(target).update(merged)

        # Other playbooks give up their work only now, so that a crash cannot lose it.
        for other in previous_holders:
            other.remove_triggers_of(handler_to_adopt, self._is_alive)
        if taken_marks:
            for other in self.other_states(target):
                other.remove_half_applied(taken_marks, self._is_alive)
            progress.stored_elsewhere.difference_update(taken_marks)
        if not progress.has_forgotten_removed_tasks:
            warnings += self._removed_tasks(target, stored, "this run", forget=True)
            progress.has_forgotten_removed_tasks = True
        return warnings

    def foreseen_warnings(self, target: str, *, forgotten_by: str) -> list[NamedWarning]:
        """Return the warnings that the first write would give, without forgetting anything."""
        try:
            stored = self.read(target)
        except ConfigError:  # reported when the state is saved
            return []
        _, warnings = self.foreign_triggers(stored)
        return warnings + self._removed_tasks(target, stored, forgotten_by, forget=False)

    def _removed_tasks(
        self, target: str, stored: PlaybookState, forgotten_by: str, *, forget: bool
    ) -> list[NamedWarning]:
        """Return a warning about the tasks that have run on the target, but have left the playbook.

        They are found in ``stored`` and in the states of imported playbooks. With ``forget``, they
        are deleted from the imports' states. ``_merge`` drops them from this playbook's own state.
        """
        if self._definitions is None:
            return []
        removed = [removed_from_playbook(stored.tasks, self._tasks, self._definitions)]
        if self._others is not None:
            for other in self._others.imported_states(target):
                if tasks := removed_from_import(other, self._tasks, self._definitions):
                    if forget:
                        other.forget(tasks)
                    removed.append(tasks)
        with_work = [(key, task) for key, task in each_once(removed) if not task.read_only]
        # If a built-in action keeps other steps, a release has removed this one, and not the user.
        action_of = self._handlers.builtin_steps.action_of
        kept = (key for key, it in stored.tasks.items() if key in self._tasks and not it.read_only)
        actions = set(map(action_of, kept)) - {""}
        with_work = [(key, task) for key, task in with_work if action_of(key) not in actions]
        if not with_work:
            return []
        return [removal_warning(self._playbook, with_work, forgotten_by=forgotten_by)]

    def _merge(
        self, stored: PlaybookState, progress: TargetProgress, foreign: set[Trigger]
    ) -> PlaybookState:
        """Return the state to write: this run's progress, and the stored entries that stay."""
        owner = "" if progress.finished else self._owner
        triggers = set(foreign)
        for due in progress.own_triggers(self._owner.partition("/")[0]):
            items = progress.items(due.handler, due.cause)
            triggers.add(self._handlers.trigger(due.handler, due.cause, owner, items, (), due.run))
        # A handler whose ``when`` skipped some loop items stays due for those items.
        for handler, backlog in progress.due_items.copy().items():
            if remaining := backlog.remaining():
                cause = self._tasks[handler].on_change[0]
                triggers.add(self._handlers.trigger(handler, cause, owner, due_items=remaining))
        # Another run's mark stays until this run has inherited it and recorded a result.
        in_progress = {
            key: partial
            for key, partial in stored.in_progress.items()
            if key in self._half_made.guard_paths
            and partial.owner != self._owner
            and not (key in progress.results and partial in progress.inherited.get(key, ()))
        }
        for key in progress.in_progress.copy():
            in_progress[key] = self._half_made.mark(key, progress, owner)
        # Tasks that have left the playbook lose their results.
        tasks = {key: task for key, task in stored.tasks.items() if key in self._tasks}
        skipped = {
            key: task
            for key, task in (stored.skipped | progress.skipped).items()
            if key in self._tasks and key not in progress.results
        }
        return PlaybookState(
            version=VERSION,
            target=stored.target,
            playbook=self._playbook,
            tasks=tasks | progress.results,
            skipped=skipped,
            in_progress=in_progress,
        ).with_triggers(triggers)

    def foreign_triggers(self, state: PlaybookState) -> tuple[set[Trigger], list[NamedWarning]]:
        """Return the triggers of other runs, and a warning for each one whose handler is gone.

        A trigger without a live owner is released, and follows its handler through a rename.
        """
        triggers: set[Trigger] = set()
        warnings: list[NamedWarning] = []
        for trigger in state.triggers:
            if trigger.owner == self._owner:
                continue
            if self._is_alive(trigger.owner):
                triggers.add(trigger)
            elif released := self._handlers.released(trigger, state):
                triggers.update(each for each in released if not self._is_done(each, state.target))
            elif not state.is_switched_off(trigger):
                warnings.append(
                    Warn.ON_CHANGE_NOT_RUN.saying(
                        f"on_change task {trigger.name!r} was pending on {state.target} but is no "
                        "longer in the playbook: run it manually if it is still needed"
                    )
                )
        return triggers, warnings

    def _is_done(self, trigger: Trigger, target: str) -> bool:
        """Return whether another controller has already run the handler for this trigger.

        That does not count for a trigger about single loop items, because the other controller
        cannot have known which items were due.
        """
        due = Due(trigger.handler, trigger.cause, trigger.run_id)
        task = self._tasks[trigger.handler]
        by_item = trigger.items or trigger.due_items or (task.for_each and task.when is not None)
        return due in self.done_elsewhere.get(target, ()) and not by_item
