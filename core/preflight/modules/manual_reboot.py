"""The ``reboot`` module of a bundle, whose engine runs on the machine that must restart.

The task records the current boot and fails, which stops the run. After the operator has restarted
the machine, the next run sees a new boot and continues.
"""

from __future__ import annotations

from pathlib import Path

import msgspec

from preflight.errors import ModuleError, Reason
from preflight.interfaces.module import ApplyResult, Args, CheckResult, TaskContext
from preflight.modules.reboot import RebootModule, RebootParams
from preflight.modules.support.by_runtime import ByRuntime
from preflight.modules.support.params import bind
from preflight.system.atomic import atomic_write
from preflight.system.boot import boot_id

_DONE = "done"


class ManualReboot:
    """Asks the operator to restart the machine.

    The ``journal`` file maps each task key to the boot in which the task asked, or to ``done``.
    """

    def __init__(self, journal: Path) -> None:
        self._journal = journal

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Report whether a restart is needed, or was requested and is not yet confirmed."""
        params = bind(args, RebootParams)
        requested_in = self._read().get(ctx.task)
        if requested_in == _DONE:
            return CheckResult(needs_change=False, message="already restarted", needs_restart=False)
        if requested_in or params.condition == "always":
            return CheckResult(
                needs_change=True, message="would wait for a manual restart", needs_restart=True
            )
        return await ByRuntime(RebootModule(allow_local=True), "reboot").check(args, ctx)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Succeed if the machine restarted since the request. Otherwise, raise to request it."""
        journal = self._read()
        try:
            restarted = ctx.task in journal and journal[ctx.task] != boot_id()
            journal[ctx.task] = _DONE if restarted else boot_id(create=True)
            atomic_write(self._journal, msgspec.json.encode(journal), durable=True)
        except OSError as exc:
            raise ModuleError(f"cannot record the pending restart: {exc}") from exc
        if not restarted:
            message = "restart this machine, then apply the bundle again"
            raise ModuleError(message, Reason.REBOOT_REQUIRED)
        return ApplyResult(message="the machine was restarted", needs_restart=False)

    def _read(self) -> dict[str, str]:
        try:
            return msgspec.json.decode(self._journal.read_bytes(), type=dict[str, str])
        except (OSError, msgspec.MsgspecError):
            return {}
