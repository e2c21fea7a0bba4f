"""Explain why a plugin file cannot be executed, and how to fix it."""

from __future__ import annotations

import codecs
import errno
import os
import shutil
import sys
from pathlib import Path

BUSY_RETRY_DELAYS_S = [0.05] * 40
"""Retry delays, two seconds in total, for a file that a build or copy still has open."""

ON_WINDOWS = os.name == "nt"
SUFFIXES = (".exe", ".py")
"""Plugin file extensions on Windows. A Python script with a shebang needs none."""

_MAGICS = (
    b"#!",
    codecs.BOM_UTF8 + b"#",
    b"\x7fELF",
    b"\xcf\xfa\xed\xfe",
    b"\xca\xfe\xba\xbe",
    b"MZ",
)
_FIX_SHEBANG = ": install it, or correct the #! line"
_UNIX_LINE_ENDS = "its first line ends in a carriage return: save it with Unix line endings"


def is_busy(exc: BaseException | None) -> bool:
    """Return whether execution failed because the file is open for writing."""
    return isinstance(exc, OSError) and exc.errno == errno.ETXTBSY


def is_python(path: Path) -> bool:
    """Return whether a file is a Python script."""
    shebang = _shebang(path)
    return path.suffix.lower() == ".py" or b"python" in shebang or b"uv run" in shebang


def command_for(path: Path, *, windows: bool = ON_WINDOWS) -> list[str]:
    """Return the argv that starts a plugin. Windows ignores shebangs, so name Python there."""
    is_script = windows and path.suffix.lower() != ".exe"
    return [sys.executable, str(path)] if is_script else [str(path)]


def not_executable_reason(path: Path, *, windows: bool = ON_WINDOWS) -> str:
    """Return why an existing file cannot be executed, or an empty string if it can."""
    if windows:
        runnable = path.suffix.lower() in SUFFIXES or is_python(path)
        return "" if runnable else "neither an .exe nor a Python script"
    if os.access(path, os.X_OK):
        return ""
    if needs_chmod(path):
        return f"not executable: chmod +x {path}"
    if not _is_program(path):
        return "not a program: it has no #! line"
    return "execution denied: check its owner and the file system's mount options"


def needs_chmod(path: Path) -> bool:
    """Return whether an existing file is a program that nobody has the permission to execute."""
    return not ON_WINDOWS and _is_program(path) and not path.stat().st_mode & 0o111


def describe_start_error(exc: OSError, path: Path) -> str:
    """Return the cause of a failed start, with a hint."""
    if isinstance(exc, FileNotFoundError):
        if _shebang(path).endswith(b"\r\n"):
            return f"{path} can't be started: {_UNIX_LINE_ENDS}"
        interpreter = _interpreter(path)
        if interpreter is None:
            return f"{path} no longer exists; check with: plugin list"
        fix = _FIX_SHEBANG if _shebang(path) else ": build the plugin for this one"
        return f"{path} needs {interpreter}, which is not installed{fix}"
    if isinstance(exc, PermissionError):
        return f"{path} is not executable: chmod +x it, or check the mount options"
    if exc.errno == errno.ENOEXEC and _read_head(path).startswith(codecs.BOM_UTF8 + b"#!"):
        return (
            f"{path} can't be started: save it without a byte order mark, which hides its #! line"
        )
    if exc.errno == errno.ENOEXEC and not _is_program(path):
        return f"{path} has no #! line: begin the file with one, such as #!/usr/bin/env python3"
    if exc.errno == errno.ENOEXEC:
        return f"{path} can't run on the controller: built for another platform, or no #! line"
    if is_busy(exc):
        return f"{path} is still being written: retry when the build or copy has finished"
    return f"{path} can't be started: {exc.strerror or exc}"


def _read_head(path: Path) -> bytes:
    """Return the start of a file's first line, or empty bytes if it is unreadable."""
    try:
        with path.open("rb") as file:
            return file.readline(256)
    except OSError:
        return b""


def _shebang(path: Path) -> bytes:
    head = _read_head(path)
    return head if head.startswith(b"#!") else b""


def _is_program(path: Path) -> bool:
    """Return whether a file could be a script or a binary for any platform."""
    head = _read_head(path)
    return not head or head.startswith(_MAGICS)


def _interpreter(path: Path) -> str | None:
    """Describe the missing interpreter, or return None if ``path`` itself is gone."""
    if not os.path.exists(path):
        return None
    if not (shebang := _shebang(path)):
        return "a loader for another system"
    argv = shebang[2:].split()
    return f"the interpreter {argv[0].decode('utf-8', 'replace')}" if argv else "an interpreter"


def interpreter_of(path: Path) -> str:
    """Return the program that a file's first line names, directly or through ``env``, or ""."""
    program, *arguments = _shebang(path)[2:].decode(errors="replace").split() or [""]
    if os.path.basename(program) != "env":
        return program
    return next((arg for arg in arguments if not arg.startswith("-") and "=" not in arg), "")


def installed_python(path: Path) -> str | None:
    """Return the Python that a script starts with, or None if that is missing or left to uv."""
    if ON_WINDOWS:
        return sys.executable
    name = interpreter_of(path)
    return None if os.path.basename(name) == "uv" else shutil.which(name)


def env_failure_reason(path: Path) -> str:
    """Return why a ``/usr/bin/env`` shebang failed, or an empty string if it is not at fault."""
    shebang, name = _shebang(path), interpreter_of(path)
    if not name or os.path.basename(shebang[2:].split()[0]) != b"env":
        return ""
    if shebang.endswith(b"\r\n"):
        return _UNIX_LINE_ENDS
    if shutil.which(name):
        return ""
    return f"its #! line requires {name}, which is not on PATH{_FIX_SHEBANG}"
