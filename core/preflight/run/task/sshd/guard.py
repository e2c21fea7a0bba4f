"""Keep a task from leaving a configuration with which sshd would not start again.

Before a task first changes ``sshd_config`` or a drop-in, the guard asks ``sshd -t`` and copies the
files on the target. It asks again when the task's apply has ended, even by a failure or a cancel,
and restores the copies if the answer is worse. A lock keeps other tasks from changing these files
in between, because a restore would undo their work too.

A missing host key is the one problem that a later task can solve without editing these files. In
that case the copies *wait*, until a handler for sshd is about to run, or the last task has ended.

Commands declare no paths, and after a lost connection nobody can restore the copies. The guard
therefore also refuses a handler for sshd as long as sshd rejects its configuration.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from contextlib import AsyncExitStack
from typing import NamedTuple

from preflight.errors import ModuleError, PreflightError
from preflight.interfaces.module import TaskContext
from preflight.run.task.locks import lock_resources
from preflight.run.task.sshd import scripts
from preflight.system.cancellation import run_shielded
from preflight.warnings import NamedWarning, Warn

_NAME = Warn.SSHD_CONFIG_REJECTED
_SETTLE_S = 30.0  # the longest that a cancel has to wait for a silent target
_QUOTED_LINES = 3


class Copies(NamedTuple):
    """The ``folder`` with the files of ``main`` as they were before the task of ``ctx``."""

    main: str
    folder: str
    verdict: str
    ctx: TaskContext


class SshdGuard:
    """Guards the tasks of one pass over a target."""

    def __init__(self) -> None:
        self.waiting: list[Copies] = []  # for a host key

    async def before_handler(self, ctx: TaskContext) -> list[NamedWarning]:
        """Return the reasons why sshd would not survive a restart."""
        if not _is_guarded(ctx):
            return []
        if warnings := await self.settle_waiting():
            return warnings
        result = await ctx.exec(scripts.complaint_script(scripts.USUAL_MAIN_FILE), short=True)
        if not result.stdout:
            return []
        problem = f"sshd would not start again, and says {_quoted(result.stdout)}"
        return [_NAME.saying(f"{problem}: correct that in a task above this handler")]

    async def settle_waiting(self) -> list[NamedWarning]:
        """Restore the configurations whose host key is still missing, and return why."""
        warnings: list[NamedWarning] = []
        while self.waiting:
            copies = self.waiting.pop()
            try:
                result, complaint = await _settle(copies, may_wait=False)
            except ModuleError as exc:
                warnings.append(_NAME.saying(exc.message))
                continue
            if result != "fine":
                warnings.append(_rejection(copies, result, complaint, "create the host key first"))
        return warnings


class GuardedApply:
    """The apply phase of one task. ``stack`` unwinds when that phase ends."""

    def __init__(self, guard: SshdGuard, ctx: TaskContext, stack: AsyncExitStack) -> None:
        self._ctx = ctx
        self._stack = stack
        self._guard = guard
        self._protected: set[str] = set()
        self._turn = asyncio.Lock()  # a plugin may send several writes at once

    async def protect(self, paths: Iterable[str]) -> None:
        """Copy the configurations to which ``paths`` belong, unless that is done."""
        ctx, main_files = self._ctx, set(map(scripts.main_file_of, paths)) - {""}
        if not (main_files and _is_guarded(ctx)):
            return
        async with self._turn:
            if not self._protected:
                lock = lock_resources(ctx.run.machine, [("sshd",)], ctx.report_progress)
                await self._stack.enter_async_context(lock)
            for main in sorted(main_files - self._protected):
                await self._save(main)
                self._protected.add(main)

    async def _save(self, main: str) -> None:
        result = await self._ctx.exec(scripts.save_script(main), short=True)
        if result.exit_code:
            raise ModuleError(f"cannot copy {main} before the change: {result.error_text.strip()}")
        verdict, _, folder = result.stdout.decode(errors="backslashreplace").partition("\n")
        if folder:
            copies = Copies(main, folder, verdict, self._ctx)
            self._stack.push_async_callback(self._check_despite_cancel, copies)

    async def _check_despite_cancel(self, copies: Copies) -> None:
        await run_shielded(self._check(copies), within_s=2 * _SETTLE_S)

    async def _check(self, copies: Copies) -> None:
        """Ask sshd again. This only warns, so that it hides no failure and no cancel."""
        ctx = self._ctx
        try:
            result, complaint = await _settle(copies, may_wait=True)
        except ModuleError as exc:
            ctx.warn(_NAME.saying(exc.message))
            return
        if result == "waits":
            self._guard.waiting.append(copies)
        elif result != "fine":
            fix = "correct that, and put lines that need each other into one task"
            ctx.warn(_rejection(copies, result, complaint, fix))
            if result != "left":
                ctx.scope.result = None  # a change that had finished despite a cancel is undone


def _is_guarded(ctx: TaskContext) -> bool:
    is_ignored = _NAME in ctx.ignored_warnings or ctx.run.warning_gate.policy.is_ignored(_NAME)
    return ctx.target.info.runtime_kind == "posix-shell" and not is_ignored


async def _settle(copies: Copies, *, may_wait: bool) -> tuple[str, bytes]:
    """Return the result of ``settle_script`` and sshd's complaint, or raise ``ModuleError``."""
    main, folder, verdict, ctx = copies
    may_restore = ctx.run.warning_gate.policy.is_error(_NAME)
    script = scripts.settle_script(
        main, folder, verdict, may_wait=may_wait, may_restore=may_restore
    )
    unchecked = f"sshd could not check the changed {main}, whose old files are in {folder}"
    try:
        async with asyncio.timeout(_SETTLE_S):
            # Unlike ctx.exec, this also works in a task that has been killed.
            done = await ctx.target.exec(script, become=ctx.become, short=True)
    except TimeoutError as exc:
        raise ModuleError(f"{unchecked}: the target did not answer") from exc
    except PreflightError as exc:
        raise ModuleError(f"{unchecked}: {exc.message}", exc.reason) from exc
    result, _, complaint = done.stdout.partition(b"\n")
    if done.exit_code or not result:
        raise ModuleError(f"{unchecked}: {done.error_text.strip()}")
    return result.decode(), complaint


def _rejection(copies: Copies, result: str, complaint: bytes, fix: str) -> NamedWarning:
    problem = f"sshd would not start with the changed {copies.main}, and says {_quoted(complaint)}"
    if result == "restored":
        return _NAME.saying(f"{problem}; the old files are restored: {fix}")
    if result == "not_restored":
        return _NAME.saying(
            f"{problem}; restoring the old files from {copies.folder} did not help: "
            "repair that before sshd or the machine restarts"
        )
    return _NAME.saying(f"{problem}: {fix}")


def _quoted(output: bytes) -> str:
    lines = output.decode(errors="backslashreplace").strip().splitlines()
    return '"' + "; ".join(lines[-_QUOTED_LINES:]) + '"'
