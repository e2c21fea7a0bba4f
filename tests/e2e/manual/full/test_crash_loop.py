"""The expensive tests of ``../test_crash_loop.py``."""

import shutil
import subprocess

from tests.e2e.manual.test_crash_loop import health_of
from tests.e2e.manual.test_crash_loop import pytestmark as pytestmark


def test_a_player_that_has_just_restarted_is_unhealthy(tmp_path):
    program = shutil.copy("/bin/cat", tmp_path / "young-player")
    with subprocess.Popen([program], stdin=subprocess.PIPE):
        assert subprocess.check_output(["pgrep", "-x", "young-player"])
        assert "pgrep ended with exit code 1" in health_of(tmp_path, "young-player", code=1)
