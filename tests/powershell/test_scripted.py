"""Verification and resource keys of the scripted Windows modules."""

import pytest

from preflight.interfaces.module import VerificationError
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

TASKS = {
    "registry": {"path": r"HKLM\SOFTWARE\X", "values": {"A": 1}},
    "automatic_logon": {"username": "guide", "password": "hunter2"},
    "environment": {"name": "A", "value": "b"},
    "firewall_rule": {"name": "Web"},
    "power_plan": {"name": "Exhibit"},
    "scheduled_task": {"name": "Show", "execute": "app.exe"},
    "service": {"name": "Player", "state": "restarted"},
    "user": {"name": "kiosk", "password": "hunter2"},
    "windows_feature": {"name": "Telnet", "ensure": "absent"},
}


@pytest.fixture(autouse=True)
def existing_objects(machine):
    machine["services"] = {"Player": {"title": "Show", "status": "Stopped", "startup": "Manual"}}
    machine["users"] = {
        "kiosk": {"password": "old", "member": []},
        "guide": {"password": "hunter2", "member": []},
    }
    machine["features"] = {"Telnet": "Enabled"}


@pytest.mark.parametrize("module", TASKS)
async def test_change_without_effect_fails(bench, machine, module):
    machine["faults"] = {"discard_writes": True}
    with pytest.raises(VerificationError, match=r"still differs.*expected") as caught:
        await bench.apply(module, **TASKS[module])
    assert "hunter2" not in caught.value.message


@pytest.mark.parametrize("module", TASKS)
async def test_verification_costs_no_round_trip(bench, module):
    assert (await bench.apply(module, **TASKS[module])).message.startswith("changed")
    assert bench.round_trips == 2  # inspect; apply and verify
    assert bench.output == []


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
