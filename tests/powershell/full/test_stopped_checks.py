"""The expensive tests of ``../test_stopped_checks.py``."""

import asyncio

import pytest

from preflight.module_support.windows.loading import SHARED, load_script
from preflight.run.task import check_batching
from tests.powershell.test_batches import patient_batches as patient_batches
from tests.powershell.test_batches import setting
from tests.powershell.test_stopped_checks import OF_KIOSK, VALUES
from tests.powershell.test_stopped_checks import pytestmark as pytestmark
from tests.powershell.test_stopped_checks import target as target
from tests.support.builtin_run import run_tasks
from tests.support.waiting import eventually
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.scripts import script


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
