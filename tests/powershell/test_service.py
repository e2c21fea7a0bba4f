"""The ``service`` module on Windows."""

import pytest

from preflight.errors import ModuleError, TargetError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_sets_state_and_startup_type(bench, machine):
    spooler = {"title": "Druckwarteschlange", "status": "Stopped", "startup": "Disabled"}
    machine["services"] = {
        "Spooler": spooler,
        "MSSQL$A B": {"status": "Running", "startup": "Manual"},
    }
    with pytest.raises(ModuleError, match="Spooler is disabled"):
        await bench.check("service", name="spooler", state="running")
    changes = await bench.converge(
        "service", name="Druckwarteschlange", state="running", startup_type="automatic"
    )
    assert changes == [
        "Spooler (startup): Disabled -> Automatic",
        "Spooler (state): Stopped -> Running",
    ]
    await bench.converge("service", name="MSSQL$A B", state="disabled")
    assert machine["services"]["MSSQL$A B"] == {"status": "Stopped", "startup": "Disabled"}
    with pytest.raises(ModuleError, match="service Nope not found"):
        await bench.check("service", name="Nope", state="running")
    assert not (await bench.check("service", name="Nope", state="disabled")).needs_change


PLAYER_KEY = r"HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Services\Player"
RUNNING = {"status": "Running", "startup": "Manual"}


async def test_service_that_is_held_open_needs_a_restart(bench, machine):
    machine["services"] = {"Player": {**RUNNING, "held_open": True}}
    assert "restart" in (await bench.apply("service", name="Player", ensure="absent")).message


async def test_unreadable_service_does_not_count_as_absent(bench, machine):
    machine["registry"] = {PLAYER_KEY: {"ImagePath": ["String", "a.exe"]}}
    with pytest.raises(TargetError, match="cannot be queried"):
        await bench.check("service", name="Player", ensure="absent")
