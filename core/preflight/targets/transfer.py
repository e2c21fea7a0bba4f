"""The controller's end of a file transfer, shared by all transports."""

from __future__ import annotations

import asyncio
import hashlib
import io
import os
from collections.abc import Generator
from contextlib import suppress

from preflight.errors import TargetError
from preflight.interfaces.target import Sink, Source
from preflight.interfaces.transfers import Compressible, Hashed, Part, Preloaded, current_meter
from preflight.system import packed

BLOCK_BYTES = 1024 * 1024


class Upload:
    """A reader for the content of the target's file ``path`` that fails if the source changes.

    The check runs before each block is returned, so a transport never receives the end of a
    modified source and cannot commit it. All errors are :class:`TargetError`.

    A :class:`Hashed` source must also have the content that it was hashed with.
    """

    def __init__(self, path: str, data: bytes | Source) -> None:
        self.path = path
        self.is_compressible = isinstance(data, Compressible)
        self._source: Source = io.BytesIO(data) if isinstance(data, bytes) else data
        try:
            self.size = self._remaining = self._source.seek(0, io.SEEK_END)
            self._source.seek(0)
        except (OSError, ValueError) as exc:
            raise self._read_error(exc) from exc
        self._is_preloaded = isinstance(data, Preloaded)
        self._version = (
            _version_of(data.status) if isinstance(data, Preloaded) else _file_version(self._source)
        )
        self._expected_digest = data.sha256 if isinstance(data, Hashed) else ""
        self._hash = hashlib.sha256()
        if isinstance(data, Hashed) and data.size != self.size:
            raise self._changed_error()

    @property
    def is_at_end(self) -> bool:
        """Whether all of the content has been read."""
        return not self._remaining

    def read(self, size: int, /) -> bytes:
        """Return the next ``size`` bytes, or fewer at the end."""
        size = min(size, self._remaining)
        if not size:
            return b""
        try:
            block = self._source.read(size)
            while len(block) < size and (more := self._source.read(size - len(block))):
                block += more
            self._remaining -= size
            resized = len(block) < size or (not self._remaining and self._source.read(1))
        except (OSError, ValueError) as exc:
            raise self._read_error(exc) from exc
        self.expect_unchanged()
        if resized or self._digest_differs(block):
            raise self._changed_error()
        return block

    def expect_unchanged(self) -> None:
        """Raise if the source has been written to since it was opened. This reads no content."""
        if _file_version(self._source) != self._version:
            raise self._changed_error()

    def rewind(self) -> None:
        self._source.seek(0)
        self._remaining, self._hash = self.size, hashlib.sha256()

    async def read_without_blocking(self, size: int) -> bytes:
        """Like :meth:`read`, in a thread unless it only copies a little memory."""
        if self._is_preloaded or (type(self._source) is io.BytesIO and self.size <= BLOCK_BYTES):
            return self.read(size)
        return await asyncio.to_thread(self.read, size)

    async def next_block(self, size: int) -> bytes:
        """Read without blocking the event loop. A bandwidth limit may shorten a large block."""
        meter = current_meter()
        size = meter.transfers.block_bytes(size)
        block = await self.read_without_blocking(size)
        self.announce_size()
        await meter.admit(len(block))
        return block

    def announce_size(self) -> None:
        """Let the current meter report the progress of this file, if it is large."""
        meter = current_meter()
        if self.size > BLOCK_BYTES and not meter.total_bytes:
            meter.total_bytes = self.size

    async def digest(self) -> str:
        """Return the source's SHA-256 and rewind. The next pass must read the same content."""
        if self._expected_digest:
            return self._expected_digest
        checksum = hashlib.sha256()
        while self._remaining:
            await asyncio.to_thread(lambda: checksum.update(self.read(BLOCK_BYTES)))
        self.rewind()
        self._expected_digest = checksum.hexdigest()
        return self._expected_digest

    def _digest_differs(self, block: bytes) -> bool:
        if self._is_preloaded or not self._expected_digest:
            return False
        self._hash.update(block)
        return not self._remaining and self._hash.hexdigest() != self._expected_digest

    def _changed_error(self) -> TargetError:
        return TargetError(f"the source of {self.path!r} changed while it was sent: try again")

    def _read_error(self, exc: OSError | ValueError) -> TargetError:
        return TargetError(f"can't read the source of {self.path!r}: {describe_os_error(exc)}")


def read_part(part: Part, block_bytes: int = 256 * 1024) -> Generator[bytes]:
    """Yield exactly the bytes of a part, or raise :class:`TargetError`. Blocks."""
    try:
        with packed.open_file(part.source) as file:
            file.seek(part.offset)
            for offset in range(part.offset, part.size, block_bytes):
                size = min(block_bytes, part.size - offset)
                block = file.read(size)
                if len(block) < size:
                    raise TargetError(f"{part.source} changed while it was sent: try again")
                yield block
    except OSError as exc:
        raise TargetError(f"can't read {part.source}: {describe_os_error(exc)}") from exc


def _file_version(source: Source) -> tuple[int, int, int] | None:
    """Return values that change with every write, or ``None`` if the source is not a file."""
    with suppress(OSError, ValueError):
        if fileno := getattr(source, "fileno", None):
            return _version_of(os.fstat(fileno()))
    return None


def _version_of(status: os.stat_result) -> tuple[int, int, int]:
    return status.st_size, status.st_mtime_ns, status.st_ctime_ns


class Download:
    """A size-limited writer that passes a target's file to a sink or keeps it in memory.

    ``error`` is set once the file exceeds the limit or the sink fails.
    """

    def __init__(self, path: str, into: Sink | None, limit_bytes: int | None) -> None:
        self.size = 0
        self.error: TargetError | None = None
        self.path = path
        self._buffer = io.BytesIO()
        self._sink: Sink = self._buffer if into is None else into
        self._limit_bytes = limit_bytes

    @property
    def content(self) -> bytes:
        """The file's content; empty if it was written to a sink."""
        return self._buffer.getvalue()

    def check_size(self, size: int) -> None:
        """Raise :class:`TargetError` if a file of ``size`` bytes exceeds the limit."""
        if self._limit_bytes is not None and size > self._limit_bytes:
            reason = f"has {size} bytes, more than the {self._limit_bytes} that may be read"
            raise TargetError(f"can't read {self.path!r}: {reason}")

    def write(self, data: bytes) -> None:
        """Append ``data``. After a :class:`TargetError`, every later call raises it again."""
        if self.error is not None:
            raise self.error
        try:
            self.size += len(data)
            self.check_size(self.size)
            self._sink.write(data)
        except TargetError as exc:
            self.error = exc
            raise
        except (OSError, ValueError) as exc:  # ValueError: the sink was closed
            reason = describe_os_error(exc)
            self.error = TargetError(f"can't save the download of {self.path!r}: {reason}")
            raise self.error from exc

    def feed(self, data: bytes) -> None:
        """Like :meth:`write`, for callbacks that must not raise. Check :attr:`error` afterwards."""
        if self.error is None:
            with suppress(TargetError):
                self.write(data)


def describe_os_error(exc: OSError | ValueError) -> str:
    """Return the error's message without the errno and path that Python adds."""
    if isinstance(exc, OSError) and exc.strerror:
        return exc.strerror
    return str(exc)
