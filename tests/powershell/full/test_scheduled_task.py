"""The expensive tests of ``../test_scheduled_task.py``."""

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.module import RunEnvironment
from tests.powershell.test_scheduled_task import DAILY, PLAYER
from tests.powershell.test_scheduled_task import pytestmark as pytestmark
from tests.support.processes import alive
from tests.support.waiting import eventually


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
