"""The ``windows_feature`` module on Windows."""

import pytest

from preflight.errors import ModuleError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_retries_as_system(bench, machine):
    machine["features"] = {"TelnetClient": "Enabled"}
    machine["faults"] = {"dism_needs_system": True}
    await bench.converge("windows_feature", name="TelnetClient", ensure="absent")
    await bench.converge("windows_feature", name="TelnetClient")
    assert machine["tasks"] == {}


async def test_rejects_an_unknown_feature(bench):
    with pytest.raises(ModuleError, match="feature Telnet not found"):
        await bench.check("windows_feature", name="Telnet")


async def test_partially_installed_feature_is_not_absent(bench, machine):
    machine["features"] = {"Telnet": "PartiallyInstalled"}
    await bench.converge("windows_feature", name="Telnet", ensure="absent")
