r"""``reboot`` on Windows.

It ends when the boot time has changed, and the key ``Winlogon\AutoLogonChecked`` exists. The need
for a restart is noted in the volatile key ``SOFTWARE\PreflightRebootRequired``, in ``HKLM`` or,
without administrator rights, in ``HKCU``.

If a change was made without administrator rights, its need for a restart is therefore remembered
only until the account logs out.
"""

from __future__ import annotations

import time
from datetime import datetime

import msgspec

from preflight.errors import PreflightError, Reason, TargetError
from preflight.events import Change
from preflight.interfaces.module import ApplyResult, Args, CheckResult, TaskContext
from preflight.module_support.params import bind
from preflight.modules.reboot import RebootParams, RebootTimeout, wait_for_boot
from preflight.modules.windows.support.scripted import run_check, script

_PROBE_S = 240.0  # a probe logs in and starts PowerShell, which can take minutes after a boot
_DRIFT_S = 10  # setting the clock shifts the reported boot time slightly


class _WindowsParams(RebootParams, frozen=True, kw_only=True, forbid_unknown_fields=True):
    timeout: RebootTimeout = "30m"  # Windows installs updates while it restarts


class _BootState(msgspec.Struct, frozen=True, kw_only=True):
    """The boot time, the reason for a pending restart if any, and whether users can log on."""

    boot: str
    reason: str
    logon_ready: bool


class WindowsReboot:
    """Restarts the target, and waits for a new boot time and the logon screen."""

    def __init__(self, *, poll_s: float = 2.0) -> None:
        self._poll_s = poll_s

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Report whether a restart is needed."""
        params = bind(args, RebootParams)
        state = await run_check("reboot", {}, _BootState, ctx)
        if params.condition == "if_needed" and not state.reason:
            return CheckResult(needs_change=False, message="not needed", needs_restart=False)
        message = f"would reboot: {state.reason or 'always asked for'}"
        change = Change(path="started", before=state.boot, after="anew")
        return CheckResult(
            needs_change=True,
            message=message,
            changes=[change],
            needs_restart=bool(state.reason) or None,
        )

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Restart and wait, or raise with ``Reason.TIMEOUT``.

        Cancelling ends the wait, but not the restart.
        """
        params = bind(args, _WindowsParams)
        before = datetime.fromisoformat((await run_check("reboot", {}, _BootState, ctx)).boot)
        start = time.monotonic()
        try:
            await ctx.call(script("reboot-apply"), {})
        except PreflightError as exc:
            if exc.reason not in (Reason.UNKNOWN_OUTCOME, Reason.TARGET_UNREACHABLE):
                raise

        async def read() -> str:
            state = await run_check("reboot", {}, _BootState, ctx)
            if is_new(state.boot) and not state.logon_ready:
                raise TargetError(
                    "Windows has not reached the logon screen and may still be installing "
                    "updates: raise timeout"
                )
            return state.boot

        def is_new(boot: str) -> bool:
            return abs((datetime.fromisoformat(boot) - before).total_seconds()) > _DRIFT_S

        await wait_for_boot(
            read, is_new, params, ctx=ctx, start=start, poll_s=self._poll_s, probe_s=_PROBE_S
        )
        return ApplyResult(
            message=f"rebooted in {time.monotonic() - start:.0f} s", needs_restart=False
        )


MODULE = WindowsReboot()
