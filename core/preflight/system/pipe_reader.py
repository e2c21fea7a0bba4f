"""Read a child process's pipe from the event loop."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from preflight.system import pipes

_CHUNK_BYTES = 256 * 1024


class PipeReader:
    """Pass a pipe's data to ``on_data``, one chunk per iteration of the event loop.

    ``on_close`` is called once, at the end of the pipe or by :meth:`close`.
    """

    def __init__(
        self,
        fd: int,
        on_data: Callable[[bytes], None],
        on_close: Callable[[], None] = lambda: None,
        *,
        chunk_bytes: int = _CHUNK_BYTES,
    ) -> None:
        self._fd = fd
        self._on_data = on_data
        self._on_close = on_close
        self._chunk_bytes = chunk_bytes
        self._loop = asyncio.get_running_loop()
        pipes.add_reader(self._loop, fd, self.read)

    @property
    def is_open(self) -> bool:
        """Whether more data may arrive."""
        return self._fd >= 0

    def read(self) -> bool:
        """Pass on one chunk without waiting, and return whether there was one."""
        if self._fd < 0:
            return False
        try:
            chunk = pipes.read(self._fd, self._chunk_bytes)
        except BlockingIOError:
            return False
        except OSError:
            chunk = b""
        if not chunk:
            self.close()
            return False
        self._on_data(chunk)
        return True

    async def drain(self, within_s: float) -> None:
        """Read the data that is already in the pipe, for at most ``within_s`` seconds."""
        deadline = self._loop.time() + within_s
        while self.read():
            if self._loop.time() >= deadline:
                return
            await asyncio.sleep(0)

    def close(self) -> None:
        """Stop reading. The pipe's owner closes it afterwards."""
        if self._fd >= 0:
            pipes.remove_reader(self._loop, self._fd)
            self._fd = -1
            self._on_close()
