"""The expensive tests of ``../test_completion.py``."""

from __future__ import annotations

import os
import pty
import select
import shutil
import subprocess
import time
from pathlib import Path

import pytest

from tests.e2e.cli.test_completion import folder as folder
from tests.e2e.cli.test_completion import shell_env
from tests.support.waiting import TIMEOUT_S


@pytest.mark.skipif(not shutil.which("zsh"), reason="zsh is not installed")
def test_zsh(folder: Path) -> None:
    (folder / "play.yml").touch()
    master, slave = pty.openpty()
    shell = subprocess.Popen(
        ["zsh", "-f", "-i"],
        cwd=folder,
        env=shell_env(folder),
        stdin=slave,
        stdout=slave,
        stderr=slave,
        start_new_session=True,
    )
    os.close(slave)

    def until(word: str) -> None:
        seen = ""
        deadline = time.monotonic() + TIMEOUT_S
        while word not in seen:
            assert time.monotonic() < deadline, seen
            if select.select([master], [], [], 1)[0]:
                seen += os.read(master, 4096).decode(errors="replace")

    try:
        os.write(
            master,
            b"autoload -U compinit; compinit -u -D; PS1=; source <(preflight completion zsh)\n",
        )
        os.write(master, b"echo rea''dy\n")
        until("ready\r\n")
        os.write(master, b"preflight inventory show lob\t")
        until("lobby ")
        os.write(master, b"\x15preflight apply play.\t")
        until("play.yml ")
        os.write(master, b"\x15preflight apply playb\t")
        until(r"my\ \$\(id\).yml ")
        os.write(master, b"\x15preflight apply site.yml --tags pa\t")
        until("page ")
    finally:
        shell.kill()
        shell.wait()
        os.close(master)
