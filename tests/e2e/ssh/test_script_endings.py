"""What a script has started, written or signalled by the time it ends."""

from __future__ import annotations

import shutil
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from preflight.interfaces.target import Become
from preflight.targets.posix.background import FINISH_S, WAIT_FOR_READERS
from tests.support.modules import Workbench, workbench
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import Sshd, sudo_skip_reason
from tests.support.system_shell import server_with_shell
from tests.support.waiting import default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")


@pytest.fixture(scope="module", params=["local", "dash", "busybox"])
def server(request: pytest.FixtureRequest) -> Iterator[Sshd | None]:
    if request.param == "local":
        yield None
        return
    with server_with_shell(request.param) as running:
        (state := running.folder / "state").mkdir(exist_ok=True)  # for the marks of `creates`
        shutil.chown(state, running.home("free").stat().st_uid)
        yield running


@pytest.fixture
def finish_s() -> int:
    return FINISH_S


@pytest.fixture
async def bench(server, folder, finish_s, monkeypatch) -> AsyncIterator[Workbench]:
    functions = WAIT_FOR_READERS.replace(f"pf_finish_s={FINISH_S}", f"pf_finish_s={finish_s}")
    for module in ("posix", "local"):
        monkeypatch.setattr(f"preflight.targets.{module}.shell.WAIT_FOR_READERS", functions)
    monkeypatch.setattr("preflight.targets.local.shell.FINISH_S", finish_s)
    async with workbench(folder) as bench:
        if server is None:
            yield bench
            return
        async with ssh_target(server) as target:
            bench.change_context(target=target)
            yield bench


async def run(bench: Workbench, script: str, **params: object) -> list[object]:
    """Run a script in the bench's folder, and return its warnings."""
    warnings = []
    bench.change_context(on_warning=warnings.append)
    async with default_timeout():
        await bench.apply("shell", script=script, working_dir=str(bench.folder), **params)
    return warnings


@pytest.mark.parametrize(
    "start", ['nohup "$0" worker', 'setsid "$0" worker', '(sleep 1.5; "$0" worker)']
)
async def test_file_stays_until_the_background_worker_has_ended(bench, start) -> None:
    script = f"""#!/bin/bash
        if [ "$1" = worker ]; then touch worked; exit; fi
        echo "$0"
        {start} >/dev/null 2>&1 &"""
    assert await run(bench, script) == []
    await eventually((bench.folder / "worked").exists)
    await eventually(lambda: not Path(bench.lines[0][1]).parent.exists())


async def test_local_account_can_open_its_input(folder) -> None:
    async with default_timeout(), workbench(folder) as bench:
        bench.change_context(become=Become(user="nobody"))
        assert (await bench.ctx.exec("cat /dev/stdin", stdin=b"x\n")).text == "x\n"
