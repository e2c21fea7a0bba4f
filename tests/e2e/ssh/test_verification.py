"""A written file is read back once, and a change right after the write is noticed."""

from __future__ import annotations

import os
import shutil
import subprocess
from contextlib import ExitStack

import pytest

from tests.support.builtin_run import run_tasks
from tests.support.modules import CountedTarget
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import ACCOUNTS, accounts_skip_reason, sshd

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


@pytest.mark.parametrize("transport", ["ssh", "local"])
async def test_mount_point_keeps_its_content_on_a_full_disk(folder, transport):
    disk, location = folder / "disk", folder / "copy"
    disk.mkdir()
    location.touch()
    with ExitStack() as stack:
        stack.callback(subprocess.run, ["umount", "--lazy", location, disk], check=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16k", "none", disk], check=True)
        (disk / "file").write_text("precious")
        subprocess.run(["mount", "--bind", disk / "file", location], check=True)
        server = stack.enter_context(sshd())
        shutil.chown(disk / "file", ACCOUNTS[server.me])

        async def write(content):
            target = ssh_target(server) if transport == "ssh" else CountedTarget()
            task = {"file": {"dest": str(location), "content": content}}
            (finished,) = await run_tasks(target, folder, task)
            assert sorted(os.listdir(folder)) == ["copy", "disk"]
            return finished

        assert "No space left on device" in (await write("a" * 40_000)).error
        assert location.read_text() == "precious"
        assert ((await write("fits")).status, location.read_text()) == ("changed", "fits")
