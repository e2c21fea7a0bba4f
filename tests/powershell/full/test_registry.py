"""The expensive tests of ``../test_registry.py``."""

import pytest

from preflight.errors import TargetError
from tests.powershell.test_registry import pytestmark as pytestmark
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.scripts import script

PER_USER = {"path": r"HKCU:\App", "user": "kiosk", "values": {"A": 1}}


async def test_account_that_never_signed_in_gets_a_profile(bench, machine):
    default = {"App": {"A": ["DWord", 0], "B": ["DWord", 0]}}
    machine.add_default_profile(default)
    await bench.check("registry", **PER_USER)
    assert not machine.path(r"C:\Users\kiosk").exists()
    assert await bench.converge("registry", **PER_USER) == [r"HKCU:\App [A]: dword 0 -> dword 1"]
    assert machine.hive("kiosk") == {"App": {"A": ["DWord", 1], "B": ["DWord", 0]}}
    assert machine.hive("Default") == default
    assert machine["mounts"] == {}


@pytest.mark.parametrize("verb", ["load", "unload"])
async def test_hive_failure_is_reported_and_the_next_run_recovers(bench, machine, verb):
    machine.add_default_profile()
    machine["faults"] = {"reg": verb}
    with pytest.raises(TargetError, match=f"cannot {verb} .*Access is denied"):
        await bench.check("registry", **PER_USER)
    machine["faults"] = {}
    await bench.converge("registry", **PER_USER)
    assert machine["mounts"] == {}


async def test_account_named_like_the_computer(bench, machine):
    rename = script(
        "rename",
        "Send-PreflightResult @{ name = $env:COMPUTERNAME }; $env:COMPUTERNAME = $Params.name",
    )
    machine["registry"] = {rf"HKEY_USERS\{KIOSK_SID}": {}}
    previous = await bench.target.call(rename, {"name": "KIOSK"})
    try:
        await bench.converge("registry", **PER_USER)
    finally:
        await bench.target.call(rename, previous)
    assert rf"HKEY_USERS\{KIOSK_SID}\App" in machine["registry"]
