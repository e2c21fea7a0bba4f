"""A check that may be stopped at any moment does nothing that it would have to clean up."""

import pytest

from preflight.interfaces.target import Script
from preflight.module_support.windows.loading import SHARED, load_script
from preflight.run.task import check_batching
from tests.powershell.test_batches import Borrowed, setting
from tests.powershell.test_batches import patient_batches as patient_batches
from tests.support.builtin_run import run_tasks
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


async def test_batch_does_not_start_the_compiler(target):
    """The simulated PC has the type from the start, so this asks for another one."""
    library = load_script(SHARED, "lib/win32").text.replace("Preflight.Win32", "Preflight.Missing")
    check = script("compile", library + "Get-NativeApi")
    batch = Script(name="batch", text=check_batching._batch_text(), uses=(check,))
    reply = await target.call(batch, {"calls": [{"name": check.name, "params": {}}]})
    assert reply == {"results": ["postponed"]}
