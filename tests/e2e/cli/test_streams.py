"""Memory use of large transfers, and clean-up after the controller is killed."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.ssh_fixtures import folder, servers
from tests.support.streams import (
    MIB,
    write_large,
)

__all__ = ["folder", "servers"]
ROOT = Path(__file__).parents[3]

_FULL = r"""
set -e
mount -t tmpfs -o size=1m none "$1"
printf old >"$1/f"
"$2" -m tests.support.stream_child put "$1/f" "$3" 2>&1 || true
echo "left: $(ls -A "$1") $(cat "$1/f")"
"""


@pytest.mark.skipif(not shutil.which("unshare"), reason="unshare is not installed")
def test_full_local_disk_keeps_the_old_file(folder: Path) -> None:
    (folder / "disk").mkdir()
    write_large(folder / "here", 2 * MIB)
    enter = ["unshare", "--mount", "sh", "-c", _FULL, "sh"]
    command = [*enter, str(folder / "disk"), sys.executable, str(folder / "here")]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if "mount" in result.stderr or "unshare" in result.stderr:
        pytest.skip(f"cannot mount a private file system: {result.stderr}")
    assert "No space left on device" in result.stdout
    assert result.stdout.endswith("left: f old\n")
