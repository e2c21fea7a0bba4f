"""The expensive tests of ``../test_windows_feature.py``."""

from tests.powershell.test_windows_feature import pytestmark as pytestmark


async def test_enables_and_disables_a_feature(bench, machine):
    machine["features"] = {"TelnetClient": "Disabled"}
    assert await bench.converge("windows_feature", name="TelnetClient") == [
        "TelnetClient: Disabled -> Enabled"
    ]
    await bench.converge("windows_feature", name="TelnetClient", ensure="absent")
    result = await bench.apply("windows_feature", name="TelnetClient")
    assert "a restart is required" in result.message
    assert result.needs_restart
