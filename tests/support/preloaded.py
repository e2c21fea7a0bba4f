"""Start the installed command by forking a server that has already imported it.

Imports are nine tenths of a short command's run time. Each command still has its own arguments,
working directory, environment, streams, signals and exit code. Only the settings that Python reads
at startup are shared.
"""

from __future__ import annotations

import atexit
import gc
import json
import os
import select
import signal
import socket
import subprocess
import sys
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from pkgutil import walk_packages
from tempfile import TemporaryDirectory
from typing import IO, Self

from preflight.system.umask import current_umask

ROOT = Path(__file__).parents[2]
HEADLESS = str(Path(sys.executable).with_name("preflight"))

AT_START = ("LANG", "LC_", "PYTHON")
"""Prefixes of the environment variables that Python reads only at startup."""

_KIOSK_INVENTORY = "inventory: {hosts: [{name: kiosk, address: 127.0.0.1}]}"
_KIOSK_PLAYBOOK = "tasks: [{uses: preflight/linux-kiosk, with: {url: 'http://127.0.0.1/'}}]"

_exit_code: int | str | None = None


class PreloadedProcess:
    """A forked ``preflight`` command with the interface of ``subprocess.Popen``."""

    stdin: IO[bytes]
    stdout: IO[bytes]
    stderr: IO[bytes]

    def __init__(
        self,
        args: Sequence[str],
        folder: Path,
        env: Mapping[str, str],
        *,
        session: bool = False,
        first: str = "",
        server: socket.socket | None = None,
    ) -> None:
        """Start the command, optionally in a new ``session``, after running the code ``first``.

        ``server`` is the result of :func:`start_server` for another installation.
        """
        self.returncode: int | None = None
        self._control, theirs = socket.socketpair()
        pipes = [os.pipe() for _ in range(3)]
        self.stdin = os.fdopen(pipes[0][1], "wb")
        self.stdout, self.stderr = (os.fdopen(reads, "rb") for reads, _ in pipes[1:])
        fds = [theirs.fileno(), pipes[0][0], pipes[1][1], pipes[2][1]]
        socket.send_fds(server or _loader(), [b"."], fds)
        theirs.detach()
        for end in fds:
            os.close(end)
        request = [list(args), str(folder), dict(env), session, first, current_umask()]
        self._control.sendall(json.dumps(request).encode() + b"\n")
        self.pid = self._read_int()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for stream in (self.stdin, self.stdout, self.stderr):
            with suppress(BrokenPipeError):
                stream.close()
        self.wait()

    def poll(self) -> int | None:
        """Return the exit code, or ``None`` if the command is still running."""
        if self.returncode is None and select.select([self._control], [], [], 0)[0]:
            self.returncode = self._read_int()
            self._control.close()
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        """Wait for the command and return its exit code."""
        if self.returncode is None and not select.select([self._control], [], [], timeout)[0]:
            raise subprocess.TimeoutExpired(HEADLESS, timeout or 0)
        code = self.poll()
        assert code is not None
        return code

    def send_signal(self, number: int) -> None:
        """Send a signal to the command alone, not to its group."""
        if self.poll() is None:
            os.kill(self.pid, number)

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)

    def communicate(self, data: bytes = b"", timeout: float | None = None) -> tuple[bytes, bytes]:
        """Write to stdin, and read the other streams to their end."""
        readers = ThreadPoolExecutor(2)
        out, err = readers.submit(self.stdout.read), readers.submit(self.stderr.read)
        readers.shutdown(wait=False)
        with suppress(BrokenPipeError), self.stdin:
            self.stdin.write(data)
        return out.result(timeout), err.result(timeout)

    def _read_int(self) -> int:
        data = self._control.recv(4)
        assert data, self.stderr.read()
        return int.from_bytes(data, "big", signed=True)


def started(
    args: Sequence[str],
    folder: Path,
    env: Mapping[str, str],
    *,
    session: bool = False,
    before: Sequence[str] = (),
) -> PreloadedProcess | subprocess.Popen[bytes]:
    """Start ``preflight`` with pipes.

    It gets a fresh interpreter if ``env`` affects its startup, or the program ``before`` starts it.
    """
    if not before and _startup_variables(env) == _startup_variables(usual()):
        return PreloadedProcess(args, folder, env, session=session)
    pipe = subprocess.PIPE
    return subprocess.Popen(
        [*before, HEADLESS, *args],
        cwd=folder,
        env=dict(env),
        stdin=pipe,
        stdout=pipe,
        stderr=pipe,
        start_new_session=session,
    )


def usual() -> dict[str, str]:
    """Return the base environment for commands under test."""
    kept = {name: os.environ[name] for name in ("PATH", "LANG") if name in os.environ}
    return {**kept, "PYTHONWARNINGS": "error"}


def _startup_variables(env: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in env.items() if value and name.startswith(AT_START)}


@cache
def _loader() -> socket.socket:
    return start_server([sys.executable], usual())


def start_server(python: Sequence[str], env: Mapping[str, str]) -> socket.socket:
    """Start a fork server with the command ``python``, and return its socket."""
    ours, theirs = socket.socketpair()
    process = subprocess.Popen(
        [*python, "-m", __name__, str(theirs.fileno())],
        cwd=ROOT,
        env=env,
        stdin=subprocess.PIPE,  # Python inspects its streams at startup
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        pass_fds=[theirs.fileno()],
        start_new_session=True,
    )
    theirs.close()
    if not ours.recv(1):
        raise RuntimeError(process.communicate()[1].decode())

    def end() -> None:
        ours.close()
        process.communicate()

    atexit.register(end)
    return ours


def _load() -> None:
    for package in ("preflight", "preflight_tui.command"):
        for module in walk_packages(import_module(package).__path__, f"{package}."):
            with suppress(AssertionError, ImportError):  # Windows-only modules
                import_module(module.name)
    _warm_up()
    _compile_kiosk_templates()


def _warm_up() -> None:
    """Do once what libraries would do on their first use in each command."""
    from msgspec.json import Decoder

    from preflight.events import AnyEvent
    from preflight.project.playbook.raw import RawAction, RawPlaybook, RawTask

    import_module("jsonschema")
    for kind in (AnyEvent, RawAction, RawPlaybook, RawTask):
        Decoder(kind)  # msgspec caches the evaluated annotations


def _compile_kiosk_templates() -> None:
    """Validate one kiosk. Compiling its actions' templates is most of a command that uses them."""
    from preflight.engine.preparation import prepare
    from preflight.engine.validation import all_errors, all_warnings
    from preflight.request import Request

    with TemporaryDirectory() as folder:
        Path(folder, "preflight.yml").write_text(_KIOSK_INVENTORY)
        Path(folder, "site.yml").write_text(_KIOSK_PLAYBOOK)
        prepared = prepare(Request(playbook=Path(folder, "site.yml")))
        all_errors(prepared)
        all_warnings(prepared)


def skip_teardown() -> None:
    """Exit without freeing the preloaded modules, which is half of a short command's time.

    Threads and the other exit handlers have finished by now. After a crash, or if a stream cannot
    be flushed, Python exits in its usual way.
    """
    if isinstance(_exit_code, int):
        gc.collect()  # reports leaked files and sockets
        with suppress(OSError, ValueError):
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(_exit_code)


def _reap(*_: object) -> None:
    """Reap children, so that their CPU time is attributed to the test run."""
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


def _fork_for_each_request(server: socket.socket) -> list[int]:
    """Fork for each request. Only the child returns, with its control socket and streams."""
    signal.signal(signal.SIGCHLD, _reap)
    while True:
        _, fds, _, _ = socket.recv_fds(server, 1, 4)
        if not fds:
            os._exit(0)  # the client has exited
        if os.fork() == 0:
            server.close()
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            return fds
        for end in fds:
            os.close(end)


def _start_command(control: socket.socket, streams: list[int]) -> None:
    """Fork the requested command. The parent stays behind to report its exit code."""
    with control, control.makefile("rb") as lines:
        args, folder, env, session, first, umask = json.loads(lines.readline())
        sys.argv = [HEADLESS, *args]
        sys.path[0] = str(Path(HEADLESS).parent)
        os.environ.clear()
        os.environ.update(env)
        os.chdir(folder)
        os.umask(umask)
        for number, stream in enumerate(streams):
            os.dup2(stream, number)
            os.close(stream)
        if pid := os.fork():
            os.closerange(0, 3)  # so that readers see EOF when the command exits
            code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
            control.sendall(code.to_bytes(4, "big", signed=True))
            os._exit(0)
        if session:
            os.setsid()
        control.sendall(os.getpid().to_bytes(4, "big"))
    exec(first, {})


def serve(server: socket.socket) -> None:
    """Run a command for each request that arrives on ``server``, with the modules loaded so far."""
    global _exit_code
    gc.collect()
    gc.freeze()
    control, *streams = _fork_for_each_request(server)
    _start_command(socket.socket(fileno=control), streams)
    from preflight_tui.__main__ import main_headless

    try:
        main_headless()
    except SystemExit as stop:
        _exit_code = stop.code
        raise


if __name__ == "__main__":
    atexit.register(skip_teardown)  # registered first, so it runs last
    _load()
    _server = socket.socket(fileno=int(sys.argv[1]))
    _server.sendall(b".")  # ready
    serve(_server)
