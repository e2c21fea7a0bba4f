"""Verification and resource keys of the scripted Windows modules."""

import pytest

from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.fixture(autouse=True)
def existing_objects(machine):
    machine["services"] = {"Player": {"title": "Show", "status": "Stopped", "startup": "Manual"}}
    machine["users"] = {
        "kiosk": {"password": "old", "member": []},
        "guide": {"password": "hunter2", "member": []},
    }
    machine["features"] = {"Telnet": "Enabled"}


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (
            ("service", {"name": "player", "state": "running"}),
            ("service", {"name": "Show", "state": "stopped"}),
        ),
        (
            ("environment", {"name": "A", "value": "b", "scope": "user"}),
            ("registry", {"path": r"HKCU:\ENVIRONMENT", "user": "kiosk"}),
        ),
        (("directory", {"path": "C:/App/x"}), ("file", {"dest": r"C:\app\X"})),
        (("power_plan", {"name": "A"}), ("power_plan", {"name": "B"})),
    ],
)
async def test_two_names_for_one_object_share_a_resource(bench, machine, first, second):
    machine["registry"] |= {rf"HKEY_USERS\{KIOSK_SID}": {}}
    results = [await bench.check(module, **args) for module, args in (first, second)]
    assert set(results[0].resources) & set(results[1].resources)
