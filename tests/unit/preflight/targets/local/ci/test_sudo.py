"""Local ``become`` with the real sudo."""

from __future__ import annotations

import asyncio
import io
import os
import shutil
import stat
import subprocess
from collections.abc import Generator
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.interfaces.target import Become, KillReport
from preflight.targets.local.shell import stdin_loader
from preflight.targets.local.target import LocalTarget
from tests.support.loop import in_loop
from tests.support.processes import sleepers, unique_duration, wait_for_sleeper
from tests.support.ssh_fixtures import open_folder
from tests.support.waiting import default_timeout

NOBODY = Become(user="nobody")
NOBODY_ID = 65534
needs_sudo = pytest.mark.skipif(
    os.getuid() != 0 or not shutil.which("sudo"), reason="needs root, and sudo"
)


@pytest.fixture
def folder() -> Generator[Path]:
    with open_folder() as path:
        yield path


@needs_sudo
@in_loop
async def test_script_and_variables_arrive_unchanged() -> None:
    script = "printf '%s|' \"$S\" ' a  b ' 'back\\slash \\n' \"it's\" é '$HOME'\nprintf x\n\n"
    result = await LocalTarget("box").exec(script, env={"S": "1 '2'\n\"3\""}, become=NOBODY)
    assert result.text == "1 '2'\n\"3\"| a  b |back\\slash \\n|it's|é|$HOME|x"
    assert (await LocalTarget("box").exec("", become=NOBODY)).exit_code == 0
    assert (await LocalTarget("box").exec("if", become=NOBODY)).exit_code == 2


@needs_sudo
@pytest.mark.usefixtures("long_grace")
def test_cancel_completes_when_sudo_hangs(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """sudo hangs like this when its account directory is down."""
    for name in ("_SIGNAL_S", "_KILL_SCRIPT_S"):
        monkeypatch.setattr(f"preflight.targets.local.shell.{name}", 0.2)
    hangs = folder / "hangs"
    (folder / "sudo").write_text(
        f'#!/bin/sh\n[ ! -e {hangs} ] || exec sleep 300\nexec {shutil.which("sudo")} "$@"\n'
    )
    (folder / "sudo").chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}:{os.environ['PATH']}")

    @in_loop
    async def test() -> None:
        seconds, reports = unique_duration(), list[KillReport]()
        async with default_timeout():
            running = asyncio.ensure_future(
                LocalTarget("box").exec(f"sleep {seconds}", on_kill=reports.append, become=NOBODY)
            )
            await wait_for_sleeper(seconds)
            hangs.touch()
            running.cancel()
            with pytest.raises(asyncio.CancelledError):
                await running
        assert sleepers(seconds) == []
        assert [report.survivors for report in reports] == [[]]

    test()


@pytest.mark.parametrize("cut", [1, 30, 60])
def test_truncated_script_does_not_run(cut: int) -> None:
    boot, program = stdin_loader("echo one; echo two; echo three; echo four; echo five", {})
    result = subprocess.run(
        ["sh", "-c", boot], input=program[:-cut], capture_output=True, check=False
    )
    assert (result.returncode, result.stdout) == (126, b"")


@pytest.mark.skipif(os.getuid() != 0, reason="needs root, to give files away")
@in_loop
async def test_owner_and_special_bits_are_kept(folder: Path) -> None:
    path = folder / "f"
    path.write_bytes(b"old")
    os.chown(path, 47001, 47002)
    path.chmod(0o6751)
    target = LocalTarget("box")
    await target.put_file(str(path), b"new")
    status = path.stat()
    assert (status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode)) == (47001, 47002, 0o6751)
    await target.put_file(str(path), b"new", mode=0o4755)
    status = path.stat()
    assert (status.st_uid, stat.S_IMODE(status.st_mode)) == (47001, 0o4755)


@needs_sudo
@in_loop
async def test_private_file_and_setuid_bit_never_pass_to_another_owner(folder: Path) -> None:
    """Cover both the direct write and the one through sudo."""
    target = LocalTarget("box")

    async def put_as_nobody() -> None:
        await asyncio.to_thread(int)  # import its modules while they are still readable
        os.seteuid(NOBODY_ID)
        try:
            await target.put_file(str(folder / "calls"), io.BytesIO(b"new"))
        finally:
            os.seteuid(0)

    for name in ("calls", "shell"):
        (folder / name).write_bytes(b"old")
        (folder / name).chmod(0o600)
    with pytest.raises(TargetError, match="belongs to another account"):
        await put_as_nobody()
    with pytest.raises(TargetError, match="belongs to another account"):
        await target.put_file(str(folder / "shell"), b"new", become=NOBODY)
    assert [file.read_bytes() for file in folder.iterdir()] == [b"old", b"old"]
    for name in ("calls", "shell"):
        (folder / name).chmod(0o6755)
    await put_as_nobody()
    await target.put_file(str(folder / "shell"), b"new", become=NOBODY)
    for name in ("calls", "shell"):
        status = (folder / name).stat()
        assert (status.st_uid, stat.S_IMODE(status.st_mode)) == (NOBODY_ID, 0o755)
