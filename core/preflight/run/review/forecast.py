"""Work out, in a dry run, which earlier tasks decide what a task will find.

A task waits for an earlier one that would change

* something that it touches (:func:`preflight.interfaces.effects.overlaps`),
* anything at all, because that task runs programs, or
* a result that it reads, or whether its ``on_change`` is triggered.

A task that waits but has nothing to do now is *conditional*. It may change something after all, so
it affects later tasks too. Those are said to wait for whatever it waits for.

Each set of tasks has one name, and the last three are those of :class:`preflight.events.Outlook`:

``would_change``
    All the tasks that have something to do on the target.
``overlapping``
    The earlier tasks, conditional ones included, that may change something that a task touches.
``waits_for``
    The tasks of ``would_change`` after which a task's result is known.
``builds_on``
    The earlier tasks that write the file which a task edits. Their content is known, so the edit
    is checked against it and need not wait for them.
``needs``
    The tasks of ``would_change`` without which a task is skipped, because of ``depends_on``.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.effects import EffectIndex, Effects
from preflight.interfaces.module import FileContent, FileForecast, ItemResult
from preflight.interfaces.resources import Resource
from preflight.project.playbook.model import TaskSpec

_MAX_LISTED_TASKS = 50
_MAX_KEPT_BYTES = 2 * 1024 * 1024  # of file content for each target; beyond it, an edit waits


class _FinishedTask(NamedTuple):
    position: int  # in the playbook
    waits_for: set[str]
    needs: set[str]


class _KnownContent(NamedTuple):
    """A file's content after a ``task``, and all the tasks that have contributed to it."""

    task: str
    content: FileContent
    writers: frozenset[str]


class PendingChanges:
    """What the finished tasks of a dry run would do to one target. Tasks are given by key."""

    def __init__(self) -> None:
        self.would_change: set[str] = set()
        self.links: dict[Resource, str] = {}
        self.programs_wait_for: set[str] = set()  # after these, programs may have changed anything
        self._finished: dict[str, _FinishedTask] = {}
        self._effects = EffectIndex[str]()  # of the tasks that would change or are conditional
        self._files: dict[Resource, _KnownContent] = {}
        self._kept_bytes = 0

    def add(
        self, spec: TaskSpec, effects: Effects, waits_for: set[str], *, would_change: bool
    ) -> None:
        """Record a finished task."""
        self._finished[spec.key] = _FinishedTask(len(self._finished), waits_for, self.needs(spec))
        if would_change:
            self.would_change.add(spec.key)
        if would_change or waits_for:
            self._effects.add(spec.key, effects)
            self.links.update(effects.links)
            if effects.reach != "declared":
                self.programs_wait_for |= self.changes_wait_for([spec.key])

    def overlapping(self, effects: Effects) -> set[str]:
        return self._effects.overlapping(effects)

    def results_wait_for(self, tasks: Iterable[str]) -> set[str]:
        """Return the tasks after which the results of ``tasks`` are known."""
        waits_for: set[str] = set()
        for task in tasks:
            if task in self._finished:
                waits_for |= self._finished[task].waits_for
        return waits_for

    def changes_wait_for(self, tasks: Iterable[str]) -> set[str]:
        """Return the tasks after which the changes of ``tasks`` are on the target.

        A task that would change stands for itself, and a conditional one for what it waits for.
        """
        waits_for: set[str] = set()
        for task in tasks:
            waits_for |= {task} if task in self.would_change else self._finished[task].waits_for
        return waits_for

    def needs(self, spec: TaskSpec) -> set[str]:
        """Return the tasks that would change, and without which ``spec`` is skipped."""
        needs = self.would_change.intersection(spec.depends_on)
        for task in spec.depends_on:
            if task in self._finished:
                needs |= self._finished[task].needs
        return needs

    def latest(self, tasks: Iterable[str], limit: int = _MAX_LISTED_TASKS) -> list[str]:
        """Return the last of ``tasks``, in the order of the playbook."""
        return sorted(tasks, key=lambda task: self._finished[task].position)[-limit:]

    def content_of(
        self, resource: Resource, task: str, overlapping: set[str]
    ) -> _KnownContent | None:
        """Return what ``task`` will find in a file, if the last task to affect it has said so."""
        known = self._files.get(resource)
        latest = [task, *self.latest(overlapping, 1)]
        return known if known is not None and known.task in latest else None

    def keep_content(self, task: str, file: FileForecast, writers: Iterable[str]) -> None:
        """Record what ``task`` leaves in a file, on top of the earlier ``writers``."""
        if replaced := self._files.pop(file.resource, None):
            self._kept_bytes -= len(replaced.content.data or b"")
        if self._kept_bytes < _MAX_KEPT_BYTES:
            self._kept_bytes += len(file.leaves.data or b"")
            self._files[file.resource] = _KnownContent(
                task, file.leaves, frozenset([task, *writers])
            )

    def forget_content(self, task: str) -> None:
        """Make the later edits of the files that ``task`` leaves wait, instead of build on it."""
        for resource in [each for each, known in self._files.items() if known.task == task]:
            self._kept_bytes -= len(self._files.pop(resource).content.data or b"")


class TaskForecast:
    """Collects what one task of a dry run depends on, item by item."""

    def __init__(self, pending: PendingChanges, spec: TaskSpec) -> None:
        self._pending = pending
        self._spec = spec
        self._overlapping: set[str] = set()
        self.builds_on: set[str] = set()
        self.changing: set[int] = set()  # the items that need a change after the earlier ones
        self.has_waiting_item = False  # its check has failed, but an earlier item may resolve that

    @property
    def inputs_wait_for(self) -> set[str]:
        """The tasks that can alter the results which this task reads or reacts to."""
        return self._pending.results_wait_for([*self._spec.reads, *self._spec.on_change])

    def foresee(self, result: ItemResult, effects: Effects) -> ItemResult:
        """Note the check of an item, and return it as it will be after the earlier changes."""
        key = self._spec.key
        self.has_waiting_item |= result.provisional and result.failure is not None
        overlapping = self._pending.overlapping(effects)
        if rechecked := self._check_on_known_content(result, overlapping):
            result, writers = rechecked
            self.builds_on |= writers - {key}
        else:
            writers = frozenset[str]()
            self._overlapping |= overlapping
        if result.needs_change:
            self.changing.add(result.index)
            if result.check and result.check.forecast is not None:
                self._pending.keep_content(key, result.check.forecast, writers)
        return replace(result, provisional=result.provisional and not writers)

    def _check_on_known_content(
        self, result: ItemResult, overlapping: set[str]
    ) -> tuple[ItemResult, frozenset[str]] | None:
        """Check an edit again, if its file's content is known. Also return that file's writers."""
        file = result.check.forecast if result.check else None
        if file is None or file.check_on is None:
            return None
        known = self._pending.content_of(file.resource, self._spec.key, overlapping)
        if known is None:
            return None
        try:
            return ItemResult.of_check(result.index, file.check_on(known.content)), known.writers
        except PreflightError:  # the edit then waits, and fails in the apply
            return None

    def waits_for(self, effects: Effects, *, was_checked: bool, has_failed: bool) -> set[str]:
        """Return the tasks that would change, and after which this task's result is known."""
        pending = self._pending
        waits_for = self.inputs_wait_for
        if not (was_checked or has_failed or waits_for):
            return set()  # it is skipped, whatever happens before
        overlapping = self._overlapping if was_checked else pending.overlapping(effects)
        waits_for |= pending.changes_wait_for(overlapping)
        waits_for |= pending.results_wait_for(self.builds_on)
        if effects.touches or has_failed:
            waits_for |= pending.programs_wait_for
        if has_failed and not waits_for:  # any change may bring what is missing
            return set(pending.would_change)
        return waits_for
