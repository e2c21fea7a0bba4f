"""The inspection of a path returns a file's exact bytes, whether the shell or cat reads them."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.paths.inspection import ANY, parse_path, path_script

SHELLS = {"dash": ["dash"], "bash": ["bash", "--posix"], "busybox": ["busybox", "sh"]}
TEXTS = [b"a=1\n", b"no end", b"\n\n", b" \ta\\\nb\\n %s $x `y` * \r\n\n", "größe\n".encode()]
OTHERS = [
    b"",
    b"\0",
    b"a\0b\n",
    "ä\0\n".encode(),
    b"\xc3\nb\n",
    bytes(range(256)),
    bytes(range(1, 256)),
    *(b"x" * size for size in (2047, 2048, 2049)),
]


def content_of(path: Path, shell: str, first: str = "") -> bytes | None:
    if not shutil.which(SHELLS[shell][0]):
        pytest.skip(f"{shell} is not installed")
    ctx = cast("TaskContext", SimpleNamespace(unapplied=()))
    script = first + path_script(str(path), ctx, sha256=ANY)
    done = subprocess.run([*SHELLS[shell], "-c", script], capture_output=True, check=True)
    return parse_path(str(path), ExecResult(stdout=done.stdout)).content


@pytest.mark.parametrize("shell", SHELLS)
def test_content_is_exact(tmp_path: Path, shell: str) -> None:
    for content in (*TEXTS, *OTHERS):
        (tmp_path / "file").write_bytes(content)
        assert content_of(tmp_path / "file", shell) == content


@pytest.mark.parametrize("shell", SHELLS)
def test_short_text_needs_no_cat(tmp_path: Path, shell: str) -> None:
    for content in TEXTS:
        (tmp_path / "file").write_bytes(content)
        assert content_of(tmp_path / "file", shell, "cat() { return 1; }\n") == content


def test_content_is_no_argument_of_a_program(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("hunter2")
    program = tmp_path / "printf"
    program.write_text(
        f'#!/bin/sh\necho "$@" >>{tmp_path}/arguments\nexec {shutil.which("printf")} "$@"\n'
    )
    program.chmod(0o755)
    without_builtin = f"enable -n printf; PATH={tmp_path}:$PATH\n"
    assert content_of(tmp_path / "file", "bash", without_builtin) == b"hunter2"
    assert "hunter2" not in (tmp_path / "arguments").read_text()
