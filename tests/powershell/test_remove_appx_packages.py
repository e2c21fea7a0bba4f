"""The ``remove_appx_packages`` module on Windows."""

import pytest

from preflight.errors import ModuleError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_staged_app_is_not_installed(bench, machine):
    machine["apps"] = {"A.B_1": {"name": "A.B", "staged": True}}
    assert not (await bench.check("remove_appx_packages", packages=[{"name": "A.B"}])).needs_change


async def test_pending_removal_counts_as_removed(bench, machine):
    machine["apps"] = {"A.B_1": {"name": "A.B", "pending": True}}
    packages = [{"name": "A.B", "scope": "all_users"}]
    assert not (await bench.check("remove_appx_packages", packages=packages)).needs_change


async def test_build_14393_removes_the_apps_of_the_account_and_explains_the_rest(bench, machine):
    machine["faults"] = {"build_14393": True}
    machine["apps"] = {"A.B_1": {"name": "A.B"}, "A.C_1": {"name": "A.C", "other_account": True}}
    with pytest.raises(ModuleError, match=r"A\.C_1"):
        await bench.apply("remove_appx_packages", packages=["A.?"])
    assert list(machine["apps"]) == ["A.C_1"]
    assert "scope: current_user with become" in str(bench.output)
