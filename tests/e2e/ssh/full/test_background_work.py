"""The expensive tests of ``../test_background_work.py``."""

from __future__ import annotations

import asyncio
import shlex

import pytest

from tests.e2e.ssh.test_background_work import WAYS, assert_work_survives, each_user, each_way
from tests.e2e.ssh.test_background_work import pytestmark as pytestmark
from tests.e2e.ssh.test_background_work import seconds as seconds
from tests.e2e.ssh.test_background_work import server as server
from tests.support.openssh import run_ssh, ssh_skip_reason
from tests.support.processes import sleepers
from tests.support.ssh_fixtures import ssh_target
from tests.support.system_shell import server_with_shell
from tests.support.waiting import default_timeout, eventually


@pytest.mark.skipif(bool(ssh_skip_reason()), reason=ssh_skip_reason() or "-")
@each_user
@each_way
async def test_survives_under_plain_ssh(server, folder, seconds, tmp_path, way, user) -> None:
    """``ssh`` stays connected for as long as a process holds its output."""
    script = f"cd {folder}\n{WAYS[way]}\necho $$ >pid"
    command = [*(["sudo", "-u", user] if user else []), "sh", "-c", script]
    login = ["-F", "none", "-i", str(server.key_file), "-p", str(server.port), "-l", "free"]
    login += ["-o", f"UserKnownHostsFile={server.known_hosts()}", server.address]
    async with default_timeout(), asyncio.TaskGroup() as group:
        group.create_task(asyncio.to_thread(run_ssh, tmp_path, *login, shlex.join(command)))
        await eventually((folder / "pid").exists)
        await assert_work_survives(folder, seconds)


async def test_many_commands_with_background_work_share_one_login(folder, seconds) -> None:
    """Each needs a new shell, and the server allows ten at once."""
    with server_with_shell("dash") as server:
        async with ssh_target(server, "free") as target:
            for _ in range(12):
                await target.exec(f"sleep {seconds} &")
        assert len(sleepers(seconds)) == 12
        assert (server.folder / "sshd.log").read_text().count("Accepted publickey") == 1
