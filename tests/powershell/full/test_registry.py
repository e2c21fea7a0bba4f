"""The expensive tests of ``../test_registry.py``."""

import asyncio

import pytest

from preflight.errors import TargetError
from preflight.module_support.windows.loading import SHARED, load_script
from tests.powershell.test_registry import KEY, STORED
from tests.powershell.test_registry import pytestmark as pytestmark
from tests.support.waiting import eventually
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.scripts import assert_responds, script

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


async def test_creates_values_of_each_type(bench, machine):
    values = [
        {"name": "Title", "data": "Größe $x"},
        {"name": "Screens", "data": 4_000_000_000},
        {"name": "Fullscreen", "type": "REG_DWORD", "data": "true"},
        {"name": "Log", "type": "expand_string", "data": r"%TEMP%\log"},
        {"name": "Hosts", "data": ["a", "b"]},
        {"name": "Blob", "data": [1, 2, 255]},
        {"name": "(Default)", "data": "x"},
    ]
    changes = await bench.converge("registry", path=KEY, values=values)
    assert rf"{KEY} [Screens]: None -> dword 4000000000" in changes
    assert machine["registry"][STORED] == {
        "Title": ["String", "Größe $x"],
        "Screens": ["DWord", 4_000_000_000 - 2**32],
        "Fullscreen": ["DWord", 1],
        "Log": ["ExpandString", r"%TEMP%\log"],
        "Hosts": ["MultiString", ["a", "b"]],
        "Blob": ["Binary", "AQL/"],
        "": ["String", "x"],
    }


async def test_values_as_a_map_in_a_key_with_a_slash(bench, machine):
    values = {"Text": "1", "Long": 2**40, "List": ["one"]}
    await bench.converge("registry", path=r"HKCU\Software\AES 128/128", values=values)
    assert machine["registry"][r"HKEY_CURRENT_USER\Software\AES 128/128"] == {
        "Text": ["String", "1"],
        "Long": ["QWord", 2**40],
        "List": ["MultiString", ["one"]],
    }


async def test_different_type_is_a_change(bench, machine):
    with machine.edit("registry") as state:
        state[STORED] = {"N": ["String", "1"], "other": ["String", "stays"]}
    changes = await bench.converge("registry", path=KEY, values=[{"name": "N", "data": 1}])
    assert changes == [rf"{KEY} [N]: string 1 -> dword 1"]
    assert machine["registry"][STORED] == {"N": ["DWord", 1], "other": ["String", "stays"]}


@pytest.mark.parametrize(("offset", "data"), [(2, 9), ("0x02", "0x09")])
async def test_patch_changes_single_bytes(bench, offset, data, machine):
    with machine.edit("registry") as state:
        state[STORED] = {"settings": ["Binary", "AAECAw=="]}
    patch = [{"offset": offset, "data": data}]
    changes = await bench.converge(
        "registry", path=KEY, values=[{"name": "Settings", "patch": patch}]
    )
    assert changes == [rf"{KEY} [Settings]: binary 00 01 02 03 -> binary 00 01 09 03"]


async def test_creates_and_removes_a_key(bench, machine):
    await bench.converge("registry", path=KEY)
    machine["registry"] |= {STORED + r"\below": {}, STORED + "2": {}}
    await bench.converge("registry", path=KEY, ensure="absent")
    assert [key for key in machine["registry"] if "Exhibit" in key] == [STORED + "2"]


async def test_user_selects_that_users_hive(bench, machine):
    args = {"path": r"HKCU:\Control Panel\Desktop", "values": {"A": "0"}}
    with pytest.raises(TargetError, match="account nobody not found"):
        await bench.check("registry", **args, user="nobody")
    hive = rf"HKEY_USERS\{KIOSK_SID}"
    machine["registry"] = {hive: {}}
    await bench.converge("registry", **args, user="kiosk")
    assert machine["registry"] == {
        hive: {},
        rf"{hive}\Control Panel\Desktop": {"A": ["String", "0"]},
    }


async def test_cancel_unloads_the_hive(bench, machine):
    machine.add_default_profile()
    body = load_script(SHARED, "lib/user-hive").text + "Use-UserKey kiosk App { Start-Sleep 600 }"
    call = asyncio.ensure_future(bench.target.call(script("hold-hive", body), {}))
    await eventually(lambda: machine["mounts"])
    call.cancel()
    await asyncio.wait([call])
    await eventually(lambda: not machine["mounts"])
    await assert_responds(bench.target)


@pytest.mark.parametrize(("denied", "named"), [("B", "B"), (STORED, "A, B")])
async def test_denial_names_the_value(bench, machine, denied, named):
    machine["faults"] = {"denied": [denied]}
    with pytest.raises(TargetError) as error:
        await bench.apply("registry", path=KEY, values={"A": 1, "B": 1})
    assert f"Windows denies the change of {KEY} [{named}]: Zugriff verweigert" in str(error.value)
