"""Passphrases and secret variables in runs that have a console."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.secret_project import encrypt
from tests.tui.terminal import fixable_project, tmux

pytestmark = [
    pytest.mark.skipif(shutil.which("tmux") is None, reason="tmux is not installed"),
    pytest.mark.xdist_group("terminal"),
]

QUESTION = "Passphrase of the identity"


def create_project(folder: Path) -> list[str]:
    command = fixable_project(folder)
    line = ["ssh-keygen", "-q", "-a1", "-t", "ed25519", "-N", "open sesame"]
    subprocess.run([*line, "-f", str(folder / "key")], check=True)
    encrypt("hunter2-long", folder / "db.age", (folder / "key.pub").read_text().strip())
    secrets = {"identity": "key", "entries": {"db": {"file": "db.age"}}}
    config = (folder / "preflight.yml").read_text()
    (folder / "preflight.yml").write_text(f"{config}secrets: {json.dumps(secrets)}\n")
    path = folder / "fixable.yml"
    path.write_text(
        f"{path.read_text()}  - name: say\n    shell: {{cmd: echo, args: [secret:db]}}\n"
    )
    return command


def test_ctrl_c_at_the_prompt_starts_no_run(tmp_path: Path) -> None:
    command = create_project(tmp_path)
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        terminal.sees(QUESTION)
        terminal.keys("C-c")
        terminal.sees("exit code 130")
        terminal.assert_restored()
    assert not (tmp_path / ".preflight").exists()
