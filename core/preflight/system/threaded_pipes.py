"""Emulate non-blocking pipes on Windows, with one thread per pipe.

The functions behave like their namesakes in ``os`` and ``asyncio``.
"""

from __future__ import annotations

import asyncio
import atexit
import contextlib
import errno
import os
import threading
from collections.abc import Callable, Collection, Iterable
from typing import IO

_CHUNK_BYTES = 64 * 1024
_DRAIN_TIMEOUT_S = 0.5  # an exited process's children may hold its pipes open
_FLUSH_TIMEOUT_S = 2.0  # for buffered writes at exit
_MAX_BUFFER_BYTES = 1024 * 1024  # per pipe; beyond it the writer blocks

_changed = threading.Condition()  # guards the state of all pumps
_pumps: dict[int, _Pump] = {}
_registered: dict[int, int] = {}  # caller's descriptor -> the real pipe


class _Pump:
    """A buffer and the thread that moves data between it and a pipe."""

    def __init__(self, fd: int) -> None:
        self.buffer: bytearray = bytearray()
        self.error: OSError | None = None
        self.finished = False
        self.released = False
        self._fd = _registered.pop(fd, -1)
        if self._fd < 0:
            self._fd = os.dup(fd)
        self._watcher: tuple[asyncio.AbstractEventLoop, Callable[[], object]] | None = None
        self._scheduled = False
        threading.Thread(target=self._run, daemon=True).start()

    @property
    def ready(self) -> bool:
        """Whether the next read or write can proceed without blocking."""
        raise NotImplementedError

    def watch(self, loop: asyncio.AbstractEventLoop, callback: Callable[[], object]) -> None:
        """Call ``callback`` on every loop iteration while the pump is ready."""
        with _changed:
            self._watcher = (loop, callback)
            self._notify()

    def unwatch(self) -> None:
        """Remove the callback."""
        self._watcher = None

    def release(self) -> None:
        """Let the thread finish its pending I/O, close the pipe and exit."""
        with _changed:
            self.released, self._watcher = True, None
            _changed.notify_all()

    def _pump(self) -> None:
        raise NotImplementedError

    def _run(self) -> None:
        try:
            self._pump()
        except OSError as exc:
            # Windows reports EINVAL when the reader has closed the pipe.
            self.error = BrokenPipeError() if exc.errno == errno.EINVAL else exc
        os.close(self._fd)  # in another thread, close would block on pending I/O
        with _changed:
            self.finished = True
            self._notify()

    def _notify(self) -> None:
        _changed.notify_all()
        if self._watcher is not None and self.ready and not self._scheduled:
            self._scheduled = True
            with contextlib.suppress(RuntimeError):  # the loop is closed
                self._watcher[0].call_soon_threadsafe(self._dispatch)

    def _dispatch(self) -> None:
        self._scheduled = False
        if self._watcher is not None and self.ready:
            self._watcher[1]()
        with _changed:
            self._notify()


class _Reader(_Pump):
    @property
    def ready(self) -> bool:
        return bool(self.buffer) or self.finished

    def _pump(self) -> None:
        while chunk := os.read(self._fd, _CHUNK_BYTES):
            with _changed:
                self.buffer += chunk
                self._notify()
                _changed.wait_for(lambda: self.released or len(self.buffer) < _MAX_BUFFER_BYTES)
                if self.released:
                    return

    def read(self, size: int) -> bytes:
        with _changed:
            if not self.ready:
                raise BlockingIOError
            chunk = bytes(self.buffer[:size])
            del self.buffer[:size]
            _changed.notify_all()
        return chunk


class _Writer(_Pump):
    @property
    def ready(self) -> bool:
        return len(self.buffer) < _CHUNK_BYTES or self.finished

    def _pump(self) -> None:
        while True:
            with _changed:
                _changed.wait_for(lambda: self.released or self.buffer)
                chunk = bytes(self.buffer)
            if not chunk:
                return
            count = os.write(self._fd, chunk)
            with _changed:
                del self.buffer[:count]
                self._notify()

    def write(self, data: bytes | memoryview) -> int:
        with _changed:
            if self.finished:
                raise self.error or BrokenPipeError
            if not self.ready:
                raise BlockingIOError
            chunk = data[: _CHUNK_BYTES - len(self.buffer)]
            self.buffer += chunk
            _changed.notify_all()
        return len(chunk)


def register(fd: int) -> None:
    """Take over a pipe. From now on, access and close it only through this module."""
    _registered[fd] = os.dup(fd)
    devnull = os.open(os.devnull, os.O_RDWR)
    os.dup2(devnull, fd, inheritable=False)
    os.close(devnull)


def close(pipe: IO[bytes]) -> None:
    """Close a pipe. Buffered writes are still delivered."""
    fd = pipe.fileno()
    pump = _pumps.pop(fd, None)
    if pump is not None:
        pump.release()
    elif fd in _registered:
        os.close(_registered.pop(fd))
    pipe.close()


def read(fd: int, size: int) -> bytes:
    """Return buffered data, or raise ``BlockingIOError`` if there is none yet."""
    return _reader(fd).read(size)


def write(fd: int, data: bytes | memoryview) -> int:
    """Buffer as much as fits, or raise ``BlockingIOError`` if the buffer is full."""
    return _writer(fd).write(data)


def add_reader(loop: asyncio.AbstractEventLoop, fd: int, callback: Callable[[], object]) -> None:
    """Call ``callback`` whenever the pipe is readable."""
    _reader(fd).watch(loop, callback)


def add_writer(loop: asyncio.AbstractEventLoop, fd: int, callback: Callable[[], object]) -> None:
    """Call ``callback`` whenever the pipe is writable."""
    _writer(fd).watch(loop, callback)


def remove_reader(loop: asyncio.AbstractEventLoop, fd: int) -> None:
    if fd in _pumps:
        _pumps[fd].unwatch()


def remove_writer(loop: asyncio.AbstractEventLoop, fd: int) -> None:
    remove_reader(loop, fd)


def wait(readers: Iterable[int], writers: Iterable[int], timeout_s: float) -> Collection[int]:
    """Wait until a pipe is ready, and return the ready descriptors."""
    pumps = {fd: _reader(fd) for fd in readers} | {fd: _writer(fd) for fd in writers}
    with _changed:
        _changed.wait_for(lambda: any(pump.ready for pump in pumps.values()), timeout_s)
        return [fd for fd, pump in pumps.items() if pump.ready]


def wait_buffered(fds: Iterable[int]) -> None:
    """Wait until an exited process's remaining output is buffered."""
    pumps = [_pumps[fd] for fd in fds if fd in _pumps]
    with _changed:
        _changed.wait_for(lambda: all(pump.finished for pump in pumps), _DRAIN_TIMEOUT_S)


@atexit.register
def _flush() -> None:
    """Flush buffered writes before the daemon threads die with the process."""
    writers = [pump for pump in _pumps.values() if isinstance(pump, _Writer)]
    with _changed:
        _changed.wait_for(
            lambda: all(pump.finished or not pump.buffer for pump in writers), _FLUSH_TIMEOUT_S
        )


def _reader(fd: int) -> _Reader:
    pump = _pumps.get(fd)
    if not isinstance(pump, _Reader):
        pump = _pumps[fd] = _Reader(fd)
    return pump


def _writer(fd: int) -> _Writer:
    pump = _pumps.get(fd)
    if not isinstance(pump, _Writer):
        pump = _pumps[fd] = _Writer(fd)
    return pump
