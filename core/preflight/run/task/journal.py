"""What a later run must know about a task: that it began a change, and what it left half done.

The journal passes this to the state before the change, and to the task's events.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Callable, Iterable, Sequence, Set
from contextlib import suppress
from itertools import chain
from pathlib import Path

from msgspec.structs import replace

from preflight.errors import NotStartedError, PreflightError, Reason
from preflight.events.warning_gate import WarningError
from preflight.interfaces.effects import GuardPath
from preflight.interfaces.module import ItemResult, TaskContext
from preflight.run.context import TargetContext
from preflight.run.inputs.state_digests import content_digests, item_digests, registered_items
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.refusal import ReviewError
from preflight.run.state.model import PartialApply
from preflight.run.state.recorder import INTERRUPTED
from preflight.run.state.triggers import keeps_due_items
from preflight.run.task.task_report import TaskReport
from preflight.warnings import NamedWarning, Warn

_ABSOLUTE = re.compile(r"[/\\~]|[A-Za-z]:")


class TaskJournal:
    """``earlier`` is set if an earlier run left the task half applied."""

    def __init__(
        self,
        context: TargetContext,
        inputs: TaskInputs,
        report: TaskReport,
        earlier: PartialApply | None,
    ) -> None:
        self._context = context
        self._inputs = inputs
        self._report = report
        self._earlier = earlier
        self._half_made = frozenset(earlier.incomplete_paths or () if earlier else ())
        self._needed_changes: dict[int, int] = {}  # a hash of each queued item's changes
        self._failed_items: list[int] = []
        self.untouched: set[int] = set()
        """The items whose turn has come, but that are known to have changed nothing so far."""
        self._written_config: set[str] = set()

    def is_half_applied(self, index: int) -> bool:
        """Return whether an earlier run may have left an item incomplete."""
        if self._earlier is None:
            return False
        if self._earlier.incomplete_paths is None:
            return index not in self._earlier.finished_items
        return self._path_digest(index) in self._half_made

    async def record_basis(self, *, with_sources: bool) -> None:
        """Give the task's result its basis. A task that does not run reads no sources."""
        if (bases := self._context.bases) is not None:
            files = self._inputs.source_names() if with_sources else {}
            self._report.basis = await bases.of(self._inputs, self._context.host, files)

    async def record_sources(self) -> None:
        """Give the result of an apply the digests of its sources."""
        digests = self._context.digests
        if digests is not None and not self._context.dry_run:
            self._report.param_digests = await content_digests(self._inputs, digests)

    async def compare_sources(self) -> None:
        """Mark the result if a source has changed since it was hashed for the basis."""
        inputs, report, bases = self._inputs, self._report, self._context.bases
        if bases is None or report.basis is None:
            return
        if report.coverage is not None:
            report.files_read = await bases.of_files(inputs, report.coverage.paths())
            report.sources_changed = await report.coverage.is_outdated()
        if not (files := report.basis.files):
            return
        if written := await inputs.written_config():
            files = dict(files)
            for key in files.keys() & inputs.config_sources():
                files[key] = [name for name in files[key] if name not in written]
            report.basis = await bases.of(inputs, self._context.host, files)
        report.sources_changed |= await inputs.source_watch.any_changed(chain(*files.values()))

    async def warn_of_written_config(self, ctx: TaskContext) -> None:
        """Warn once of each file in a plugin's config that was saved during the run.

        The plugin itself may have saved it, so this fails a task only if the project asks for that.
        A reviewed apply compares the content instead.
        """
        level = ctx.run.warning_gate.policy.levels.get(Warn.PLUGIN_CONFIG_CHANGED)
        for name in sorted(await self._inputs.written_config() - self._written_config):
            self._written_config.add(name)
            ctx.warn(
                NamedWarning(
                    Warn.PLUGIN_CONFIG_CHANGED,
                    f"{name}, in the config of plugin {self._inputs.spec.module}, was saved during "
                    "the run: start again, or use ignore_warnings if the plugin writes there",
                    is_advisory=level != "error" or self._context.review is not None,
                )
            )

    async def note_late_edit(self) -> None:
        """Tell the target if a change has brought it an edit that was saved during the run."""
        inputs, report, tracker = self._inputs, self._report, self._context.change_tracker
        if report.basis is None or (clean_at := tracker.clean_at) is None:
            return
        began_with_edits = inputs.source_watch.any_saved_after(clean_at)
        if not (began_with_edits or report.sources_changed):
            return
        sources = [inputs.resolve(name) for names in report.basis.files.values() for name in names]

        def is_sent(path: Path) -> bool:
            if not (began_with_edits or inputs.source_watch.was_saved_before_last_read(path)):
                return False
            real, *real_sources = (Path(os.path.realpath(each)) for each in (path, *sources))
            return any(inputs.reads(real, source) for source in real_sources)

        await tracker.note_edit(self._context.target, is_sent)

    async def begin_check(self) -> None:
        """Tell the state which unfinished work the results of the items may settle or add."""
        context, inputs, spec = self._context, self._inputs, self._inputs.spec
        if context.state is None or context.digests is None or context.dry_run:
            return
        items = item_digests(inputs, context.digests) if keeps_due_items(spec) else {}
        paths: dict[int, str] = {}
        if self._half_made:
            with suppress(PreflightError):  # reported when the task runs
                paths = self._guard_paths(index for index, _ in inputs.items.runnable())
        if items or paths:
            await context.state.before_check(context.target.name, spec.key, items, paths)

    def item_queued(self, check: ItemResult) -> None:
        if not check.cannot_predict:
            self._needed_changes[check.index] = hash(tuple(check.changes))

    async def begin_apply(self, to_apply: Sequence[int]) -> None:
        """Save the triggers and guard paths, and emit the basis and claims. Raises if not saved."""
        context, report = self._context, self._report
        try:
            await self._hold_lock()  # also for an upload, since the pending-work file notes that
        except PreflightError:
            report.never_started.update(i for i in to_apply if not self.is_half_applied(i))
            raise
        if context.state is not None:
            problem = await context.state.before_change(
                context.target.name,
                self._inputs.spec.key,
                registered_items(self._inputs, context.digests, set(to_apply)),
                self._guard_paths(to_apply),
            )
            if problem:
                report.never_started.update(i for i in to_apply if not self.is_half_applied(i))
                message = f"not applied, because the state could not record it: {problem}"
                raise PreflightError(Reason.STATE_NOT_SAVED, message)
        if not self._inputs.module.stages:  # an unfinished upload changes nothing
            await context.change_tracker.before_change(context.target, self._inputs.spec.key)
        await context.note.before_change(self._inputs.spec.key)
        claims = None
        if context.bases is not None and report.basis is not None:
            claims = context.bases.claims(self._inputs, report.basis)
        report.started("apply", claims)

    async def wait_for_record(self) -> None:
        """Wait until the run's record says that the apply has begun, in case the run is killed."""
        if (state := self._context.state) is not None:
            await state.wait_for_record(self._context.target.name)

    async def note_on_target(self) -> None:
        """Tell the target that this run changes it. A lost connection may have ended the lock."""
        context = self._context
        await self._hold_lock()
        confirm = context.lock.confirm if context.lock else None
        await context.change_tracker.before_change(context.target, self._inputs.spec.key, confirm)

    async def _hold_lock(self) -> None:
        """A command takes the lock even if ``changed_when`` may later find no change."""
        spec, lock = self._inputs.spec, self._context.lock
        if lock and not (spec.read_only or spec.changed_when is False):
            await lock.before_change()

    def item_applied(self, result: ItemResult) -> None:
        failure = result.failure
        is_untouched = self._came_before_change(failure) if failure else not result.changed
        if is_untouched:
            self.untouched.add(result.index)
        if failure is None or isinstance(failure, ReviewError):
            return
        if failure.has_changed is not None:
            if failure.has_changed:
                self._report.record_change()
        elif isinstance(failure, NotStartedError):
            if not self.is_half_applied(result.index):
                self._report.never_started.add(result.index)
        elif failure.reason not in INTERRUPTED:  # after those, the state assumes a change anyway
            self._failed_items.append(result.index)

    def _came_before_change(self, failure: PreflightError) -> bool:
        """Return whether the failure of an item's apply shows that the item has changed nothing."""
        spec = self._inputs.spec
        if isinstance(failure, NotStartedError) or failure.has_changed is False:
            return True
        if isinstance(failure, WarningError) and failure.name == Warn.OWNER_NOT_KEPT:
            return False  # it stops one write, which may follow others
        # A plugin's earlier operations, or an earlier attempt, may have preceded a refusal.
        is_first_step = not (spec.retries or self._context.modules.is_plugin(spec.module))
        return is_first_step and isinstance(failure, ReviewError | WarningError)

    def end_apply(self, started: Set[int]) -> None:
        """Mark the result if none of the ``started`` items can have changed the target."""
        never_changes = self._inputs.spec.changed_when is False
        self._report.changed_nothing = never_changes or started <= self.untouched

    def interrupted(self, waiting: Iterable[int]) -> None:
        """Note the items whose turn never came, unless another may have made their guard path."""
        inputs = self._inputs
        if inputs.items.is_loop and inputs.effects(inputs.spec.params).guard_path is None:
            self._report.never_started.update(i for i in waiting if not self.is_half_applied(i))

    async def inspect_failures(self, context_for: Callable[[int], TaskContext]) -> None:
        """Check the failed items again, if a later run must know whether they changed anything."""
        spec, state = self._inputs.spec, self._context.state
        if state is None or spec.key not in state.tracked_tasks or spec.changed_when is not None:
            return
        for index in self._failed_items:
            if not await self._is_unchanged(index, context_for(index)):
                self._report.record_change()
                return

    async def _is_unchanged(self, index: int, ctx: TaskContext) -> bool:
        """Return whether an item still needs exactly the changes that it needed at first."""
        if index not in self._needed_changes:  # its check could not predict them
            return False
        module = self._context.modules.get(self._inputs.spec.module)
        quiet = replace(
            ctx,
            output=_discard,
            on_result=_discard,
            after_failure=False,
            apply_follows=False,
            trusts_guard_path=True,
        )
        with suppress(PreflightError):
            check = await module.check(self._inputs.items.args(index), quiet)
            is_same = hash(tuple(check.changes)) == self._needed_changes[index]
            return check.needs_change and is_same and not check.cannot_predict
        return False

    def _guard_paths(self, indexes: Iterable[int]) -> dict[int, str]:
        """Return the digests of the guard paths of some items, if the task has such paths."""
        inputs = self._inputs
        if not inputs.is_plugin and inputs.effects(inputs.spec.params).guard_path is None:
            return {}
        return {index: self._path_digest(index) for index in indexes}

    def _path_digest(self, index: int) -> str:
        """Identify an item by its rendered guard path, which survives edits of the task.

        Without one, a plugin's item is identified by its value in the loop, if there is a loop.
        """
        try:
            guard = self._inputs.effects(self._inputs.items.args(index)).guard_path
        except PreflightError:  # reported when the item runs
            return ""
        if (digests := self._context.digests) is None:
            return ""
        if guard is None:
            items = self._inputs.items
            item = items.loop.values[index] if items.is_loop else None
            return digests.of_value(item) if self._inputs.is_plugin else ""
        if (of_earlier_release := digests.of_value(list(guard))) in self._half_made:
            return of_earlier_release
        return digests.of_value(list(_joined(guard)))


def _joined(guard: GuardPath) -> GuardPath:
    """Join the guard's folder to its path, so that the folder counts only if it matters."""
    path, folder = guard.path, guard.start_folder or guard.destination or ""
    if not isinstance(path, str) or not isinstance(folder, str):
        return guard
    return GuardPath(path if _ABSOLUTE.match(path) else posixpath.join(folder, path), None, None)


def _discard(*_: object) -> None:
    pass
