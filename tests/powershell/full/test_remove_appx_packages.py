"""The expensive tests of ``../test_remove_appx_packages.py``."""

import pytest

from preflight.errors import ModuleError
from tests.powershell.test_remove_appx_packages import pytestmark as pytestmark


async def test_retries_as_system(bench, machine):
    machine["apps"] = {"A.B_1": {"name": "A.B"}, "A.C_1": {"name": "A.C", "needs_system": True}}
    await bench.converge("remove_appx_packages", packages=["A.?"])
    assert machine["apps"] == machine["tasks"] == {}


async def test_removes_matching_apps_in_the_requested_scope(bench, machine):
    kept = {
        "Microsoft.XboxCore_1": {"name": "Microsoft.XboxCore", "non_removable": True},
        "Microsoft.BingNews_1": {"name": "Microsoft.BingNews"},
        "Microsoft.Store_1": {"name": "Microsoft.Store"},
    }
    machine["apps"] = {
        "Microsoft.XboxApp_1_x64": {"name": "Microsoft.XboxApp", "provisioned": True},
        "Microsoft.XboxApp_1": {"name": "Microsoft.XboxApp"},
        **kept,
    }
    packages = [
        {"name": "microsoft.xbox*"},
        {"name": "Microsoft.BingNews", "scope": "provisioned"},
        {"name": "Never.Was", "ensure": "absent"},
    ]
    assert await bench.converge("remove_appx_packages", packages=packages) == [
        "Microsoft.XboxApp_1_x64: provisioned -> None",
        "Microsoft.XboxApp_1: all users -> None",
    ]
    assert machine["apps"] == kept


@pytest.mark.parametrize("scope", ["both", "current_user"])
async def test_names_the_app_that_remains_and_removes_the_rest(bench, machine, scope):
    machine["apps"] = {"A.Busy_1": {"name": "A.Busy", "in_use": True}, "A.B_1": {"name": "A.B"}}
    with pytest.raises(ModuleError, match=r"A\.Busy_1"):
        await bench.apply("remove_appx_packages", packages=[{"name": "A.*", "scope": scope}])
    assert list(machine["apps"]) == ["A.Busy_1"]
    assert ("err", "A.Busy_1: the package is in use") in bench.output


@pytest.mark.parametrize("needs_system", [False, True])
async def test_removes_the_bundle_for_all_users(bench, machine, needs_system):
    machine["apps"] = {"A.B_1": {"name": "A.B", "bundle": "A.B_1_~", "needs_system": needs_system}}
    await bench.converge("remove_appx_packages", packages=[{"name": "A.B"}])
    assert machine["apps"] == {}
