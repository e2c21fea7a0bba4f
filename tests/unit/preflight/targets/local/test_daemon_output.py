"""A daemon that keeps the output of the local script that started it."""

from __future__ import annotations

import os
from pathlib import Path

import psutil

from preflight.targets.local.target import LocalTarget
from tests.support.loop import in_loop
from tests.support.processes import start_daemon, until_exists, wait_for_exit
from tests.support.waiting import default_timeout, eventually


def readers_of(pipe: str) -> list[psutil.Process]:
    cats = (process for process in psutil.process_iter(["name"]) if process.info["name"] == "cat")
    return [cat for cat in cats if os.path.realpath(f"/proc/{cat.pid}/fd/0").endswith(pipe)]


@in_loop
async def test_daemon_survives_its_output_and_its_readers_end_with_it(tmp_path: Path) -> None:
    go, done = tmp_path / "go", tmp_path / "done"
    talk = "head -c 1000000 /dev/zero"
    daemon = f"sh -ec '{until_exists(go)}; {talk}; {talk} >&2; touch {done}'"
    script = f"{start_daemon(daemon)}\nreadlink /proc/$$/fd/1 /proc/$$/fd/2"
    async with default_timeout():
        try:
            pipes = (await LocalTarget("here").exec(script)).text.split()
            await eventually(lambda: all(map(readers_of, pipes)))
            readers = [reader for pipe in pipes for reader in readers_of(pipe)]
            for reader in readers:
                await eventually(lambda reader=reader: reader.num_fds() == 3)
                assert reader.cwd() == "/"
                assert "PREFLIGHT_OP" not in reader.environ()
        finally:
            go.touch()
        await eventually(done.exists)
        for reader in readers:
            await wait_for_exit(reader.pid)
