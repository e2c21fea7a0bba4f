"""Work out, in a dry run, which earlier tasks decide what a task will find.

A task waits for an earlier one that would change

* something that it touches (:func:`preflight.interfaces.effects.overlaps`),
* anything at all, because that task runs programs, or
* a result that it reads, or whether its ``on_change`` is triggered.

A task that waits but has nothing to do now is *conditional*. It may change something after all, so
it affects later tasks too. Those are said to wait for whatever it waits for.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.effects import EffectIndex, Effects
from preflight.interfaces.module import FileContent, FileForecast, ItemResult
from preflight.interfaces.resources import Resource
from preflight.project.playbook.model import TaskSpec

_MAX_LISTED_TASKS = 50
_MAX_KEPT_BYTES = 2 * 1024 * 1024  # of file content for each target; beyond it, an edit waits


class _Forecast(NamedTuple):
    """A file's content after a ``task``, and all the tasks that have contributed to it."""

    task: str
    content: FileContent
    writers: frozenset[str]


class PendingChanges:
    """What the finished tasks of a dry run would do to one target. Tasks are given by key."""

    def __init__(self) -> None:
        self.would_change: set[str] = set()
        self.links: dict[Resource, str] = {}
        self._positions: dict[str, int] = {}
        self.changes = EffectIndex[str]()
        self.running_programs: set[str] = set()
        self._waits_for: dict[str, set[str]] = {}
        self._needs: dict[str, set[str]] = {}
        self._files: dict[Resource, _Forecast] = {}
        self._kept_bytes = 0

    def add(
        self, spec: TaskSpec, effects: Effects, waits_for: set[str], *, would_change: bool
    ) -> None:
        """Record a finished task."""
        self._positions[spec.key] = len(self._positions)
        self._waits_for[spec.key] = waits_for
        self._needs[spec.key] = self.needed_by(spec)
        if would_change:
            self.would_change.add(spec.key)
        if would_change or waits_for:
            self.changes.add(spec.key, effects)
            self.links.update(effects.links)
            if effects.reach != "declared":
                self.running_programs |= self.causes([spec.key])

    def causes(self, tasks: Iterable[str]) -> set[str]:
        """Replace each conditional task with those that it waits for."""
        found: set[str] = set()
        for task in tasks:
            found |= {task} if task in self.would_change else self._waits_for[task]
        return found

    def awaited_by(self, tasks: Iterable[str]) -> set[str]:
        return {cause for task in tasks for cause in self._waits_for.get(task, ())}

    def needed_by(self, spec: TaskSpec) -> set[str]:
        """Return the tasks that would change, and without which ``spec`` is skipped."""
        indirect = {need for task in spec.depends_on for need in self._needs.get(task, ())}
        return indirect | self.would_change.intersection(spec.depends_on)

    def latest(self, tasks: Iterable[str], limit: int = _MAX_LISTED_TASKS) -> list[str]:
        """Return the last of ``tasks``, in the order of the playbook."""
        return sorted(tasks, key=self._positions.__getitem__)[-limit:]

    def content_of(self, resource: Resource, task: str, overlapping: set[str]) -> _Forecast | None:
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
            self._files[file.resource] = _Forecast(task, file.leaves, frozenset([task, *writers]))


class TaskForecast:
    """Collects what one task of a dry run depends on, item by item."""

    def __init__(self, pending: PendingChanges, spec: TaskSpec) -> None:
        self._pending = pending
        self._spec = spec
        self._overlapping: set[str] = set()
        self.builds_on: set[str] = set()
        self.changing: set[int] = set()  # the items that need a change after the earlier ones

    @property
    def awaited_results(self) -> set[str]:
        """The tasks that can alter the results which this task reads or reacts to."""
        return self._pending.awaited_by([*self._spec.reads, *self._spec.on_change])

    def foresee(self, result: ItemResult, effects: Effects) -> ItemResult:
        """Note the check of an item, and return it as it will be after the earlier changes."""
        key, overlapping = self._spec.key, self._pending.changes.overlapping(effects)
        file = result.check.forecast if result.check else None
        writers = frozenset[str]()
        known = self._pending.content_of(file.resource, key, overlapping) if file else None
        if file is not None and file.check_on is not None and known is not None:
            with suppress(PreflightError):  # the edit then waits, and fails in the apply
                check = file.check_on(known.content)
                result, file = ItemResult.of_check(result.index, check), check.forecast
                writers, overlapping = known.writers, set[str]()
                self.builds_on |= writers - {key}
        self._overlapping |= overlapping
        if result.needs_change:
            self.changing.add(result.index)
        if file is not None and result.needs_change:
            self._pending.keep_content(key, file, writers)
        return replace(result, provisional=result.provisional and not writers)

    def waits_for(self, effects: Effects, *, was_checked: bool, has_failed: bool) -> set[str]:
        """Return the tasks that would change, and after which this task's result is known."""
        pending, awaited = self._pending, self.awaited_results
        if not (was_checked or has_failed or awaited):
            return set()  # it is skipped, whatever happens before
        overlapping = self._overlapping if was_checked else pending.changes.overlapping(effects)
        awaited |= pending.causes(overlapping) | pending.awaited_by(self.builds_on)
        if effects.touches or has_failed:
            awaited |= pending.running_programs
        if has_failed and not awaited:  # any change may bring what is missing
            return set(pending.would_change)
        return awaited
