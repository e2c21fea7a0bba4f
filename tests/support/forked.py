"""Start Python scripts by forking a preloaded server.

Interpreter startup is nine tenths of a small plugin's run time. ``subprocess`` still gets a real
child, with its own pid, session, working directory, environment, streams and exit status.
"""

from __future__ import annotations

import atexit
import ctypes
import json
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:  # also imported outside pytest
    import pytest

_SERVER = Path(__file__).with_name("fork_server.py")
_PR_SET_CHILD_SUBREAPER = 36  # adopt orphaned descendants
_lock = threading.Lock()


def fork_scripts(monkeypatch: pytest.MonkeyPatch, shebang: str, module: str) -> None:
    """Fork all scripts with this shebang from a server that has imported the sibling ``module``."""
    if sys.platform != "linux":  # only Linux lets us adopt the server's child
        return
    server, fork_exec = _server(shebang, module), subprocess._fork_exec

    def start(
        argv: Sequence[str], executable: object, close: bool, kept: Sequence[int], *more: Any
    ) -> int:
        if len(kept) == 1 and _has_shebang(argv[0], shebang):  # extra fds need a real exec
            return _fork(server, argv, *more)
        return fork_exec(argv, executable, close, kept, *more)

    monkeypatch.setattr(subprocess, "_fork_exec", start)


def _has_shebang(path: str, shebang: str) -> bool:
    with suppress(OSError), open(path, "rb") as file:
        return file.readline() == f"{shebang}\n".encode()
    return False


def _fork(server: socket.socket, argv: Sequence[str], *more: object) -> int:
    """Start the script through the server and return its pid."""
    folder, env, stdin, _, _, stdout, _, stderr, *_ = more
    request = [
        [os.fspath(entry) for entry in argv],
        os.fspath(folder or os.getcwd()),
        [os.fsdecode(entry) for entry in env],
    ]
    libc = ctypes.CDLL(None)
    # The script waits for a byte on this pipe. Otherwise we could adopt a daemon that it starts.
    may_start, hold = os.pipe()
    with _lock:
        libc.prctl(_PR_SET_CHILD_SUBREAPER, 1)
        socket.send_fds(server, [json.dumps(request).encode()], [stdin, stdout, stderr, may_start])
        pid = int.from_bytes(server.recv(4), "big")
        libc.prctl(_PR_SET_CHILD_SUBREAPER, 0)
    os.write(hold, b".")
    os.close(may_start)
    os.close(hold)
    assert pid, "the fork server has exited"
    return pid


@cache
def _server(shebang: str, module: str) -> socket.socket:
    """Start the fork server and return its socket."""
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    process = subprocess.Popen(
        [*shebang.removeprefix("#!").split(), _SERVER, str(theirs.fileno()), module],
        env={name: text for name, text in os.environ.items() if not name.startswith("PYTHON")},
        stdin=subprocess.PIPE,  # Python inspects its streams at startup
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        pass_fds=[theirs.fileno()],
        start_new_session=True,
    )
    theirs.close()

    def end() -> None:
        ours.close()
        process.communicate()

    atexit.register(end)
    return ours
