"""The ``reboot`` module on Windows."""

import asyncio

import pytest

from preflight.errors import ModuleError, Reason, TargetError
from preflight.modules.windows.reboot import WindowsReboot
from tests.support.waiting import eventually
from tests.support.windows.machine import CONTROL_KEY
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

REBOOT = WindowsReboot(poll_s=0.01)
MICROSOFT = r"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft"
REBOOT_REQUIRED = rf"{MICROSOFT}\Windows\CurrentVersion\WindowsUpdate\Auto Update\RebootRequired"


@pytest.mark.full_for(boot={"kills_agent": True})
@pytest.mark.parametrize(
    "boot", [{}, {"kills_agent": True}, {"scheduled": True}, {"exit_code": 1115}]
)
async def test_reboots_only_when_needed(bench, machine, boot):
    assert not (await REBOOT.check({}, bench.ctx)).needs_change
    machine["boot"] = boot
    machine["registry"] |= {REBOOT_REQUIRED: {}}
    assert (await REBOOT.check({}, bench.ctx)).message == "would reboot: Windows Update"
    assert (await REBOOT.apply({}, bench.ctx)).message.startswith("rebooted in")
    assert not (await REBOOT.check({}, bench.ctx)).needs_change


async def test_times_out_if_the_boot_time_does_not_change(bench, machine):
    machine["boot"] = {"stuck": True}
    with pytest.raises(ModuleError, match="within 200ms") as caught:
        await REBOOT.apply({"timeout": "200ms"}, bench.ctx)
    assert caught.value.reason == Reason.TIMEOUT


async def test_reports_a_refused_restart(bench, machine):
    machine["boot"] = {"exit_code": 5}
    with pytest.raises(TargetError, match="exit code 5"):
        await REBOOT.apply({}, bench.ctx)


async def test_waits_for_the_logon_screen_despite_a_stale_key(bench, machine):
    logon_screen = {rf"{MICROSOFT}\Windows NT\CurrentVersion\Winlogon\AutoLogonChecked": {}}
    machine["registry"] |= logon_screen
    machine["boot"] = {"installing_updates": True}
    rebooting = asyncio.create_task(REBOOT.apply({}, bench.ctx))
    await eventually(lambda: rebooting.done() or bench.round_trips > 5)
    assert machine["boot"]["minute"] == 5
    assert not rebooting.done()
    machine["registry"] |= logon_screen
    assert (await rebooting).message.startswith("rebooted in")


async def test_queued_replacement_needs_a_restart_but_a_deletion_does_not(bench, machine):
    async def check(*queue):
        values = {"PendingFileRenameOperations": ["MultiString", queue]}
        machine["registry"] |= {rf"{CONTROL_KEY}\Session Manager": values}
        return await REBOOT.check({}, bench.ctx)

    deletion = r"\??\C:\old.tmp", ""
    assert not (await check(*deletion, *deletion)).needs_change
    result = await check(*deletion, r"*1\??\C:\new.tmp", r"*1!\??\C:\a.dll")
    assert result.message == r"would reboot: C:\a.dll is waiting to be replaced"


@pytest.mark.parametrize(("params", "seconds"), [({}, 1800), ({"timeout": "5m"}, 300)])
async def test_default_timeout_allows_for_updates(bench, monkeypatch, params, seconds):
    limits = []

    async def wait_for_boot(_read, _is_new, params, **_timing):
        limits.append(params.timeout_s)

    monkeypatch.setattr("preflight.modules.windows.reboot.wait_for_boot", wait_for_boot)
    await REBOOT.apply(params, bench.ctx)
    assert limits == [seconds]
