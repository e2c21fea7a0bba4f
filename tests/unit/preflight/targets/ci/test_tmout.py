"""Watchdog shells ignore an exported ``TMOUT`` when ``sh`` is bash."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path
from secrets import token_hex

import pytest

from preflight.targets.posix.kill import control_program
from preflight.targets.posix.shell import new_token

BASH = shutil.which("bash") or ""
pytestmark = pytest.mark.skipif(not BASH, reason="bash is not installed")


def environment(folder: Path) -> dict[str, str]:
    (folder / "sh").symlink_to(BASH)
    return {**os.environ, "TMOUT": "1", "PATH": f"{folder}:{os.environ['PATH']}"}


def test_control_shell_outlasts_tmout(tmp_path: Path) -> None:
    token, op = new_token(), token_hex(8)
    with subprocess.Popen(
        ["sh"], env=environment(tmp_path), stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as shell:
        assert shell.stdin
        assert shell.stdout
        shell.stdin.write(control_program(token).encode())
        shell.stdin.flush()
        start, _, server_pid = shell.stdout.readline().decode().rpartition(" ")
        assert start == f"\x1e{token} C"
        assert f"PPid:\t{shell.pid}\n" in Path(f"/proc/{int(server_pid)}/status").read_text()
        with pytest.raises(subprocess.TimeoutExpired):
            shell.wait(1.4)
        shell.stdin.write(f"K {op} - 0\n".encode())
        shell.stdin.flush()
        assert shell.stdout.readline() == f"\x1e{token} D {op} none\n".encode()
        shell.communicate(b"Q\n")
