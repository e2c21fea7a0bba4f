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


@pytest.mark.parametrize("delay", ["PT90S", "1m30s", 90, "PT1M30S"])
async def test_delay_formats_and_account(bench, delay, machine):
    args = {"name": "Show", "execute": "app.exe", "trigger": "onlogon", "delay": delay}
    await bench.converge("scheduled_task", **args, run_as="kiosk")
    (xml,) = machine["tasks"].values()
    assert "<Delay>PT1M30S</Delay>" in xml
    assert "<UserId>S-1-5-21-1-2-3-1001</UserId>" in xml
    # Older versions of Windows keep the name.
    with machine.edit("tasks") as state:
        state["\\|Show"] = xml.replace("S-1-5-21-1-2-3-1001", "PC\\Kiosk")
    assert not (await bench.check("scheduled_task", **args, run_as="kiosk")).needs_change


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
DRIFTS = {
    "time_limit": ("<ExecutionTimeLimit>PT0S</ExecutionTimeLimit>", ""),
    "logon": ("InteractiveToken", "S4U"),
    "priority": ("<Priority>5</Priority>", ""),
    "needs_mains": ("OnBatteries>false</Dis", "OnBatteries>true</Dis"),
    "needs_idle": ("<Settings>", "<Settings><RunOnlyIfIdle>true</RunOnlyIfIdle>"),
    "trigger_limits": ("<LogonTrigger>", "<LogonTrigger><Enabled>false</Enabled>"),
    "trigger_user": ("<LogonTrigger>", r"<LogonTrigger><UserId>PC\other</UserId>"),
    "other_triggers": ("</Triggers>", "<BootTrigger/></Triggers>"),
    "other_actions": ("</Actions>", "<Exec><Command>b.exe</Command></Exec></Actions>"),
}


@pytest.mark.full_except("needs_idle", "other_actions", "time_limit")
@pytest.mark.parametrize("field", DRIFTS)
async def test_corrects_settings_that_affect_execution(bench, machine, field):
    machine["tasks"] = {r"\|Show": EXISTING.replace(*DRIFTS[field])}
    (change,) = await bench.converge("scheduled_task", **PLAYER, run_as="kiosk")
    assert change.startswith(rf"\Show ({field})")


async def test_keeps_unspecified_settings(bench, machine):
    machine["tasks"] = {r"\|Show": EXISTING}
    assert len(await bench.converge("scheduled_task", **PLAYER, arguments="-x")) == 1
    for kept in ("Lobby", "-1001<", "<Hidden>true", "PT5M", "<Priority>5", 'Principal id="Me"'):
        assert kept in machine["tasks"][r"\|Show"]


async def test_does_not_discard_a_stored_password(bench, machine):
    machine["tasks"] = {r"\|Show": EXISTING.replace("InteractiveToken", "Password")}
    assert not (await bench.check("scheduled_task", **PLAYER)).needs_change
    with pytest.raises(ModuleError, match="stored password"):
        await bench.check("scheduled_task", **PLAYER, arguments="-x")


async def test_weekly_repeating_and_restarting(bench, machine):
    args = {**DAILY, "trigger": "weekly", "days": ["friday", "monday"], "run_as": "Users"}
    await bench.converge("scheduled_task", **args, repeat_every="90m", restart_on_failure=True)
    (xml,) = machine["tasks"].values()
    for part in (
        "<Monday /><Friday />",
        "<Interval>PT1H30M",
        "<Count>255",
        "<GroupId>S-1-5-32-545",
    ):
        assert part in xml
    await bench.converge("scheduled_task", **args, repeat_every=0, restart_on_failure=False)
    assert "<Interval>" not in str(machine["tasks"])
    changes = await bench.converge("scheduled_task", **DAILY)
    assert changes[0].endswith("(trigger): weekly -> daily")


async def test_start_now_is_retried_until_the_program_starts(bench, machine):
    args = {**PLAYER, "name": "Now", "start_now": True}
    with pytest.raises(TargetError, match=r"did not start.*0x80070002"):
        await bench.apply("scheduled_task", **args)
    machine.install("app.exe", 'echo run >> "$STANDIN_MACHINE/C/runs"')
    await bench.converge("scheduled_task", **args)
    assert machine.path("C:/runs").read_text() == "run\n"


async def test_unreadable_folder_does_not_count_as_absent(bench, machine):
    machine["faults"] = {"scheduler": True}
    with pytest.raises(TargetError, match="denied"):
        await bench.check("scheduled_task", name="Show", ensure="absent")


@pytest.mark.parametrize(("trigger", "logon"), [("daily", "S4U"), ("onlogon", "InteractiveToken")])
async def test_only_a_background_job_keeps_its_s4u_logon(bench, machine, trigger, logon):
    machine["tasks"] = {r"\|Show": EXISTING.replace("InteractiveToken", "S4U")}
    await bench.converge("scheduled_task", **{**PLAYER, "trigger": trigger})
    assert logon in machine["tasks"][r"\|Show"]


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
