"""The ``registry`` module on Windows."""

import asyncio

import pytest

from preflight.errors import ModuleError, TargetError
from preflight.module_support.windows.loading import SHARED, load_script
from tests.support.waiting import eventually
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.scripts import assert_responds, script
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

KEY = r"HKLM:\SOFTWARE\Exhibit"
STORED = r"HKEY_LOCAL_MACHINE\SOFTWARE\Exhibit"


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


async def test_password_is_not_shown(bench, machine):
    with machine.edit("registry") as state:
        state[STORED] = {"defaultpassword": ["String", "old secret"]}
    changes = await bench.converge("registry", path=KEY, values={"DefaultPassword": "new secret"})
    assert changes == [rf"{KEY} [DefaultPassword]: another one -> the given one"]


@pytest.mark.parametrize("data", ["0x10", ["0x0c", "0x00"]])
async def test_hexadecimal_data_needs_an_explicit_type(bench, data, machine):
    with pytest.raises(ModuleError, match="may be a string or a number: set type to"):
        await bench.check("registry", path=KEY, values=[{"name": "N", "data": data}])
    kind = "dword" if data == "0x10" else "binary"
    await bench.converge("registry", path=KEY, values=[{"name": "N", "data": data, "type": kind}])
    expected = ["DWord", 16] if data == "0x10" else ["Binary", "DAA="]
    assert machine["registry"][STORED] == {"N": expected}


@pytest.mark.parametrize(("offset", "data"), [(2, 9), ("0x02", "0x09")])
async def test_patch_changes_single_bytes(bench, offset, data, machine):
    with machine.edit("registry") as state:
        state[STORED] = {"settings": ["Binary", "AAECAw=="]}
    patch = [{"offset": offset, "data": data}]
    changes = await bench.converge(
        "registry", path=KEY, values=[{"name": "Settings", "patch": patch}]
    )
    assert changes == [rf"{KEY} [Settings]: binary 00 01 02 03 -> binary 00 01 09 03"]


@pytest.mark.parametrize(("offset", "cause"), [(0, "does not exist"), (7, "has 4 bytes")])
async def test_patch_fails_if_the_byte_does_not_exist(bench, offset, cause, machine):
    if offset:
        machine["registry"] = {STORED: {"s": ["Binary", "AAECAw=="]}}
    values = [{"name": "S", "patch": [{"offset": offset, "data": 1}]}]
    with pytest.raises(ModuleError, match=f"S cannot be patched: it {cause}"):
        await bench.check("registry", path=KEY, values=values)


async def test_creates_and_removes_a_key(bench, machine):
    await bench.converge("registry", path=KEY)
    machine["registry"] |= {STORED + r"\below": {}, STORED + "2": {}}
    await bench.converge("registry", path=KEY, ensure="absent")
    assert [key for key in machine["registry"] if "Exhibit" in key] == [STORED + "2"]


async def test_absent_value_of_a_missing_key_needs_no_change(bench):
    values = [{"name": "Gone", "ensure": "absent"}]
    assert not (await bench.check("registry", path=KEY, values=values)).needs_change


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


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"path": r"C:\Windows"}, "a registry path"),
        ({"path": "HKLM:"}, "is a hive"),
        ({"path": r"HKEY_NOWHERE\x"}, "unknown hive HKEY_NOWHERE"),
        ({"path": KEY, "user": "kiosk"}, "user requires a path in HKCU"),
        ({"path": r"HKLM:\SOFTWARE\Microsoft\\Windows\\", "ensure": "absent"}, "never removed"),
        ({"path": KEY, "values": [{"name": "A"}]}, "A: data is missing"),
        ({"path": KEY, "values": [{"name": "A", "type": "float", "data": 1}]}, "type"),
        ({"path": KEY, "values": [{"name": "A", "type": "dword", "data": "x"}]}, "an integer"),
        ({"path": KEY, "values": [{"name": "A", "type": "dword", "data": 2**32}]}, "32 bits"),
        ({"path": KEY, "values": [{"name": "A", "data": float("inf")}]}, "got inf"),
        ({"path": KEY, "values": [{"name": "A", "data": [1, 256]}]}, "8 bits"),
        ({"path": KEY, "values": [{"name": "A", "type": "binary", "data": "x"}]}, "must be a list"),
    ],
)
async def test_rejects_invalid_params(bench, args, message):
    with pytest.raises(ModuleError, match=message):
        await bench.check("registry", **args)
    assert bench.target.calls == []


async def test_cancel_unloads_the_hive(bench, machine):
    machine.add_default_profile()
    body = load_script(SHARED, "lib/user-hive").text + "Use-UserKey kiosk App { Start-Sleep 600 }"
    call = asyncio.ensure_future(bench.target.call(script("hold-hive", body), {}))
    await eventually(lambda: machine["mounts"])
    call.cancel()
    await asyncio.wait([call])
    await eventually(lambda: not machine["mounts"])
    await assert_responds(bench.target)


NOTES = r"HKEY_LOCAL_MACHINE\SOFTWARE\Preflight\Denied"


async def test_unset_removes_only_values_with_the_given_data(bench, machine):
    machine["registry"] |= {STORED: {"Ours": ["DWord", 1], "Theirs": ["DWord", 2]}}
    await bench.converge("registry", path=KEY, values={"Ours": 1, "Theirs": 1}, ensure="unset")
    assert machine["registry"][STORED] == {"Theirs": ["DWord", 2]}
    with pytest.raises(ModuleError, match="unset requires values"):
        await bench.check("registry", path=KEY, ensure="unset")


@pytest.mark.parametrize(
    ("denied", "args"),
    [
        ("New", {"values": {"New": 1}}),
        ("Old", {"values": [{"name": "Old", "ensure": "absent"}]}),
        (STORED, {"ensure": "absent"}),
        (rf"{STORED}\New", {"path": rf"{KEY}\New"}),
        (rf"{STORED}\New", {"path": rf"{KEY}\New", "values": {"A": 1}}),
    ],
)
async def test_denied_change_warns_until_windows_allows_it(bench, machine, denied, args):
    machine["registry"] |= {STORED: {"Old": ["DWord", 1]}}
    machine["faults"] = {"denied": [denied]}
    args, warnings = {"path": KEY, "if_denied": "warn", **args}, []
    bench.change_context(on_warning=warnings.append)
    assert not (await bench.apply("registry", **args)).changed

    bench.change_context(dry_run=True)
    assert not (await bench.check("registry", **args)).needs_change
    assert [warning.name for warning in warnings] == ["setting_denied"] * 2

    machine["faults"] = {}
    bench.change_context(dry_run=False)
    await bench.converge("registry", **args)
    assert (len(warnings), machine["registry"][NOTES]) == (2, {})


@pytest.mark.parametrize(("denied", "named"), [("B", "B"), (STORED, "A, B")])
async def test_denial_names_the_value(bench, machine, denied, named):
    machine["faults"] = {"denied": [denied]}
    with pytest.raises(TargetError) as error:
        await bench.apply("registry", path=KEY, values={"A": 1, "B": 1})
    assert f"Windows denies the change of {KEY} [{named}]: Zugriff verweigert" in str(error.value)


async def test_login_without_rights_is_no_denied_setting(bench, machine):
    machine["faults"] = {"denied": [STORED, NOTES]}
    with pytest.raises(TargetError, match="verweigert"):
        await bench.apply("registry", path=KEY, values={"A": 1}, if_denied="warn")
