"""Find out whether the Python that a plugin's first line names can run the SDK."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from contextlib import suppress
from functools import cache
from pathlib import Path

from preflight.plugins.exec_errors import installed_python, interpreter_of
from preflight.plugins.own_files import own_digests

_OLDEST_FOR_SDK = (3, 11)
_ANSWER_S = 2.0  # Python prints its version before it initializes, within milliseconds
# The probe gets only these variables, since others may be withheld from plugins.
_CHOOSES_PYTHON = re.compile(r"(PATH|HOME|DEVELOPER_DIR)$|(PYENV|ASDF|MISE|XDG|LD|DYLD)_")


def needs_our_python(path: Path) -> bool:
    """Return whether a plugin uses the SDK, but its Python is too old or not on the PATH."""
    name = interpreter_of(path)
    if not os.path.basename(name).startswith("python"):
        return False
    python = installed_python(path)
    is_unusable = _is_too_old(python) if python else name in ("python", "python3")
    return is_unusable and _uses_sdk(path)


@cache
def _is_too_old(python: str) -> bool:
    if os.path.realpath(python) == os.path.realpath(sys.executable):
        return False
    try:
        answer = subprocess.run(
            [python, "--version"],
            stdin=subprocess.DEVNULL,
            env={name: os.environ[name] for name in os.environ if _CHOOSES_PYTHON.match(name)},
            capture_output=True,
            timeout=_ANSWER_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired):  # the plugin's start reports what is wrong
        return False
    if version := re.match(rb"Python (\d+)\.(\d+)", answer.stdout or answer.stderr):
        return (int(version[1]), int(version[2])) < _OLDEST_FOR_SDK
    return b"xcode-select" in answer.stderr  # the placeholder on a Mac without the developer tools


def _uses_sdk(path: Path) -> bool:
    with suppress(OSError):
        folder = path.resolve().parent
        modules = [folder / name for name in own_digests(path) if name.endswith(".py")]
        return any(b"preflight_sdk" in file.read_bytes() for file in (path, *modules))
    return False
