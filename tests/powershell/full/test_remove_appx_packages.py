"""The expensive tests of ``../test_remove_appx_packages.py``."""

from tests.powershell.test_remove_appx_packages import pytestmark as pytestmark


async def test_retries_as_system(bench, machine):
    machine["apps"] = {"A.B_1": {"name": "A.B"}, "A.C_1": {"name": "A.C", "needs_system": True}}
    await bench.converge("remove_appx_packages", packages=["A.?"])
    assert machine["apps"] == machine["tasks"] == {}
