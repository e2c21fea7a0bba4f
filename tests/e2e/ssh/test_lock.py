"""A machine's lock lasts exactly as long as its holder's SSH connection."""

import os

import pytest

from preflight.errors import NotStartedError
from preflight.interfaces.target import Become
from preflight.targets.ssh import shell
from tests.support.machine_locks import is_held, lock_of, wait_until_free
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.sshd import ACCOUNTS, accounts_skip_reason, sshd
from tests.support.tcp_proxy import proxy
from tests.support.waiting import eventually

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


async def lose_connection(line, target):
    line.cut()
    await eventually(lambda: not target._connections.is_open)


@pytest.mark.parametrize("end", ["cut", "stalled", "closed"])
async def test_the_lock_ends_with_the_connection_and_no_task_inherits_it(server, folder, end):
    # The first process keeps the work shell's output, so that the shell is replaced.
    daemon = f"(while [ -e {folder}/state ]; do sleep 0.2; done) &"
    heartbeat_s = 0.5 if end == "stalled" else 10
    async with (
        proxy(server.port) as line,
        ssh_over(line, server, "free", heartbeat_s=heartbeat_s) as holder,
    ):
        await lock_of(holder, "holder").before_change()
        work_shell = holder._session._pools[None].first
        first_pid = work_shell.pid
        for become in None, Become(), None:
            assert (await holder.exec(daemon, become=become)).exit_code == 0
        assert work_shell.pid != first_pid
        async with ssh_target(server, "free") as other:
            assert await is_held(other)
            if end == "closed":
                await holder.__aexit__(None, None, None)
            else:
                line.cut() if end == "cut" else line.freeze()
            await wait_until_free(other)
            assert not await is_held(other)
        line.cut()


@pytest.mark.parametrize("has_other_come", [False, True])
async def test_an_apply_takes_the_lock_again_after_a_lost_connection(server, has_other_come):
    async with proxy(server.port) as line, ssh_over(line, server, "free") as holder:
        lock = lock_of(holder, "holder")
        await lock.before_change()
        await lose_connection(line, holder)
        await lock.keep()
        assert line.connections == 1
        async with ssh_target(server, "free") as other:
            await wait_until_free(other)
            if has_other_come:
                await lock_of(other, "other").before_change()
                with pytest.raises(NotStartedError, match=r"\(run other\) has overlapped"):
                    await lock.before_change()
                return
        await holder.exec("true")
        await lock.keep()
        assert await is_locked(server)
        await lock.release()
        assert (lock.overlap, await is_locked(server)) == ("", False)


async def test_an_apply_takes_the_lock_again_after_its_computer_has_slept(server, monkeypatch):
    async with ssh_target(server, "free") as holder:
        lock = lock_of(holder, "holder")
        await lock.before_change()
        process, now = await holder.connection_process(), shell.time.time
        await holder.exec(f"kill -s KILL {process.pid}")  # it would end without heartbeats
        monkeypatch.setattr(shell.time, "time", lambda: now() + 60)
        await lock.before_change()
        assert await is_locked(server)


async def test_a_retry_of_the_holder_neither_waits_nor_fails_it(server):
    async with ssh_target(server, "free") as holder:
        lock = lock_of(holder, "holder")
        await lock.before_change()
        async with ssh_target(server, "free") as target:
            retry = lock_of(target, "retry", retried_run="holder")
            await retry.look()
            await retry.before_change()
            await lock.release()
            assert await is_locked(server)
            await retry.release()
    assert (lock.overlap, retry.overlap) == ("", "")


async def test_another_project_and_another_host_have_locks_of_their_own(server):
    async with ssh_target(server, "free") as first:
        await lock_of(first, "first").before_change()
        for name, project in ("there", "q"), ("elsewhere", "p"):
            async with ssh_target(server, "free", name=name) as second:
                lock = lock_of(second, "second", project)
                await lock.look()
                assert await lock.try_to_hold()
