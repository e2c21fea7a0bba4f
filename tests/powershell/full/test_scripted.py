"""The expensive tests of ``../test_scripted.py``."""

import pytest

from preflight.interfaces.module import VerificationError
from tests.powershell.test_scripted import existing_objects as existing_objects
from tests.powershell.test_scripted import pytestmark as pytestmark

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
