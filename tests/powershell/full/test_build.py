"""The expensive tests of ``../test_build.py``."""

from tests.powershell.test_build import TASK
from tests.powershell.test_build import pytestmark as pytestmark
from tests.support.build_histories import check_history


async def test_build_is_exact_and_nothing_else_is_changed_or_lost(bench, machine, tmp_path):
    calls = tmp_path / "calls"
    calls.touch()
    machine.install("preflight-app", f'echo "$1" >>{calls}')

    def restarts():
        return calls.read_text().count("hold")

    bench.change_context(ignored_warnings=["app_edits_saved"])
    await check_history(1, bench, tmp_path, machine.path("C:/Show"), TASK, restarts)
