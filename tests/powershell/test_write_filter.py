"""Changes on a PC with the Unified Write Filter."""

import pytest

from preflight.targets.windows.target import filtered_paths, write_filter_warnings
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.mark.parametrize("state", [{"enabled": True}, {"protected": True}])
async def test_inactive_filter_causes_no_warning(shared_target, machine, state):
    machine["write_filter"] = state
    assert await write_filter_warnings(shared_target, "kiosk") == []


async def test_warns_if_the_state_is_unknown(shared_target, machine):
    machine["write_filter"] = {"denied": True}
    (warning,) = await write_filter_warnings(shared_target, "kiosk")
    assert "access denied" in warning.text


async def test_only_the_protected_volume_outside_its_exclusions_is_filtered(shared_target, machine):
    paths = [r"C:\Exhibit\app.ini", r"c:\data\film.mp4", r"D:\film.mp4"]
    machine["write_filter"] = {"enabled": True, "protected": True, "excluded": [r"\Data"]}
    assert await filtered_paths(shared_target, paths) == paths[:1]
    machine["write_filter"] = {"denied": True}
    assert await filtered_paths(shared_target, paths) == []
