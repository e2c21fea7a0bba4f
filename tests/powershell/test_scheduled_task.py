"""The ``scheduled_task`` module on Windows."""

import pytest

from preflight.errors import ModuleError, TargetError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

DAILY = {
    "path": "Preflight",
    "name": "Daily reboot",
    "execute": r"C:\Windows\System32\shutdown.exe",
    "arguments": "/r /t 30 & <x>",
    "trigger": "daily",
    "run_as": "NT AUTHORITY\\SYSTEM",
    "run_level": "highest",
}


async def test_start_time_without_a_date_keeps_the_existing_date(bench):
    args = {"name": "Once", "execute": "app.exe", "trigger": "once"}
    await bench.converge("scheduled_task", **args, start_at="2030-05-01 03:00")
    assert not (await bench.check("scheduled_task", **args, start_at="03:00")).needs_change
    assert (await bench.check("scheduled_task", **args, start_at="03:01")).needs_change


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"execute": ""}, "execute is missing"),
        ({"execute": "", "state": "stopped"}, "without it, set only name"),
        ({"state": "running", "enabled": False}, "requires enabled"),
        ({"state": "stopped", "ensure": "absent"}, "cannot be combined"),
        ({"delay": "30s"}, "delay requires"),
        ({"start_at": "noonish"}, "is not a valid time"),
        ({"trigger": "once"}, "start_at is missing"),
        ({"trigger": "startup", "delay": "30 sheep"}, "duration"),
    ],
)
async def test_rejects_invalid_params(bench, args, message):
    with pytest.raises(ModuleError, match=message):
        await bench.check("scheduled_task", **{**DAILY, **args})


PLAYER = {"name": "Show", "execute": "app.exe", "trigger": "onlogon"}
EXISTING = """<Task version="1.3" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
<RegistrationInfo><Description>Lobby</Description></RegistrationInfo>
<Triggers><LogonTrigger></LogonTrigger></Triggers>
<Principals><Principal id="Me">
<UserId>S-1-5-21-1-2-3-1001</UserId><LogonType>InteractiveToken</LogonType></Principal></Principals>
<Settings><ExecutionTimeLimit>PT0S</ExecutionTimeLimit><Priority>5</Priority><Hidden>true</Hidden>
<DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
<StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
<RestartOnFailure><Interval>PT5M</Interval><Count>3</Count></RestartOnFailure></Settings>
<Actions Context="Me"><Exec><Command>app.exe</Command></Exec></Actions></Task>"""


async def test_does_not_discard_a_stored_password(bench, machine):
    machine["tasks"] = {r"\|Show": EXISTING.replace("InteractiveToken", "Password")}
    assert not (await bench.check("scheduled_task", **PLAYER)).needs_change
    with pytest.raises(ModuleError, match="stored password"):
        await bench.check("scheduled_task", **PLAYER, arguments="-x")


async def test_unreadable_folder_does_not_count_as_absent(bench, machine):
    machine["faults"] = {"scheduler": True}
    with pytest.raises(TargetError, match="denied"):
        await bench.check("scheduled_task", name="Show", ensure="absent")


async def test_task_is_deleted_first_only_if_windows_says_that_it_exists(bench, machine):
    machine["faults"] = {"task_exists": "folder"}
    await bench.apply("scheduled_task", **DAILY)
    machine["faults"] = {"task_exists": "denied"}
    with pytest.raises(TargetError, match="Access is denied"):
        await bench.apply("scheduled_task", **DAILY, start_at="04:30")
    (xml,) = machine["tasks"].values()
    assert "T03:00:00" in xml
    machine["faults"] = {"task_exists": "update"}
    await bench.apply("scheduled_task", **DAILY, start_at="04:30")
    (xml,) = machine["tasks"].values()
    assert "T04:30:00" in xml
    machine["faults"] = {"task_exists": "always"}
    with pytest.raises(TargetError, match="it was deleted, but cannot be created again"):
        await bench.apply("scheduled_task", **DAILY)
