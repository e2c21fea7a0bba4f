"""The expensive tests of ``../test_power_plan.py``."""

from tests.powershell.test_power_plan import pytestmark as pytestmark
from tests.support.windows.machine import POWER_KEY


async def test_creates_and_removes_a_plan(bench, machine):
    setting = {"subgroup": "SUB_VIDEO", "setting": "VIDEOIDLE", "ac_value": 0, "dc_value": 600}
    args = {"name": "Exhibit", "base": "high-performance", "settings": [setting]}
    changes = await bench.converge("power_plan", **args)
    assert changes == [
        "Exhibit: None -> a plan",
        "Exhibit (VIDEOIDLE ac): None -> 0",
        "Exhibit (VIDEOIDLE dc): None -> 600",
        "Exhibit (active): no -> yes",
    ]
    active = machine["registry"][POWER_KEY]["ActivePowerScheme"][1]
    plan = machine["registry"][rf"{POWER_KEY}\{active}"]
    assert plan["StandInBase"][1] == "8c5e7fda-e8bf-4a96-9a85-a6e23a8c635c"
    await bench.converge("power_plan", name="Exhibit", ensure="absent")


async def test_sets_a_hidden_setting_without_a_subgroup(bench):
    settings = [{"subgroup": "SUB_NONE", "setting": "CONSOLELOCK", "ac_value": 0}]
    changes = await bench.converge("power_plan", name="Balanced", settings=settings)
    assert changes == ["Balanced (CONSOLELOCK ac): None -> 0"]
