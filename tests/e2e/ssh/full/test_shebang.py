"""Scripts with a ``#!`` line, over a real sshd, with sudo and ``noexec`` temporary folders."""

from __future__ import annotations

import asyncio
import os
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from preflight.interfaces.target import Become
from tests.support.modules import workbench
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import Sshd, sshd, sudo_skip_reason
from tests.support.waiting import default_timeout

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

# Each script prints its user, its argument, a variable and its own path, and then waits.
SCRIPTS = {
    "bash": """#!/bin/bash
[[ hunter2 ]] && echo "ready $EUID $1 $WORD $0"
sleep 1000""",
    "python": """#!/usr/bin/env python3
import os, sys, time  # hunter2
print("ready", os.geteuid(), sys.argv[1], os.environ["WORD"], __file__, flush=True)
time.sleep(1000)""",
    "node": """#!/usr/bin/env node
console.log("ready", `${process.geteuid()}`, process.argv[2], process.env.WORD, __filename)
setTimeout(() => "hunter2", 1e6)""",
}
CANCEL_S = 0.25


@pytest.fixture(scope="module")
def server() -> Iterator[Sshd]:
    """A server in whose mount namespace every temporary folder is noexec."""
    with sshd() as running:
        namespace = os.readlink(f"/proc/{running.process.pid}/ns/mnt")
        assert namespace != os.readlink("/proc/self/ns/mnt")
        mount = """for place in /tmp /dev/shm /var/tmp /run; do
            mount --bind $place $place && mount -o remount,bind,noexec $place || exit
        done"""
        enter = ["nsenter", "--mount", f"--target={running.process.pid}"]
        subprocess.run([*enter, "sh", "-c", mount], check=True)
        yield running


async def seconds_to_cancel(server: Sshd, folder: Path, script: str) -> float:
    """Run a script as root, cancel it, and return how soon nothing of it was left."""
    async with workbench(folder) as bench, ssh_target(server, "free") as target:
        probe = await target.exec("cp /bin/true /tmp/$$.x; /tmp/$$.x; echo $?; rm /tmp/$$.x")
        assert probe.text == "126\n"
        bench.change_context(target=target, become=Become(user="root"))
        running = asyncio.create_task(
            bench.apply("shell", script=script, args=["first"], env={"WORD": "second"})
        )
        async with default_timeout():
            await bench.wait_for_line("ready")
        *words, file = bench.lines[0][1].split()
        assert words == ["ready", "0", "first", "second"]
        assert file.startswith("/tmp/")
        commands = [process.command for process in server.processes()]
        assert any(file in command for command in commands)
        assert not any("hunter2" in command for command in commands)

        begin = time.monotonic()
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running
        elapsed = time.monotonic() - begin
        commands = [process.command for process in server.processes()]
        assert not any(file in command or command == "sleep 1000" for command in commands)
        assert not os.path.exists(os.path.dirname(file))
        return elapsed


@pytest.mark.parametrize("language", SCRIPTS)
async def test_script_runs_and_is_gone_after_a_cancel(server, tmp_path, language) -> None:
    # Load only ever adds time, so one quick cancel shows that preflight itself does not wait.
    times: list[float] = []
    while len(times) < 20 and min(times, default=CANCEL_S) >= CANCEL_S:
        times.append(await seconds_to_cancel(server, tmp_path, SCRIPTS[language]))
    assert min(times) < CANCEL_S
