"""The expensive tests of ``../ci/test_tmout.py``."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tests.unit.preflight.targets.ci.test_tmout import environment
from tests.unit.preflight.targets.ci.test_tmout import pytestmark as pytestmark

_LONG = """
import asyncio
from preflight.targets.local.target import LocalTarget
done = asyncio.run(LocalTarget("box").exec("sleep 1.4; echo on"))
print(done.exit_code, done.text, end="")
"""


def test_script_outlasts_tmout(tmp_path: Path) -> None:
    result = subprocess.run(
        [sys.executable, "-c", _LONG], env=environment(tmp_path), capture_output=True, check=True
    )
    assert result.stdout == b"0 on\n"
