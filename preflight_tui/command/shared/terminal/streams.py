"""Make the standard streams usable, even if they are closed, full or not UTF-8."""

from __future__ import annotations

import contextlib
import io
import os
import sys
from collections.abc import Callable
from typing import TextIO

from preflight.system.terminal import prepare


def with_streams(command: Callable[[], int]) -> int:
    """Run ``command`` with usable standard streams and return its exit code.

    Characters that cannot be encoded are escaped. A failed write to stdout makes the exit code
    non-zero, and is reported unless the reader closed the pipe.
    """
    _prepare_streams()
    prepare()
    code = 0
    try:
        code = command()
        sys.stdout.flush()
    except BrokenPipeError:
        silence(sys.stdout)
        code = code or 1
    except OSError as exc:
        silence(sys.stdout)
        code = code or 1
        with contextlib.suppress(OSError):
            print(f"cannot write the result: {exc.strerror or exc}", file=sys.stderr)
    try:
        sys.stderr.flush()
    except OSError:
        silence(sys.stderr)
    return code


def _prepare_streams() -> None:
    """Open the null device for closed streams, so that no other file gets their descriptors."""
    while (fd := os.open(os.devnull, os.O_RDWR)) <= 2:
        os.set_inheritable(fd, True)
    os.close(fd)
    for name, number in (("stdin", 0), ("stdout", 1), ("stderr", 2)):
        stream = getattr(sys, name)
        if stream is None:
            mode = "r" if number == 0 else "w"
            setattr(sys, name, os.fdopen(number, mode, encoding="utf-8", closefd=False))
        elif number and isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def silence(stream: TextIO) -> None:
    """Redirect a stream, including its buffered data, to the null device."""
    with contextlib.suppress(OSError, ValueError):
        null = os.open(os.devnull, os.O_WRONLY)
        os.dup2(null, stream.fileno())
        os.close(null)
