"""Decide when sshd is asked: around a task's apply, before it reloads, and after the last task.

Few runs concern sshd, so the package ``sshd``, which does the asking, is imported only on demand.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import cached_property
from itertools import takewhile
from typing import TYPE_CHECKING

from preflight.control import Stopped
from preflight.errors import PreflightError
from preflight.events import Diagnostic
from preflight.events.warning_gate import warning_event
from preflight.interfaces.module import ItemResult, TaskContext
from preflight.interfaces.resources import REBOOT_SUBJECT, SSHD_SERVICES, path_of
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext

if TYPE_CHECKING:
    from preflight.run.task.sshd.guard import GuardedApply, SshdGuard
    from preflight.run.task.sshd.settings import SshdSettings

_CONTAINING_FOLDERS = ("/", "/etc", "/etc/ssh")
_CANNOT_TELL = "whether sshd uses the playbook's settings is known only after the apply"


class SshdJudge:
    """The guard and the settings of one pass over a target's ``tasks``."""

    def __init__(self, tasks: Sequence[TaskSpec] = ()) -> None:
        self._tasks = tasks
        self.is_used = False

    @cached_property
    def guard(self) -> SshdGuard:
        from preflight.run.task.sshd.guard import SshdGuard

        self.is_used = True
        return SshdGuard()

    @cached_property
    def settings(self) -> SshdSettings:
        from preflight.run.task.sshd.settings import SshdSettings

        self.is_used = True
        return SshdSettings()

    def is_final_handler(self, spec: TaskSpec) -> bool:
        """Return whether all tasks except handlers have ended when ``spec`` runs."""
        if any(task.in_background for task in self._tasks):
            return False
        final = takewhile(lambda task: task.on_change, reversed(self._tasks))
        return any(task.key == spec.key for task in final)

    async def end_guard(self, context: TargetContext) -> None:
        """Settle what still waits for a later task. This also runs after a cancel."""
        if not self.is_used:
            return
        for warning in await self.guard.settle_waiting(reloads=True):
            context.emit(warning_event(warning, context.target.name))

    async def report_settings(self, context: TargetContext, *, has_pending_changes: bool) -> None:
        """Report the lines that sshd ignores after the last task. An error fails the target."""
        if not (self.is_used and self.settings.has_lines):
            return
        name = context.target.name
        with suppress(Stopped, PreflightError):  # nothing is refused if sshd cannot be asked
            async with context.control.scope(name):
                findings = await self.settings.ask()
            if not has_pending_changes:
                for warning in findings.warnings:
                    context.emit(warning_event(warning, name))
            elif findings.warnings or findings.has_missing_line:
                context.emit(Diagnostic(target=name, level="info", summary=_CANNOT_TELL))


class TaskJudge:
    """One task's part. It costs no round trip unless the task concerns sshd."""

    def __init__(self, judge: SshdJudge, spec: TaskSpec) -> None:
        self._judge = judge
        self._spec = spec
        self._paths: set[str] = set()
        self._changes_service = False
        self._starts_service = False
        self._reboots = False
        self._scope: tuple[TaskContext, AsyncExitStack] | None = None  # set during the apply
        self._apply: GuardedApply | None = None

    def record_lines(self, result: ItemResult, ctx: TaskContext) -> None:
        if result.check is not None and result.check.sshd_lines:
            self._judge.settings.record(result.check, ctx)

    def item_queued(self, check: ItemResult) -> None:
        """Note what an item is about to change. Its resources have the links resolved."""
        paths = [*(change.subject for change in check.changes), *map(path_of, check.resources)]
        self._paths |= _paths_of_sshd(paths)
        self._reboots |= REBOOT_SUBJECT in paths
        if not SSHD_SERVICES.isdisjoint(check.resources):
            self._changes_service = True
            self._starts_service |= any(change.attribute == "state" for change in check.changes)

    async def before_apply(self, ctx: TaskContext) -> None:
        """Warn if this task would make sshd load a lockout, or a broken or ignored setting."""
        is_handler = bool(self._spec.on_change)
        if self._reboots and self._judge.is_used:
            for warning in await self._judge.guard.before_load(ctx, is_handler=False):
                ctx.warn(warning)
        if not (self._starts_service or (self._changes_service and is_handler)):
            return
        warnings = await self._judge.guard.before_load(ctx, is_handler=is_handler)
        if not warnings and self._judge.is_final_handler(self._spec):
            warnings = (await self._judge.settings.ask()).warnings
        for warning in warnings:
            ctx.warn(warning)

    @asynccontextmanager
    async def applying(self, ctx: TaskContext) -> AsyncGenerator[None]:
        """Guard the applies of all items. A rejection becomes a warning of the task."""
        async with AsyncExitStack() as stack:
            self._scope = ctx, stack
            try:
                await self._protect(self._paths)
                yield
            finally:
                self._scope = None

    async def before_write(self, path: str) -> None:
        """Guard a path that a plugin names only during its apply."""
        await self._protect(_paths_of_sshd([path]))

    async def _protect(self, paths: set[str]) -> None:
        if not paths or self._scope is None:
            return
        from preflight.run.task.sshd.guard import GuardedApply

        self._apply = self._apply or GuardedApply(self._judge.guard, *self._scope)
        await self._apply.protect(paths)


def _paths_of_sshd(paths: Iterable[str]) -> set[str]:
    """Return the paths that may be sshd's. A folder above its usual file stands for that file."""
    files = ("/etc/ssh/sshd_config" if path in _CONTAINING_FOLDERS else path for path in paths)
    return {path for path in files if "sshd_config" in path}
