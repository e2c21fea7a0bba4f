"""Background work survives as under plain ``ssh``, unless its command is unfinished."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.interfaces.target import Become
from tests.support.modules import Workbench, workbench
from tests.support.processes import (
    kill_and_wait,
    sleepers,
    unique_duration,
    wait_for_no_sleepers,
)
from tests.support.ssh_fixtures import ssh_over
from tests.support.sshd import Sshd, sudo_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

WAYS = {
    "plain": "./work &",
    "redirected": "./work >log 2>&1 &",
    "only stdout redirected": "./work >log &",
    "only stderr redirected": "./work 2>log &",
    "nohup": "nohup ./work &",
    "nohup redirected": "nohup ./work >log 2>&1 </dev/null &",
    "setsid": "setsid ./work &",
    "setsid forks": "setsid -f ./work",
    "double fork": "(./work &)",
    "delayed": "sleep 1 && ./work &",
    "output kept for later": "(./work >log 2>&1 && echo done) &",
    "pipeline": "./work 2>&1 | tee log &",
    "loop": "while :; do ./work; break; done &",
    "function": "start() { ./work; }; start &",
    "empty environment": "env -i ./work &",
    "disown": "bash -c './work & disown'",
    "job control": "bash -c 'set -m; ./work &'",
    "script logs itself": "bash -c 'exec > >(tee log) 2>&1; ./work &'",
    "script fails": "./work & trap 'exit 3' EXIT",
    "script is killed": "./work & trap 'kill -KILL $$' EXIT",
}
USERS = {"login": "", "root": "root", "other": "nobody"}

# It prints more than a pipe holds, so it survives only if something reads its output.
WORK = """#!/bin/sh
sleep {seconds}
seq 30000 && seq 30000 >&2 && touch survived
"""

each_way = pytest.mark.parametrize("way", WAYS)
each_user = pytest.mark.parametrize("user", USERS.values(), ids=USERS)


@pytest.fixture
def server(servers) -> Sshd:
    return servers.isolated()


@pytest.fixture
def seconds(folder) -> Iterator[str]:
    """Write the program ``work``, and return the duration of the ``sleep`` that holds it back."""
    duration = unique_duration()
    (folder / "work").write_text(WORK.format(seconds=duration))
    (folder / "work").chmod(0o755)
    yield duration
    kill_and_wait(*sleepers(duration))


@asynccontextmanager
async def bench_on(target, folder: Path, user: str) -> AsyncGenerator[Workbench]:
    """Without a ``target``, the bench is local."""
    async with default_timeout(), workbench(folder) as bench, AsyncExitStack() as stack:
        if target is not None:
            bench.change_context(target=await stack.enter_async_context(target))
        bench.change_context(become=Become(user=user) if user else None)
        yield bench


async def run(bench: Workbench, script: str) -> None:
    await bench.apply("shell", script=script, working_dir=str(bench.folder))


@pytest.mark.full_except("redirected-root")
@each_user
@each_way
async def test_lost_connection_kills_it(server, folder, seconds, way, user) -> None:
    async with proxy(server.port) as line:
        async with bench_on(ssh_over(line, server, "free"), folder, user) as bench:
            running = asyncio.create_task(run(bench, f"{WAYS[way]}\nsleep {seconds}"))
            await eventually(lambda: len(sleepers(seconds)) == 2)
            line.cut()
            with pytest.raises(TargetError, match="connection was lost"):
                await running
        await wait_for_no_sleepers(seconds)
