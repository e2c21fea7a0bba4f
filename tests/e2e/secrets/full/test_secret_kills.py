"""The expensive tests of ``../test_secret_kills.py``."""

from __future__ import annotations

import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from preflight.project.inventory.loader import find_project
from tests.e2e.secrets.test_secret_kills import VALUES, decrypt_all
from tests.e2e.secrets.test_secret_kills import folder as folder
from tests.support.command import environment
from tests.support.preloaded import PreloadedProcess
from tests.tui.terminal import until

# An audit hook sees every change before it happens.
HOOK = """
import os, signal, sys
sys.dont_write_bytecode = True
left = {kill_at}
CHANGES = {{"os.rename", "os.remove", "os.mkdir", "os.truncate", "subprocess.Popen"}}
def hook(event, args):
    global left
    opens = event == "open" and isinstance(args[2], int) and args[2] & (os.O_WRONLY | os.O_RDWR)
    if (event in CHANGES or opens) and not str(args[0]).startswith("/dev/"):
        left -= 1
        if left == 0:
            os.kill(os.getpid(), signal.SIGKILL)
sys.addaudithook(hook)
"""

EDITED = b"plain-text-edited"


def kill_at_each_step(folder: Path, *args: str, stdin: bytes = b"", **more: str) -> Iterator[Path]:
    """Yield the project after each kill, and finally after a complete run."""
    project, run = folder / "now", folder / "run"
    for count in range(1, 200):
        shutil.rmtree(project, ignore_errors=True)
        shutil.copytree(folder / "before", project)
        run.mkdir(exist_ok=True)
        env = environment(folder, XDG_RUNTIME_DIR=str(run), **more)
        hook = HOOK.format(kill_at=count)
        with PreloadedProcess(["secret", *args], project, env, first=hook) as command:
            _, stderr = command.communicate(stdin)
        assert command.returncode in (0, -signal.SIGKILL), stderr.decode()
        until(lambda: not any(run.iterdir()), lambda: f"{list(run.iterdir())} was not removed")
        yield project
        if command.returncode == 0:
            assert count > 2, "the command was never killed"
            return
    raise AssertionError("the command never completed")


def test_encrypt(folder: Path) -> None:
    states: list[dict[str, bytes]] = []
    for args in (["a"], ["new"]):
        for project in kill_at_each_step(folder, "encrypt", *args, "--from-stdin", stdin=EDITED):
            states.append(decrypt_all(project))
            changed = {name: item for name, item in states[-1].items() if VALUES.get(name) != item}
            assert changed in ({}, {args[0]: EDITED})
        assert states[-1] == {**VALUES, args[0]: EDITED}


def test_rekey_to_another_identity(folder: Path) -> None:
    other = subprocess.run(
        ["age-keygen", "-y", folder / "other.txt"], capture_output=True, text=True, check=True
    ).stdout.strip()
    args = ("rekey", "--identity", "../other.txt", "--recipient", other)
    identities = [
        find_project(project).secrets.identity
        for project in kill_at_each_step(folder, *args)
        if decrypt_all(project) == VALUES or pytest.fail("a secret is lost")
    ]
    assert identities[0] != identities[-1]


def test_edit(folder: Path) -> None:
    script = f"import pathlib, sys; pathlib.Path(sys.argv[1]).write_bytes({EDITED!r})"
    (folder / "editor.py").write_text(script)
    command = f"{sys.executable} -S {folder / 'editor.py'}"
    states = [
        decrypt_all(project) for project in kill_at_each_step(folder, "edit", "b", EDITOR=command)
    ]
    assert all(item in (VALUES, {**VALUES, "b": EDITED}) for item in states)
    assert states[-1]["b"] == EDITED
