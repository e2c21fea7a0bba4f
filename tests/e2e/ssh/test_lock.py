"""A machine's lock lasts exactly as long as its holder's SSH connection."""

import os

import pytest

from preflight.targets.ssh import shell
from tests.support.machine_locks import is_held, lock_of
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import ACCOUNTS, accounts_skip_reason, sshd

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


@pytest.fixture
def server(folder):
    (folder / "state").mkdir()
    os.chown(folder / "state", ACCOUNTS["free"], -1)
    with sshd(f"SetEnv XDG_STATE_HOME={folder}/state") as server:
        yield server


async def is_locked(server):
    async with ssh_target(server, "free") as target:
        return await is_held(target)


async def test_an_apply_takes_the_lock_again_after_its_computer_has_slept(server, monkeypatch):
    async with ssh_target(server, "free") as holder:
        lock = lock_of(holder, "holder")
        await lock.before_change()
        process, now = await holder.connection_process(), shell.time.time
        await holder.exec(f"kill -s KILL {process.pid}")  # it would end without heartbeats
        monkeypatch.setattr(shell.time, "time", lambda: now() + 60)
        await lock.before_change()
        assert await is_locked(server)


async def test_another_project_and_another_host_have_locks_of_their_own(server):
    async with ssh_target(server, "free") as first:
        await lock_of(first, "first").before_change()
        for name, project in ("there", "q"), ("elsewhere", "p"):
            async with ssh_target(server, "free", name=name) as second:
                lock = lock_of(second, "second", project)
                await lock.look()
                assert await lock.try_to_hold()
