"""An isolated SSH server whose mounts, including its ``/bin/sh``, a test can change."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Generator
from contextlib import contextmanager

import psutil
import pytest

from tests.support.sshd import Sshd, sshd
from tests.support.waiting import TIMEOUT_S

SYSTEM_SHELLS = ("dash", "bash", "busybox")


def entering(server: Sshd) -> list[str]:
    """Return the words that run a command as root on the server's machine, without SSH."""
    (listener,) = psutil.Process(server.process.pid).children()
    return ["nsenter", f"--target={listener.pid}", "--mount", "--pid"]


def run_on(server: Sshd, script: str) -> str:
    """Run a script as root on the server's machine, and return its output."""
    command = [*entering(server), "sh", "-ec", script]
    return subprocess.check_output(command, text=True, timeout=TIMEOUT_S)


@contextmanager
def server_with_shell(name: str, *lines: str) -> Generator[Sshd]:
    """Run a server on which ``/bin/sh`` is the program ``name``."""
    if not (program := shutil.which(name)):
        pytest.skip(f"{name} is not installed")
    with sshd(*lines, isolated=True) as server:
        run_on(server, f"mount --bind {program} /bin/sh")
        yield server
