"""Memory use of large transfers, and clean-up after the controller is killed."""

from __future__ import annotations

import asyncio
import json
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.ssh_fixtures import CONFIGURATIONS, Servers, folder, servers
from tests.support.streams import (
    MIB,
    wait_for_listing,
    write_large,
    write_zeros,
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


@pytest.mark.tier("full", "ssh")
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


@pytest.mark.tier("full")
async def test_killed_controller_leaves_no_temporary_file(servers: Servers, folder: Path) -> None:
    (folder / "to").mkdir()
    (folder / "to").chmod(0o777)
    write_zeros(folder / "here", 100 * MIB)
    command = [*CHILD, "die", str(folder / "to" / "f"), str(folder / "here")]
    child = await asyncio.create_subprocess_exec(*command, *target_args("ssh", servers), cwd=ROOT)
    assert await child.wait() == -signal.SIGKILL
    await wait_for_listing(folder / "to")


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
