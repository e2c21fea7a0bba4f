"""Ask the targets' ``preflight-app`` which apps they have, and where their logs are."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from datetime import UTC, datetime

import msgspec

from preflight.engine.queries import connect, mask_credentials
from preflight.errors import PreflightError, TargetError
from preflight.interfaces.target import Become, ExecResult, Target
from preflight.notes.changes import newer_commit
from preflight.project.checkout import read_checkout
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.records.apps import App, AppList, save_apps
from preflight.records.last_seen import LastSeenRecorder
from preflight.system.cancellation import unwrap_exception_group

WITHIN_S = 60
_SAVE_EVERY_S = 1
_CONCURRENCY = 16
_FULL_PATH = "/usr/local/bin/preflight-app"  # on some systems, sudo leaves it out of the PATH
_NOT_FOUND = 127
_WINDOWS_STATUS = """\
if (-not (Get-Command preflight-app -ErrorAction Ignore)) { '[]'; exit 0 }
preflight-app status --json
exit $LASTEXITCODE
"""


async def ask_for_apps(
    project: Project, hosts: Sequence[Host], visit: Callable[[Host, Target, App], Awaitable[None]]
) -> None:
    """Store each host's apps, or why they are not known, and any commit that this checkout lacks.

    While a host is connected, ``visit`` is called with its main app.
    """
    last_seen, slots = LastSeenRecorder(project.folder), asyncio.Semaphore(_CONCURRENCY)
    checkout = await asyncio.to_thread(read_checkout, project.folder, "")

    async def ask(host: Host) -> tuple[str, AppList]:
        try:
            async with (
                slots,
                asyncio.timeout(WITHIN_S) as limit,
                connect(host, last_seen, limit) as target,
            ):
                newer = newer_commit(target.account, project.project, checkout)
                last_seen.record_newer_commit(host.name, newer)
                answer = await list_apps(target)
                if answer.main_app is not None:
                    await visit(host, target, answer.main_app)
                return host.name, answer
        except (PreflightError, TimeoutError) as exc:
            return host.name, failed_listing(exc, host)

    try:
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                pending = {group.create_task(ask(host)) for host in hosts}
                while pending:  # a host that hangs must not hold back the others' answers
                    done, pending = await asyncio.wait(pending, timeout=_SAVE_EVERY_S)
                    if done:
                        save_apps(project.folder, dict(task.result() for task in done))
    finally:
        last_seen.save()


def failed_listing(cause: PreflightError | TimeoutError, host: Host) -> AppList:
    if isinstance(cause, PreflightError):
        return AppList(asked_at=_now(), error=mask_credentials(cause.message, host))
    return AppList(asked_at=_now(), error=f"no answer within {WITHIN_S} s")


async def list_apps(target: Target) -> AppList:
    """Return a target's apps. One without the launcher has none, and is not asked for root."""
    answer = AppList(asked_at=_now())
    if target.info.runtime_kind == "windows-powershell":
        answer.apps = _parse(await target.exec(_WINDOWS_STATUS))
        for app in answer.apps:
            app.log = app.log or rf"C:\Program Files\Preflight Apps\{app.name}\log\{app.name}.log"
        return answer
    if (await target.exec(f"command -v preflight-app || test -e {_FULL_PATH}")).exit_code:
        return answer
    result = await target.exec("preflight-app status --json", become=Become())
    if result.exit_code == _NOT_FOUND:
        answer.program = _FULL_PATH
        result = await target.exec(f"{_FULL_PATH} status --json", become=Become())
    answer.apps = _parse(result)
    for app in answer.apps:
        app.log = app.log or await _linux_log(target, app.name)
    return answer


async def _linux_log(target: Target, name: str) -> str:
    """Return the path of an app's log. An app without an account runs for whoever signs in."""
    script = f'. /etc/preflight/apps/{name}/settings && printf %s "$account"'
    account = (await target.exec(script, become=Become())).text
    home = f"~{account}" if account else "/home/*"
    return f"{home}/.local/state/preflight/{name}.log"


def _parse(result: ExecResult) -> list[App]:
    if result.error_text.startswith("usage:"):
        raise TargetError("its preflight-app is too old to list apps: apply the app's playbook")
    if result.exit_code:
        cause = result.error_text.strip() or f"exit code {result.exit_code}"
        raise TargetError(f"'preflight-app status' failed: {cause}")
    try:
        return msgspec.json.decode(result.text, type=list[App], strict=False)
    except msgspec.DecodeError as exc:
        raise TargetError(f"'preflight-app status' sent an invalid list: {exc}") from exc


def _now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
