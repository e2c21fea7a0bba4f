"""The expensive tests of ``../test_script_endings.py``."""

from __future__ import annotations

import asyncio

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.target import Become
from tests.e2e.ssh.test_script_endings import bench as bench
from tests.e2e.ssh.test_script_endings import finish_s as finish_s
from tests.e2e.ssh.test_script_endings import pytestmark as pytestmark
from tests.e2e.ssh.test_script_endings import run
from tests.e2e.ssh.test_script_endings import server as server
from tests.support.modules import Workbench, workbench
from tests.support.processes import kill_and_wait, sleepers, unique_duration, wait_for_sleeper
from tests.support.waiting import default_timeout, eventually


async def cancel_when_ready(bench: Workbench, script: str, **params: object) -> None:
    running = asyncio.create_task(run(bench, script, **params))
    async with default_timeout():
        await bench.wait_for_line("ready")
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running


async def test_script_without_a_first_line_can_run_itself_again(bench) -> None:
    script = '[ "$1" ] || exec flock lock "$0" again\necho "$1"\n(exit 3)\necho after'
    with pytest.raises(ModuleError, match="exit code 3"):
        await run(bench, script)
    assert bench.lines == [("out", "again")]


@pytest.mark.parametrize(
    ("script", "lines"),
    [
        ("echo data | tee >(sleep 1.5; cat >copy) >/dev/null", 1),
        ('exec > >(while read -r l; do echo "$(sleep 0.1)$l"; done >copy) 2>&1; seq 15', 15),
    ],
)
async def test_reader_of_a_pipe_may_finish(bench, script, lines) -> None:
    assert await run(bench, f"#!/bin/bash\n{script}") == []
    assert len((bench.folder / "copy").read_text().splitlines()) == lines


@pytest.mark.parametrize(
    ("finish_s", "script"),
    [
        (0, "echo data | tee >(sleep {} || cat >copy)"),
        (1000, "sleep {} | cat >copy &"),  # a reader with a writer is not waited for
    ],
)
async def test_reader_that_does_not_finish_keeps_running(bench, finish_s, script) -> None:
    seconds = unique_duration()
    try:
        assert await run(bench, f"#!/bin/bash\n{script.format(seconds)}") == []
        await wait_for_sleeper(seconds)
    finally:
        kill_and_wait(*sleepers(seconds))
    await eventually((bench.folder / "copy").exists)


@pytest.mark.parametrize("line", ["", "#!/bin/bash\n"])
async def test_own_exit_code_counts_after_a_signal_to_the_group(bench, line) -> None:
    script = f"""{line}trap 'trap "" TERM; kill 0' EXIT\nsleep 20 &\ntouch made"""
    await run(bench, script)
    (bench.folder / "made").unlink()
    await run(bench, script, creates="made")
    assert bench.lines == []
    check = await bench.check("shell", script=script, creates=str(bench.folder / "made"))
    assert not check.needs_change


async def test_cancelled_script_that_exits_with_0_stays_unfinished(bench) -> None:
    script = "#!/bin/bash\ntrap 'exit 0' TERM; touch made; sleep 1000 & echo ready; wait"
    await cancel_when_ready(bench, script, creates="made")
    check = await bench.check("shell", script=script, creates=str(bench.folder / "made"))
    assert "did not finish" in check.message


async def test_file_next_to_the_script_is_not_lost_silently(bench) -> None:
    script = '#!/bin/bash\ncd "$(dirname "$0")"; echo data >result.txt'
    (warning,) = await run(bench, script)
    assert "result.txt is deleted" in warning.text
    assert await run(bench, f"{script}; rm result.txt") == []


@pytest.mark.parametrize("user", ["nobody", "root"])
async def test_local_cancel_with_become_waits_for_a_trap(folder, user) -> None:
    script = "#!/bin/bash\ntrap 'sleep 0.4 && touch clean' EXIT; echo ready; sleep 1000"
    async with workbench(folder) as bench:
        bench.change_context(become=Become(user=user))
        await cancel_when_ready(bench, script)
    assert (folder / "clean").exists()
