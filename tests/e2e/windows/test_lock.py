"""The agent on a Windows target holds the machine's lock."""

import pytest

from tests.support.machine_locks import is_held, lock_of, wait_until_free
from tests.support.windows.machine import Machine
from tests.support.windows.targets import TRANSPORTS, open_target


@pytest.mark.full_for("winrm", "ssh")
@pytest.mark.parametrize("transport", TRANSPORTS)
async def test_applies_take_turns_and_the_lock_ends_with_the_agent(tmp_path, transport):
    machine = Machine(tmp_path)
    async with open_target(machine, transport) as first:
        lock = lock_of(first, "first")
        await lock.before_change()
        async with open_target(machine, transport) as second:
            assert await is_held(second)
            await lock_of(second, "second", if_locked="pass").before_change()
            await lock.release()
            assert "né's apply of it's.yml (run second) has overlapped" in lock.overlap
            await first.__aexit__(None, None, None)
            await first.__aenter__()
            assert await is_held(first)
        await wait_until_free(first)
        assert not await is_held(first)
