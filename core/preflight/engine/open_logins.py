"""Read the last-change files of machines again and again, over logins that stay open.

A waiting run asks all its finished machines whenever a late one comes on. With a login for each
question, the logins would grow with the square of the fleet. These logins take no lock.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress

from msgspec.structs import replace

from preflight.errors import PreflightError, TargetError
from preflight.events import Diagnostic
from preflight.interfaces.logins import without_logins
from preflight.interfaces.target import NO_SHELL, Target
from preflight.notes.changes import (
    ChangeNote,
    decode_change_note,
    file_prefix,
    last_change,
    newer_commit,
)
from preflight.notes.storage import are_as_at_login
from preflight.plan.planner import TargetPlan
from preflight.records.last_seen import LastSeenRecorder
from preflight.run.context import RunContext
from preflight.system.open_files import connections_that_fit

_LOGIN_TIMEOUT_S = 60.0


class OpenLogins:
    """``plans`` are the run's own. Any other host gets a login without prompts."""

    def __init__(
        self,
        plans: Sequence[TargetPlan],
        context: RunContext,
        concurrency: int,
        last_seen: LastSeenRecorder,
    ) -> None:
        self._plans = {plan.host.name: plan for plan in plans}
        self._context = context
        self._last_seen = last_seen
        self._slots = asyncio.Semaphore(connections_that_fit(concurrency))
        self._open: dict[str, tuple[Target, AsyncExitStack]] = {}

    async def change_notes(self, name: str) -> list[ChangeNote] | None:
        """Return a machine's last-change files, or ``None`` if it does not answer."""
        with suppress(PreflightError, TimeoutError):
            async with self._slots:
                if target := await self._up_to_date(name) or await self._log_in(name):
                    return [*filter(None, map(decode_change_note, target.account.change_notes))]
        return None

    async def close(self) -> None:
        await asyncio.gather(*map(self._close, [*self._open]))

    async def _up_to_date(self, name: str) -> Target | None:
        """Return the open login, unless it is lost or what it has found is outdated."""
        if name not in self._open:
            return None
        target, _ = self._open[name]
        with without_logins():
            has_files = target.info.runtime_kind != NO_SHELL
            if has_files and await are_as_at_login(target, file_prefix(name)):
                return target
        await self._close(name)
        return None

    async def _log_in(self, name: str) -> Target | None:
        async with AsyncExitStack() as stack:
            login = self._own_host(name) if name in self._plans else self._other_host(name)
            target = await stack.enter_async_context(login)
            if target is not None and target.account.has_colleagues:
                await self._read_shared(target)
            if target is not None and name in self._plans:
                self._record(target)
            # Most of the open files are left to the machines that come on.
            count = len(self._open) + 1
            if target is not None and connections_that_fit(count, files_each=4) == count:
                self._open[name] = target, stack.pop_all()
            return target

    def _record(self, target: Target) -> None:
        """Let ``status`` know of an apply that has come to a finished machine after this run."""
        if target.account.has_colleagues and not target.account.sharing:
            return  # the files in the login's home may be outdated
        self._last_seen.record_last_change(target.name, last_change(target.account))
        if (settings := self._context.change_settings) and settings.note.commit:
            newer = newer_commit(target.account, settings.note.project, settings.checkout)
            self._last_seen.record_newer_commit(target.name, newer)

    async def _read_shared(self, target: Target) -> None:
        from preflight.notes.shared import read_shared
        from preflight.run.target.sharing import share_notes

        if plan := self._plans.get(target.name):
            await share_notes(target, plan, replace(self._context, dry_run=True))  # it only reads
        elif any(task.become is not None for each in self._plans.values() for task in each.tasks):
            with suppress(TargetError):
                await read_shared(target)

    async def _close(self, name: str) -> None:
        _, stack = self._open.pop(name)
        with suppress(PreflightError):
            await stack.aclose()

    @asynccontextmanager
    async def _own_host(self, name: str) -> AsyncGenerator[Target | None]:
        target = self._context.make_target(self._plans[name].host)
        try:
            async with asyncio.timeout(_LOGIN_TIMEOUT_S):
                await target.__aenter__()
            yield target
        finally:
            await target.__aexit__(None, None, None)

    @asynccontextmanager
    async def _other_host(self, name: str) -> AsyncGenerator[Target | None]:
        async with self._context.other_hosts.log_in(name, notices=[]) as target:
            if target:
                for notice in target.notices:  # now, since the login stays open
                    if isinstance(notice, str):
                        self._context.emit(Diagnostic(level="info", summary=notice))
            yield target
