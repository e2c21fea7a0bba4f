"""The expensive tests of ``../test_reboot.py``."""

import asyncio

from tests.powershell.test_reboot import REBOOT
from tests.powershell.test_reboot import pytestmark as pytestmark
from tests.support.waiting import advance_clock, eventually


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
