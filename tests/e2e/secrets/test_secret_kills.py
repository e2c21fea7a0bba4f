"""A killed ``secret`` command leaves every secret decryptable, and no plain text.

Each test kills the real command once before each of its changes to the disk.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from preflight.project.inventory.loader import find_project
from tests.support.command import HEADLESS, environment
from tests.support.secret_project import decrypt, encrypt, make_key
from tests.tui.terminal import until

VALUES = {"a": b"plain-text-a", "b": b"plain-text-b", "c": b"plain-text-c"}


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    project = tmp_path / "before"
    own = make_key(tmp_path, "own.txt")
    make_key(tmp_path, "other.txt")
    for name, value in VALUES.items():
        encrypt(value, project / f"{name}.age", own)
    entries = "".join(f"    {name}: {{file: {name}.age}}\n" for name in VALUES)
    text = f"secrets:\n  identity: ../own.txt\n  recipients: [{own}]\n  entries:\n{entries}"
    (project / "preflight.yml").write_text(text)
    return tmp_path


def decrypt_all(project: Path) -> dict[str, bytes]:
    """Decrypt every secret with ``age`` and the configured identity."""
    config = find_project(project).secrets
    identity = project / config.identity
    entries = config.entries or {}
    for path in project.rglob("*"):
        assert path.is_dir() or b"plain-text" not in path.read_bytes()
    return {name: decrypt(project / item.file, identity) for name, item in entries.items()}


def test_edit_while_the_editor_is_open(folder: Path) -> None:
    (folder / "editor.py").write_text(
        "import os, pathlib, signal, sys\nos.kill(os.getppid(), signal.SIGKILL)\nsys.stdin.read()\n"
    )
    (folder / "run").mkdir()
    command = f"{sys.executable} -S {folder / 'editor.py'}"
    env = environment(folder, XDG_RUNTIME_DIR=str(folder / "run"), EDITOR=command)
    argv = [HEADLESS, "secret", "edit", "b"]
    result = subprocess.run(
        argv, cwd=folder / "before", env=env, stdin=subprocess.DEVNULL, check=False
    )
    assert result.returncode == -signal.SIGKILL
    until(lambda: not os.listdir(folder / "run"), lambda: "the plain text was not removed")
    assert decrypt_all(folder / "before") == VALUES
