"""``preflight/windows-app``: its launcher in Wine, and the action on the simulated machine."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.releases import launcher_of
from tests.support.waiting import wait_until
from tests.support.windows.apps import WineApp
from tests.support.wine import TIMEOUT_S, wine_prefix

pytestmark = pytest.mark.timeout(900)


def test_in_wine_start_takes_over_from_the_launcher_of_release_0_6(tmp_path):
    with wine_prefix(tmp_path / "prefix") as wine, ThreadPoolExecutor() as pool:
        program = "import time; print('serving'); time.sleep(900)"
        show = WineApp(wine, {"command": wine.python_exe, "args": ["-c", program]}, Healthy=0)
        script = show.folder.parent / "preflight-app.ps1"
        new_script = script.read_bytes()
        script.write_bytes(launcher_of("2554447", ".ps1"))

        def control(*args):
            return wine.run("cmd", "/c", "preflight-app", *args, "show", "2>&1").stdout

        with show.launcher() as old:
            show.wait_for("serving")
            script.write_bytes(new_script)
            assert control("health").startswith("show has been running")
            started = pool.submit(control, "start")
            assert old.wait(TIMEOUT_S) == 0
        wait_until(lambda: not (show.folder / "held").exists(), show.log, TIMEOUT_S)
        with show.launcher():  # in place of the Task Scheduler
            assert started.result() == "show is started\n"
            show.wait_for("serving", 2)
            assert sum(program in process.cmdline() for process in wine.processes()) == 1
            assert (show.folder.parent / "changed").read_bytes() == b""
