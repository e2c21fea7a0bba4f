"""Keep a task from leaving a configuration with which sshd would not start, or refuse the login.

Before a task first changes ``sshd_config`` or a drop-in, the guard asks ``sshd -t`` and copies the
files on the target. It asks again when the task's apply has ended, even by a failure or a cancel,
and restores the copies if the answer is worse. A lock keeps other tasks from changing these files
in between, because a restore would undo their work too.

Later tasks can still create a missing host key, or let the login in again, as by adding it to a
group. In these cases the copies *wait*, until sshd is about to load its configuration, or the last
task has ended.

Commands declare no paths, and after a lost connection nobody can restore the copies. The guard
therefore also refuses to let sshd load a bad configuration of which it has no copies.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import AsyncExitStack
from typing import NamedTuple

from preflight.errors import ModuleError, PreflightError
from preflight.interfaces.module import TaskContext
from preflight.run.task.locks import lock_resources
from preflight.run.task.sshd import scripts
from preflight.scripting import ssh_login
from preflight.system.cancellation import run_shielded
from preflight.warnings import NamedWarning, Warn

_NAME = Warn.SSHD_CONFIG_REJECTED
_LOCKED_OUT, _NO_HOST_KEY = "locked_out", "no_host_key"
_WARNINGS = {"rejected": _NAME, _NO_HOST_KEY: _NAME, _LOCKED_OUT: Warn.LOGIN_KEY_REMOVED}
_SETTLE_S = 30.0  # the longest that a cancel has to wait for a silent target
_QUOTED_LINES = 3


class Copies(NamedTuple):
    """The ``folder`` with the files of ``main`` as they were before the task of ``ctx``."""

    main: str
    folder: str
    verdict: str
    judge: str  # see scripts.judge_script
    ctx: TaskContext


class SshdGuard:
    """Guards the tasks of one pass over a target."""

    def __init__(self) -> None:
        self.waiting: list[Copies] = []

    async def before_load(self, ctx: TaskContext, *, is_handler: bool) -> list[NamedWarning]:
        """Return why sshd must not load its configuration. A plain task answers only for logins."""
        if ctx.target.info.runtime_kind != "posix-shell":
            return []
        if warnings := await self.settle_waiting(() if is_handler else [_NO_HOST_KEY]):
            return warnings
        judge = await _judge(scripts.USUAL_MAIN_FILE, ctx)
        result = await ctx.exec(scripts.complaint_script(judge), short=True)
        verdict, _, complaint = result.stdout.decode(errors="backslashreplace").partition("\n")
        if verdict == _LOCKED_OUT:
            return [_lockout(complaint, "")]
        if verdict != "rejected" or not is_handler:
            return []
        problem = f"sshd would not start again, and says {_quoted(complaint)}"
        return [_NAME.saying(f"{problem}: correct that in a task above this handler")]

    async def settle_waiting(
        self, may_wait: Sequence[str] = (), *, reloads: bool = False
    ) -> list[NamedWarning]:
        """Restore the configurations that no later task has cured, and return why."""
        warnings: list[NamedWarning] = []
        for copies in self.waiting[::-1]:
            self.waiting.remove(copies)
            try:
                _, warning = await self.settle(copies, may_wait, reloads=reloads)
            except ModuleError as exc:
                warning = _NAME.saying(exc.message)
            if warning:
                warnings.append(warning)
        self.waiting.reverse()  # the oldest comes first again
        return warnings

    async def settle(
        self, copies: Copies, may_wait: Sequence[str], *, reloads: bool = False
    ) -> tuple[str, NamedWarning | None]:
        """Return the result of ``settle_script`` and its warning, or raise ``ModuleError``."""
        result, verdict, complaint = await _run_settle_script(copies, may_wait, reloads)
        if result == "waits":
            self.waiting.append(copies)
        if result in ("fine", "waits"):
            return result, None
        return result, _rejection(copies, result, verdict, complaint)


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
        if not (main_files and _guarded_verdicts(ctx)):
            return
        async with self._turn:
            if not self._protected:
                lock = lock_resources(ctx.run.machine, [("sshd",)], ctx.report_progress)
                await self._stack.enter_async_context(lock)
            for main in sorted(main_files - self._protected):
                await self._save(main)
                self._protected.add(main)

    async def _save(self, main: str) -> None:
        judge = await _judge(main, self._ctx)
        result = await self._ctx.exec(scripts.save_script(judge), short=True)
        if result.exit_code:
            raise ModuleError(f"cannot copy {main} before the change: {result.error_text.strip()}")
        verdict, _, folder = result.stdout.decode(errors="backslashreplace").partition("\n")
        if folder:
            copies = Copies(main, folder, verdict, judge, self._ctx)
            self._stack.push_async_callback(self._check_despite_cancel, copies)

    async def _check_despite_cancel(self, copies: Copies) -> None:
        await run_shielded(self._check(copies), within_s=2 * _SETTLE_S)

    async def _check(self, copies: Copies) -> None:
        """Ask sshd again. This only warns, so that it hides no failure and no cancel."""
        ctx = self._ctx
        try:
            result, warning = await self._guard.settle(copies, [_NO_HOST_KEY, _LOCKED_OUT])
        except ModuleError as exc:
            ctx.warn(_NAME.saying(exc.message))
            return
        if warning:
            ctx.warn(warning)
            if result != "left":
                ctx.scope.result = None  # a change that had finished despite a cancel is undone


def _guarded_verdicts(ctx: TaskContext) -> list[str]:
    """Return the bad verdicts whose warning the task does not ignore."""
    if ctx.target.info.runtime_kind != "posix-shell":
        return []
    policy = ctx.run.warning_gate.policy
    return [
        verdict
        for verdict, name in _WARNINGS.items()
        if name not in ctx.ignored_warnings and not policy.is_ignored(name)
        if ctx.is_remote or verdict != _LOCKED_OUT
    ]


async def _judge(main: str, ctx: TaskContext) -> str:
    tests_login = _LOCKED_OUT in _guarded_verdicts(ctx)
    return scripts.judge_script(main, await ssh_login.prologue(ctx) if tests_login else "")


async def _run_settle_script(
    copies: Copies, may_wait: Sequence[str], reloads: bool
) -> tuple[str, str, str]:
    """Return the script's result, the verdict and the complaint, or raise ``ModuleError``."""
    main, folder, before, judge, ctx = copies
    guarded, policy = _guarded_verdicts(ctx), ctx.run.warning_gate.policy
    script = scripts.settle_script(
        judge,
        folder,
        before,
        reloads=reloads,
        tolerated=[verdict for verdict in _WARNINGS if verdict not in guarded],
        may_wait=may_wait,
        may_restore=[verdict for verdict in guarded if policy.is_error(_WARNINGS[verdict])],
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
    heading, _, complaint = done.stdout.decode(errors="backslashreplace").partition("\n")
    if done.exit_code or not heading:
        raise ModuleError(f"{unchecked}: {done.error_text.strip()}")
    result, _, verdict = heading.partition(" ")
    return result, verdict, complaint


def _rejection(copies: Copies, result: str, verdict: str, complaint: str) -> NamedWarning:
    outcome = "; the old files are restored" if result == "restored" else ""
    fix = "correct that, and put lines that need each other into one task"
    if verdict == _NO_HOST_KEY:
        fix = "create the host key first"
    if result == "not_restored":
        outcome = f"; restoring the old files from {copies.folder} did not help"
        fix = "repair that before sshd or the machine restarts"
    if verdict == _LOCKED_OUT:
        return _lockout(complaint, outcome)
    problem = f"sshd would not start with the changed {copies.main}, and says {_quoted(complaint)}"
    return _NAME.saying(f"{problem}{outcome}: {fix}")


def _lockout(complaint: str, outcome: str) -> NamedWarning:
    obstacle, _, login = complaint.partition(" ")
    problem = f"preflight is logged in as {login}, and with the new {scripts.USUAL_MAIN_FILE}"
    fix = "let it in before sshd reloads, or let preflight log in with another account"
    return Warn.LOGIN_KEY_REMOVED.saying(
        f"{problem} or its drop-ins, {ssh_login.OBSTACLES[obstacle]}{outcome}: {fix}"
    )


def _quoted(output: str) -> str:
    return '"' + "; ".join(output.strip().splitlines()[-_QUOTED_LINES:]) + '"'
