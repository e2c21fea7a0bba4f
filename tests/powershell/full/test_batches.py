"""The expensive tests of ``../test_batches.py``."""

from tests.powershell.test_batches import Borrowed
from tests.powershell.test_batches import patient_batches as patient_batches
from tests.powershell.test_batches import pytestmark as pytestmark
from tests.support.builtin_run import run_tasks


async def test_next_check_travels_with_a_change(shared_target, machine, tmp_path):
    """Each task undoes the one before it, so a check that ran early would find nothing to do."""
    show, script = {"path": r"C:\Show"}, {"script": r"New-Item -Type Directory C:/Show"}
    remove = {"directory": show | {"ensure": "absent"}}
    tasks = {"directory": show}, remove, {"powershell": script}, remove, {"directory": show}
    target = Borrowed(shared_target)
    finished = await run_tasks(target, tmp_path, *tasks)
    assert [task.status for task in finished] == ["changed"] * 5
    assert target.calls.count("batch") == 1
