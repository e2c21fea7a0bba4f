"""The expensive tests of ``../test_scheduled_task.py``."""

import pytest

from preflight.errors import ModuleError, TargetError
from preflight.interfaces.module import RunEnvironment
from tests.powershell.test_scheduled_task import DAILY, EXISTING, PLAYER
from tests.powershell.test_scheduled_task import pytestmark as pytestmark
from tests.support.processes import alive
from tests.support.waiting import eventually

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


async def test_creates_changes_and_removes_a_task(bench, machine):
    await bench.converge("scheduled_task", **DAILY)
    (xml,) = machine["tasks"].values()
    assert "<UserId>S-1-5-18</UserId>" in xml
    assert "T03:00:00</StartBoundary>" in xml
    changes = await bench.converge("scheduled_task", **DAILY, start_at="4:30 AM", enabled=False)
    title = r"\Preflight\Daily reboot"
    assert changes == [
        f"{title} (start): 2020-01-01T03:00:00 -> 2020-01-01T04:30:00",
        f"{title} (enabled): True -> False",
    ]
    await bench.converge(
        "scheduled_task", path="\\Preflight\\", name="Daily reboot", ensure="absent"
    )


async def test_run_as_keeps_a_stored_password_or_is_refused(bench, machine):
    bench.change_context(run=RunEnvironment())
    gate, target = bench.ctx.run.warning_gate, bench.ctx.target.name
    job = {**DAILY, "run_as": "kiosk"}
    await bench.converge("user", name="kiosk")
    await bench.converge("scheduled_task", **job)
    ((name, xml),) = machine["tasks"].items()
    machine["tasks"] = {name: xml.replace("InteractiveToken", "Password")}
    assert not (await bench.check("scheduled_task", **job)).needs_change
    assert (await bench.check("scheduled_task", **DAILY)).needs_change
    assert gate.remaining_error(target) is None
    await bench.check("scheduled_task", **job, start_at="04:00")
    assert "discards its stored password" in gate.remaining_error(target).message


async def test_stops_and_restarts_the_program_with_its_children(bench, machine):
    machine["scheduler"] = {"detach": True}
    children = machine.path("C:/children")
    machine.install("app.exe", f'sleep 600 & echo $! >> "{children}"; wait')

    async def child(number):
        await eventually(lambda: children.exists() and len(children.read_text().split()) == number)
        return int(children.read_text().split()[-1])

    with pytest.raises(ModuleError, match="there is no task"):
        await bench.check("scheduled_task", name="Show", state="stopped")
    await bench.converge("scheduled_task", **PLAYER, state="running", repeat_every="1m")
    definition, first = machine["tasks"], await child(1)
    reviewed = await bench.check("scheduled_task", name="Show", state="restarted")
    await bench.apply("scheduled_task", name="Show", state="restarted_if_running")
    second = await child(2)
    assert (alive(first), alive(second)) == (False, True)

    await bench.converge("scheduled_task", name="Show", state="stopped")
    await eventually(lambda: not alive(second))
    assert "<Enabled>false" in machine["tasks"][r"\|Show"]  # or it would be back in a minute
    unwanted = await bench.check("scheduled_task", name="Show", state="restarted_if_running")
    assert not unwanted.needs_change
    again = await bench.check("scheduled_task", name="Show", state="restarted")
    assert again.changes == reviewed.changes
    await bench.apply("scheduled_task", name="Show", state="restarted")
    assert alive(await child(3))
    assert machine["tasks"] == definition
    await bench.converge("scheduled_task", **PLAYER, state="stopped")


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


@pytest.mark.parametrize(("trigger", "logon"), [("daily", "S4U"), ("onlogon", "InteractiveToken")])
async def test_only_a_background_job_keeps_its_s4u_logon(bench, machine, trigger, logon):
    machine["tasks"] = {r"\|Show": EXISTING.replace("InteractiveToken", "S4U")}
    await bench.converge("scheduled_task", **{**PLAYER, "trigger": trigger})
    assert logon in machine["tasks"][r"\|Show"]
