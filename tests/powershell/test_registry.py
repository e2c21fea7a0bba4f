"""The ``registry`` module on Windows."""

import pytest

from preflight.errors import ModuleError, TargetError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

KEY = r"HKLM:\SOFTWARE\Exhibit"
STORED = r"HKEY_LOCAL_MACHINE\SOFTWARE\Exhibit"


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


@pytest.mark.parametrize(("offset", "cause"), [(0, "does not exist"), (7, "has 4 bytes")])
async def test_patch_fails_if_the_byte_does_not_exist(bench, offset, cause, machine):
    if offset:
        machine["registry"] = {STORED: {"s": ["Binary", "AAECAw=="]}}
    values = [{"name": "S", "patch": [{"offset": offset, "data": 1}]}]
    with pytest.raises(ModuleError, match=f"S cannot be patched: it {cause}"):
        await bench.check("registry", path=KEY, values=values)


async def test_absent_value_of_a_missing_key_needs_no_change(bench):
    values = [{"name": "Gone", "ensure": "absent"}]
    assert not (await bench.check("registry", path=KEY, values=values)).needs_change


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


async def test_login_without_rights_is_no_denied_setting(bench, machine):
    machine["faults"] = {"denied": [STORED, NOTES]}
    with pytest.raises(TargetError, match="verweigert"):
        await bench.apply("registry", path=KEY, values={"A": 1}, if_denied="warn")
