"""The expensive tests of ``../test_lock.py``."""

import asyncio
from itertools import count

import pytest

from preflight.errors import NotStartedError
from preflight.interfaces.target import Become
from tests.e2e.ssh.test_lock import is_locked
from tests.e2e.ssh.test_lock import pytestmark as pytestmark
from tests.e2e.ssh.test_lock import server as server
from tests.support.machine_locks import is_held, lock_of, wait_until_free
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.tcp_proxy import proxy
from tests.support.waiting import eventually


async def test_applies_that_come_at_once_never_hold_the_lock_together(server):
    holders, turns = set(), count()

    async def apply(run):
        while True:
            async with ssh_target(server, "free") as target:
                lock = lock_of(target, run)
                if await lock.try_to_hold():
                    assert not holders
                    holders.add(run)
                    await target.exec("true")
                    holders.remove(run)
                    await lock.release()
                    assert not lock.overlap
                    return next(turns)
                await lock.wait()

    assert sorted(await asyncio.gather(*(apply(str(run)) for run in range(6)))) == [*range(6)]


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
