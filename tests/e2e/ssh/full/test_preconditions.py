"""The expensive tests of ``../test_preconditions.py``."""

import asyncio
import os
import random
import signal
from contextlib import suppress

import pytest

from preflight.events import TaskStarted
from tests.e2e.ssh.test_preconditions import patient_batches as patient_batches
from tests.support.builtin_run import run_tasks
from tests.support.ssh_fixtures import ssh_target


@pytest.mark.parametrize("seed", range(12))
async def test_kill_at_a_random_moment_tears_and_loses_no_file(servers, folder, seed):
    rng, server, room = random.Random(seed), servers.get(), folder / "room"
    if not server.isolated:
        pytest.skip("the server's processes cannot be told from others")
    room.mkdir()
    room.chmod(0o777)
    old, new, tasks = {}, {}, []
    for name in "abcdefgh":
        new[name] = rng.randbytes(rng.choice([100, 30_000, 200_000]))
        (folder / name).write_bytes(new[name])
        tasks.append({"file": {"dest": f"{room}/{name}", "src": f"{folder}/{name}"}})
        if rng.random() < 0.3:
            old[name] = b"old"
            (room / name).write_bytes(b"old")
            (room / name).chmod(0o666)
    victim, fuses = str(rng.randrange(len(tasks) - 1)), []

    def kill():
        for process in server.processes():
            with suppress(ProcessLookupError):
                os.kill(process.pid, signal.SIGKILL)

    def light_fuse(event):
        if isinstance(event, TaskStarted) and (event.task, event.phase) == (victim, "apply"):
            fuses.append(asyncio.get_running_loop().call_later(rng.uniform(0, 0.03), kill))

    finished = await run_tasks(ssh_target(server), folder, *tasks, sink=light_fuse)
    (fuse,) = fuses
    fuse.cancel()
    found = {name: (room / name).read_bytes() for name in new if (room / name).exists()}
    assert found.items() <= old.items() | new.items()
    assert old.keys() <= found.keys()
    for name, task in zip(new, finished, strict=True):
        assert task.status != "changed" or found[name] == new[name]
    await run_tasks(ssh_target(server), folder, *tasks)
    assert {name: (room / name).read_bytes() for name in new} == new
