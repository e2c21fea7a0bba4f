"""The agent on a Windows target holds the machine's lock."""

import pytest
from msgspec.structs import replace

from preflight.targets.ssh.target import SshTarget
from tests.support.machine_locks import is_held, lock_of, wait_until_free
from tests.support.tcp_proxy import proxy
from tests.support.windows.machine import Machine
from tests.support.windows.targets import TRANSPORTS, open_target, ssh_host_of, windows_sshd


async def test_a_stalled_ssh_connection_gives_up_the_lock(tmp_path):
    with windows_sshd(Machine(tmp_path), "VersionAddendum for_Windows") as server:
        host = ssh_host_of(server)
        async with proxy(server.port) as line:
            through = replace(host, port=line.port, host_key_policy="insecure")
            async with SshTarget(through, heartbeat_s=1) as holder:
                await lock_of(holder, "holder").before_change()
                async with SshTarget(host) as other:
                    assert await is_held(other)
                    line.freeze()
                    await wait_until_free(other)
                line.cut()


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
