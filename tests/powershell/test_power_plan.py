"""The ``power_plan`` module on Windows."""

import pytest

from preflight.errors import ModuleError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_finds_a_built_in_plan_by_name(bench):
    assert not (await bench.check("power_plan", name="Balanced")).needs_change


async def test_rejects_an_unknown_setting(bench):
    settings = [{"subgroup": "SUB_VIDEO", "setting": "VIDEOIDEL", "ac_value": 0}]
    with pytest.raises(ModuleError, match="unknown power setting VIDEOIDEL"):
        await bench.check("power_plan", name="Exhibit", settings=settings)


async def test_finds_a_built_in_plan_by_its_localised_name(bench):
    assert not (await bench.check("power_plan", name="Ausbalanciert")).needs_change
