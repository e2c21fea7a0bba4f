"""The expensive tests of ``../test_streams.py``."""

from __future__ import annotations

import asyncio
import signal
from pathlib import Path

from tests.e2e.cli.test_streams import CHILD, ROOT, target_args
from tests.support.ssh_fixtures import Servers
from tests.support.ssh_fixtures import folder as folder
from tests.support.ssh_fixtures import servers as servers
from tests.support.streams import MIB, wait_for_listing, write_zeros


async def test_killed_controller_leaves_no_temporary_file(servers: Servers, folder: Path) -> None:
    (folder / "to").mkdir()
    (folder / "to").chmod(0o777)
    write_zeros(folder / "here", 100 * MIB)
    command = [*CHILD, "die", str(folder / "to" / "f"), str(folder / "here")]
    child = await asyncio.create_subprocess_exec(*command, *target_args("ssh", servers), cwd=ROOT)
    assert await child.wait() == -signal.SIGKILL
    await wait_for_listing(folder / "to")
