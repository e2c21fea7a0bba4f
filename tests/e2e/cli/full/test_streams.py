"""The expensive tests of ``../test_streams.py``."""

from __future__ import annotations

import asyncio
import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.e2e.cli.test_streams import ROOT
from tests.support.ssh_fixtures import CONFIGURATIONS, Servers
from tests.support.ssh_fixtures import folder as folder
from tests.support.ssh_fixtures import servers as servers
from tests.support.streams import MIB, wait_for_listing, write_large, write_zeros

CHILD = [sys.executable, "-m", "tests.support.stream_child"]


def target_args(name: str, servers: Servers) -> list[str]:
    """Return the child process's arguments for the named configuration."""
    if name == "local":
        return []
    server = servers.get(*CONFIGURATIONS[name])
    return [str(server.port), server.me, str(server.key_file)]


async def test_killed_controller_leaves_no_temporary_file(servers: Servers, folder: Path) -> None:
    (folder / "to").mkdir()
    (folder / "to").chmod(0o777)
    write_zeros(folder / "here", 100 * MIB)
    command = [*CHILD, "die", str(folder / "to" / "f"), str(folder / "here")]
    child = await asyncio.create_subprocess_exec(*command, *target_args("ssh", servers), cwd=ROOT)
    assert await child.wait() == -signal.SIGKILL
    await wait_for_listing(folder / "to")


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
