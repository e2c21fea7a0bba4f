"""The expensive tests of ``../test_reboot.py``."""

import asyncio

import pytest

from preflight.errors import ModuleError, Reason
from tests.powershell.test_reboot import MICROSOFT, REBOOT
from tests.powershell.test_reboot import pytestmark as pytestmark
from tests.support.waiting import advance_clock, eventually

REBOOT_REQUIRED = rf"{MICROSOFT}\Windows\CurrentVersion\WindowsUpdate\Auto Update\RebootRequired"


async def test_powershell_may_take_a_minute_to_start_after_the_boot(bench, machine):
    machine["boot"] = {"kills_agent": True}
    machine.install_powershell(
        "[IO.File]::AppendAllText('C/starts', 'x')\n"
        "while (-not [IO.File]::Exists('C/go')) { Start-Sleep 0.05 }"
    )
    rebooting = asyncio.create_task(REBOOT.apply({}, bench.ctx))
    await eventually(machine.path("C:/starts").exists)
    await advance_clock(60)
    machine.write("C:/go")
    assert (await rebooting).message.startswith("rebooted in")
    assert machine.path("C:/starts").read_text() == "x"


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


@pytest.mark.parametrize(("params", "seconds"), [({}, 1800), ({"timeout": "5m"}, 300)])
async def test_default_timeout_allows_for_updates(bench, monkeypatch, params, seconds):
    limits = []

    async def wait_for_boot(_read, _is_new, params, **_timing):
        limits.append(params.timeout_s)

    monkeypatch.setattr("preflight.modules.windows.reboot.wait_for_boot", wait_for_boot)
    await REBOOT.apply(params, bench.ctx)
    assert limits == [seconds]
