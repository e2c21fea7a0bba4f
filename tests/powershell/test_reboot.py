"""The ``reboot`` module on Windows."""

import asyncio

import pytest

from preflight.errors import TargetError
from preflight.modules.windows.reboot import WindowsReboot
from tests.support.waiting import eventually
from tests.support.windows.machine import CONTROL_KEY
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

REBOOT = WindowsReboot(poll_s=0.01)
MICROSOFT = r"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft"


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
