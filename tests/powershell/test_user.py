"""The ``user`` module on Windows."""

import pytest

from preflight.errors import ModuleError, TargetError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_creates_changes_and_removes_an_account(bench, machine):
    machine["groups"] |= {"Exhibit staff": "S-1-5-21-9"}
    args = {"name": "kiosk 1", "password": "a", "groups": ["Administrators", "Exhibit staff"]}
    await bench.converge("user", **args)
    member = ["S-1-5-32-544", "S-1-5-21-9", "S-1-5-32-545"]
    assert machine["users"] == {"kiosk 1": {"password": "a", "member": member}}
    changes = await bench.converge("user", **{**args, "password": "b"})
    assert changes == ["kiosk 1 (password): another one -> the given one"]
    changes = await bench.converge(
        "user", name="kiosk 1", groups=["Exhibit staff"], only_groups=True
    )
    assert changes == ["kiosk 1 (groups): Administrators -> None"]
    with pytest.raises(ModuleError, match="no such group"):
        await bench.check("user", name="kiosk 1", groups=["Nobody"])
    with pytest.raises(ModuleError, match="shell is not supported on Windows"):
        await bench.check("user", name="kiosk 1", shell="/bin/sh")
    changes = await bench.converge("user", name="kiosk 1", ensure="absent", remove_home=True)
    assert changes == ["kiosk 1: an account -> None", "kiosk 1 (home): its profile -> None"]
    assert len(machine["removed_profiles"]) == 1


async def test_enables_and_unlocks_only_on_request(bench, machine):
    machine["users"] = {"kiosk": {"password": "a", "member": [], "disabled": True, "locked": True}}
    assert not (await bench.check("user", name="kiosk")).needs_change
    with pytest.raises(ModuleError, match="unlock: true"):
        await bench.check("user", name="kiosk", password="b")
    await bench.converge("user", name="kiosk", password="b", enabled=True, unlock=True)
    assert machine["users"] == {"kiosk": {"password": "b", "member": []}}
    changes = await bench.converge("user", name="kiosk", password="b", enabled=False)
    assert changes == ["kiosk (enabled): True -> False"]


async def test_password_that_cannot_be_tested_is_an_error(bench, machine):
    machine["users"] = {"kiosk": {"password": "a", "member": [], "logon_error": 1722}}
    with pytest.raises(TargetError, match=r"cannot test the password.*1722"):
        await bench.check("user", name="kiosk", password="a")


async def test_enabling_an_account_sets_its_untestable_password(bench, machine):
    machine["users"] = {
        "kiosk": {"password": "old", "member": [], "disabled": True, "logon_error": 1331}
    }
    await bench.converge("user", name="kiosk", password="new", enabled=True)
    assert machine["users"]["kiosk"]["password"] == "new"


async def test_enabled_account_gets_its_profile(bench, machine):
    machine.add_default_profile()
    await bench.converge("user", name="guide", enabled=False)
    assert not machine.path(r"C:\Users\guide").exists()
    assert "guide (home): None -> a profile" in await bench.converge(
        "user", name="guide", enabled=True
    )
    await bench.converge("user", name="player")
    assert machine.hive("guide") == machine.hive("player") == {}
    assert bench.output == []
    machine.write(r"C:\Users\late\Desktop\a.lnk")
    await bench.check("user", name="late")
    assert "gets another name" in str(bench.output)
