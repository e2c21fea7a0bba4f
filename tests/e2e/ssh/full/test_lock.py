"""The expensive tests of ``../test_lock.py``."""

import asyncio
from itertools import count

from tests.e2e.ssh.test_lock import pytestmark as pytestmark
from tests.e2e.ssh.test_lock import server as server
from tests.support.machine_locks import lock_of
from tests.support.ssh_fixtures import ssh_target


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
