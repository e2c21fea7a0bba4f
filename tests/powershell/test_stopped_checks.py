"""A check that may be stopped at any moment does nothing that it would have to clean up."""

import asyncio

import pytest

from preflight.interfaces.target import Script
from preflight.module_support.windows.loading import SHARED, load_script
from preflight.run.task import check_batching
from tests.powershell.test_batches import Borrowed, setting
from tests.powershell.test_batches import patient_batches as patient_batches
from tests.support.builtin_run import run_tasks
from tests.support.waiting import eventually
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.scripts import assert_responds, script
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

OF_KIOSK = {"registry": {"path": r"HKCU:\Show", "user": "kiosk", "values": {"A": 1}}}
VALUES = {"A": ["DWord", 1]}


@pytest.fixture
def target(shared_target, machine):
    machine.add_default_profile({"Show": VALUES})
    return Borrowed(shared_target)


@pytest.mark.full_for("follower")
@pytest.mark.parametrize(
    ("failing", "count"),
    [
        (setting(1), 1),
        ({"powershell": {"script": "exit 3"}}, 1),
        ({"powershell": {"script": "exit 3"}}, 2),
    ],
    ids=["batch", "follower", "following-batch"],
)
async def test_task_that_never_runs_loads_no_hive(target, machine, tmp_path, failing, count):
    machine["faults"] = {"denied": ["A"]}
    loop = {"for_each": list(range(count))}
    finished = await run_tasks(target, tmp_path, failing, OF_KIOSK | loop)
    await assert_responds(target)  # waits for the checks that followed
    assert (finished[0].status, machine["hive_loads"]) == ("failed", {})


async def test_hive_is_loaded_outside_the_time_limit_of_a_batch(target, tmp_path, monkeypatch):
    run_batch, timed_calls = check_batching._run_batch, []

    async def record(*args):
        outcomes = await run_batch(*args)
        timed_calls.extend(target.calls)
        return outcomes

    monkeypatch.setattr(check_batching, "_run_batch", record)
    (finished,) = await run_tasks(target, tmp_path, OF_KIOSK | {"for_each": [1, 2]})
    assert (finished.status, timed_calls) == ("ok", ["batch"])
    assert target.calls == ["batch", "registry-check", "registry-check"]


@pytest.mark.parametrize("is_signed_in", [True, False])
async def test_only_a_signed_out_account_costs_calls(target, machine, tmp_path, is_signed_in):
    machine["registry"] |= {r"HKEY_LOCAL_MACHINE\SOFTWARE\Show\1": VALUES}
    if is_signed_in:
        machine["registry"] |= {rf"HKEY_USERS\{KIOSK_SID}\Show": VALUES}
    finished = await run_tasks(target, tmp_path, *[OF_KIOSK, setting(1)] * 3)
    assert [task.status for task in finished] == ["ok"] * 6
    assert target.calls == ["batch", *["registry-check"] * (0 if is_signed_in else 3)]


async def test_batch_does_not_start_the_compiler(target):
    """The simulated PC has the type from the start, so this asks for another one."""
    library = load_script(SHARED, "lib/win32").text.replace("Preflight.Win32", "Preflight.Missing")
    check = script("compile", library + "Get-NativeApi")
    batch = Script(name="batch", text=check_batching._batch_text(), uses=(check,))
    reply = await target.call(batch, {"calls": [{"name": check.name, "params": {}}]})
    assert reply == {"results": ["postponed"]}


async def test_cancel_during_the_unload_still_unloads(target, machine):
    hang_once = """
        $dismount = ${function:Dismount-Hive}
        function Dismount-Hive($Mount) {
            if (-not (Test-Path C:/unloading)) { Set-Content C:/unloading ''; Start-Sleep 600 }
            & $dismount $Mount
        }
        Use-UserKey kiosk Show {}
    """
    body = load_script(SHARED, "lib/user-hive").text + hang_once
    call = asyncio.ensure_future(target.call(script("slow-unload", body), {}))
    await eventually(machine.path("C:/unloading").exists)
    call.cancel()
    await asyncio.wait([call])
    await eventually(lambda: not machine["mounts"])
