"""The expensive tests of ``../test_lock.py``."""

from msgspec.structs import replace

from preflight.targets.ssh.target import SshTarget
from tests.support.machine_locks import is_held, lock_of, wait_until_free
from tests.support.tcp_proxy import proxy
from tests.support.windows.machine import Machine
from tests.support.windows.targets import ssh_host_of, windows_sshd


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
