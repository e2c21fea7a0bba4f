"""Memory use of large transfers, and clean-up after the controller is killed."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.ssh_fixtures import CONFIGURATIONS, Servers, folder, servers
from tests.support.streams import (
    MIB,
    write_large,
)

__all__ = ["folder", "servers"]
ROOT = Path(__file__).parents[3]
CHILD = [sys.executable, "-m", "tests.support.stream_child"]

_FULL = r"""
set -e
mount -t tmpfs -o size=1m none "$1"
printf old >"$1/f"
"$2" -m tests.support.stream_child put "$1/f" "$3" 2>&1 || true
echo "left: $(ls -A "$1") $(cat "$1/f")"
"""


def target_args(name: str, servers: Servers) -> list[str]:
    """Return the child process's arguments for the named configuration."""
    if name == "local":
        return []
    server = servers.get(*CONFIGURATIONS[name])
    return [str(server.port), server.me, str(server.key_file)]


@pytest.mark.full_for("ssh")
@pytest.mark.parametrize("name", ["local", "ssh"])
def test_large_file_uses_bounded_memory(servers: Servers, folder: Path, name: str) -> None:
    source, dest = folder / "here", folder / "there"
    digest = write_large(source, 32 * MIB)
    command = [*CHILD, "both", str(dest), str(source), *target_args(name, servers)]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    report = json.loads(result.stdout)
    assert report["digest"] == digest
    assert (report["put_kib"] < 18 * 1024, report["got_kib"] < 18 * 1024) == (True, True), report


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
