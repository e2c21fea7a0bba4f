"""Read the standard input of ``exec --stdin``, or find out that it would be lost without the flag.

Without the flag nothing is read, because that would drain the input of a ``while read`` loop.
"""

from __future__ import annotations

import io
import os
import stat
from collections.abc import Iterator
from pathlib import Path

from preflight.errors import ConfigError
from preflight.system.terminal import stdin_has_data
from preflight.warnings import NamedWarning, Warn

_MAX_BYTES = 2**30
_CHUNK_BYTES = 2**20
_TOO_LARGE = (
    "--stdin: the input must be at most 1 GiB, and fit in memory: "
    "save it in a file, and send that with --module file"
)
_ADVICE = "pass --stdin to send it to every machine, or add </dev/null if it is not meant for them"


def read_input() -> bytes:
    """Return all of standard input. Raises :class:`ConfigError`."""
    data = io.BytesIO()
    try:
        with open(0, "rb", closefd=False) as stream:
            while chunk := stream.read1(_CHUNK_BYTES):
                data.write(chunk)
                if data.tell() > _MAX_BYTES:
                    raise ConfigError(_TOO_LARGE)
        return data.getvalue()
    except MemoryError:
        raise ConfigError(_TOO_LARGE) from None
    except OSError as exc:
        raise ConfigError(f"--stdin: cannot read standard input: {exc.strerror or exc}") from exc


def refusals(script: str) -> Iterator[NamedWarning]:
    """Yield the error if the input is certainly meant for the ``sh`` script."""
    if not _is_pipe_or_file():
        return
    from preflight.scripting.stdin_use import stdin_reader

    if program := stdin_reader(script):
        problem = f"standard input is not passed to the command, so {program} would read nothing"
        yield Warn.STDIN_NOT_READ.saying(f"{problem}: {_ADVICE}")
    elif (warning := unread_input()) and not warning.is_advisory:
        yield warning


def unread_input() -> NamedWarning | None:
    """Return the warning if data is waiting. It is a guess if another program may read the data."""
    if not stdin_has_data():
        return None
    text = f"standard input is not passed to the command: {_ADVICE}"
    return Warn.STDIN_NOT_READ.saying(text, is_advisory=not _is_only_ours())


def _is_pipe_or_file() -> bool:
    try:
        mode = os.fstat(0).st_mode
    except OSError:
        return False
    return stat.S_ISFIFO(mode) or stat.S_ISREG(mode) or stat.S_ISSOCK(mode)


def _is_only_ours() -> bool:
    """Return whether the parent process is known to have another input. Only Linux tells."""
    parent = Path("/proc", str(os.getppid()))
    try:
        if (
            parent / "comm"
        ).read_bytes() == b"git\n":  # it feeds its hooks, whether they read or not
            return False
        return not os.path.samestat(os.fstat(0), (parent / "fd/0").stat())
    except OSError:
        return False
