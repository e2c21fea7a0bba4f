"""Diagnose a target: connect as a run would, then try each operation in order."""

from __future__ import annotations

import asyncio
import time
from contextlib import AbstractAsyncContextManager, AsyncExitStack, nullcontext
from itertools import pairwise

from preflight.doctor.modules import try_modules
from preflight.doctor.operations import PAUSE_S, Operations
from preflight.doctor.report import Report, Status
from preflight.engine.queries import ask_for_login
from preflight.errors import PreflightError
from preflight.interfaces.target import Target
from preflight.module_support.by_runtime import WINDOWS
from preflight.project.inventory.hosts import Host
from preflight.targets import make_target
from preflight.targets.connect_steps import observe_steps
from preflight.warnings import NamedWarning

_STEP_TIMEOUT_S = 60.0


async def diagnose(
    report: Report, *, modules: bool = False, sudo_password: str = "", limit_s: float | None = None
) -> None:
    """Test the report's host. After a cancel, the report holds the steps so far and the cleanup.

    ``limit_s`` applies to each step after the connection, which has the transport's own limits.
    """
    limit_s = limit_s or max(_STEP_TIMEOUT_S, report.host.timeout)
    sudo_password = sudo_password or report.host.sudo_password
    report.secrets.add(sudo_password)
    async with AsyncExitStack() as stack:
        target = await connect(report, stack)
        if target is None or report.host.transport == "none":
            return
        machine = Operations(target)
        try:
            await report.run("elevation", machine.test_elevation(sudo_password), limit_s)
            await report.run("stdin pause", machine.test_stdin_pause(), limit_s + PAUSE_S)
            has_folder = await report.run("file", machine.test_file(), limit_s)
            await machine.test_output_and_cancel(report, limit_s)
            if modules and has_folder:
                await try_modules(machine, report, limit_s)
            elif modules:
                report.add("modules", "skipped", "need the temporary folder")
        finally:
            if machine.folder:
                await report.clean_up(machine.folder, machine.remove_folder(), limit_s)


class _Timeline:
    """The start time of each step on each server. All but the last step have succeeded."""

    def __init__(self) -> None:
        self._started: dict[tuple[str, str], float] = {}

    def begin(self, step: str, server: str = "") -> None:
        """Start a step, or return to an earlier one."""
        last = next(reversed(self._started), ("", ""))
        if last[0] == "login" and step in ("name", "port") and (step, server) in self._started:
            # A new attempt after a refusal. The wait for a password belongs to no step.
            waited = time.monotonic() - self._started[step, server]
            self._started = {key: start + waited for key, start in self._started.items()}
        self._started.setdefault((step, server), time.monotonic())
        while next(reversed(self._started)) != (step, server):
            self._started.popitem()

    def finish(
        self, report: Report, status: Status, detail: str = "", error: Exception | None = None
    ) -> None:
        """Add the steps to the report, the last one with this outcome."""
        for ((step, server), started), (_, ended) in pairwise(self._started.items()):
            report.add(step, "ok", server, ended - started)
        (step, _), started = self._started.popitem()
        report.add(step, status, detail, time.monotonic() - started, error)


async def connect(report: Report, stack: AsyncExitStack) -> Target | None:
    """Return the target, connected until ``stack`` closes, or ``None`` if a step failed."""
    timeline = _Timeline()
    timeline.begin("shell" if report.host.transport == "local" else "settings")
    target: Target | None = None
    try:
        target = make_target(report.host)
        ask_for_login(target, report.host)
        with observe_steps(timeline.begin):
            async with _probe(report.host):
                await stack.enter_async_context(target)
    except PreflightError as exc:
        timeline.finish(report, "failed", exc.message, exc)
        return None
    except asyncio.CancelledError:
        timeline.finish(report, "cancelled")
        raise
    else:
        info = report.info = target.info
        report.mac = target.account.mac
        report.windows = info.runtime_kind == WINDOWS
        system = " ".join(filter(None, (info.name or info.family, info.version, info.arch)))
        timeline.finish(report, "ok", system)
        return target
    finally:
        notices = target.notices if target else ()
        for notice in notices:
            if isinstance(notice, NamedWarning):
                report.add("notice", "warning", notice.labelled)
            else:
                report.add("notice", "ok", notice)


def _probe(host: Host) -> AbstractAsyncContextManager[None]:
    if host.transport != "winrm":
        return nullcontext()
    from preflight.targets.winrm.probe import probed_login  # requests is slow to import

    return probed_login(host)
