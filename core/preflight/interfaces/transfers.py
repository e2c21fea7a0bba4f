"""Resumable uploads, progress reports and the bandwidth limit."""

from __future__ import annotations

import asyncio
import io
import os
import time
from collections import deque
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cached_property
from typing import BinaryIO, NamedTuple, Protocol

import msgspec

from preflight.errors import Reason, TargetError
from preflight.interfaces.target import Become, KillReport, OnKill, Target
from preflight.sources.small_sources import SmallSources
from preflight.sources.sync_memory import SyncMemory
from preflight.warnings import NamedWarning

LARGE_BYTES = 4 * 1024 * 1024
"""The size from which a file is worth further round trips, for a channel and resumable staging."""

RESUME_BLOCK_BYTES = 64 * 1024
"""An upload resumes at a multiple of this size."""

CONNECTION_LOST = (Reason.TARGET_UNREACHABLE, Reason.UNKNOWN_OUTCOME)
"""The reasons of the errors after which a transfer resumes."""

_REPORT_S = 1.0
_RATE_SAMPLES = 10
_BURST_S = 0.1
_TURN_BYTES = 8 * 1024  # of a limited bandwidth; no sender has smaller blocks for long


class Part(NamedTuple):
    """The content of the file ``source`` from ``offset`` on, to be written to the file ``name``."""

    name: str
    source: str
    size: int
    offset: int = 0
    via_gzip: bool = False  # compress it on the way; a POSIX target must have gzip

    def rest(self, length: int | None) -> Part | None:
        """Return what remains to be sent if the file has this length, or does not exist."""
        if length is None:
            return self
        if length == self.size:
            return None
        return self._replace(offset=length - length % RESUME_BLOCK_BYTES)


class Compressible(io.BytesIO):
    """The content of a file, which a transport should compress on the way if it can."""


class Hashed:
    """An open file that must have this size and SHA-256, or its upload replaces nothing."""

    def __init__(self, file: BinaryIO, size: int, sha256: str) -> None:
        self.size = size
        self.sha256 = sha256
        self.read, self.seek = file.read, file.seek
        self.fileno, self.close = file.fileno, file.close


class Preloaded(Hashed):
    """An open file whose verified content is in memory. ``status`` is from before that was known.

    The file is not read. It only shows whether it is written to during the upload.
    """

    def __init__(self, file: BinaryIO, status: os.stat_result, data: bytes, sha256: str) -> None:
        super().__init__(file, len(data), sha256)
        self.status = status
        content = io.BytesIO(data)
        self.read, self.seek = content.read, content.seek


class StagingTarget(Protocol):
    """A target that can write files in place, so that an interrupted upload can be continued."""

    async def put_parts(
        self, folder: str, parts: Sequence[Part], *, become: Become | None = None
    ) -> None:
        """Write parts of the controller's files into an existing folder, given by its real path.

        On POSIX, a small part's name may be any name in a subfolder, which is created for it.
        Whatever arrives is kept after an error or a cancel. The caller verifies the content.
        """
        ...


class Savings(NamedTuple):
    """What reuse and compression take off an upload, and how much of the rest may shrink too."""

    saved_bytes: int
    uncertain_bytes: int


class PendingNotes(Protocol):
    """What the items of a task have to note on their target. It is written at the task's end."""

    async def write(self, target: Target) -> list[NamedWarning]: ...


class Transfers:
    """The transfer settings of a run, shared by all targets of a process.

    ``bytes_per_s`` is 0 for no limit. With ``checksum``, no digest of an earlier run is trusted.
    With ``has_old_review``, copies plan the changes that a review from before 0.6.0 has shown.
    ``copies_finder_files`` does the same for a review from before 0.11.0.
    ``estimates`` is on in a check that an operator reads, which then works out :class:`Savings`,
    and fetches the old text of the files that a ``sync`` replaces.
    """

    def __init__(
        self,
        bytes_per_s: float = 0,
        *,
        checksum: bool = False,
        has_old_review: bool = False,
        copies_finder_files: bool = False,
        estimates: bool = False,
        memory: SyncMemory | None = None,
    ) -> None:
        self.memory = memory or SyncMemory()
        self.pending_notes: dict[str, PendingNotes] = {}  # by target
        self.has_old_review = has_old_review
        self.copies_finder_files = copies_finder_files
        self.checksum = checksum
        self.estimates = estimates
        self._bytes_per_s = bytes_per_s
        self._busy_until = 0.0

    @cached_property
    def sources(self) -> SmallSources:
        return SmallSources()

    @property
    def is_limited(self) -> bool:
        return bool(self._bytes_per_s)

    def block_bytes(self, size: int) -> int:
        """Reduce a block size so that a limited transfer flows evenly."""
        if not self._bytes_per_s:
            return size
        return min(size, max(RESUME_BLOCK_BYTES, int(self._bytes_per_s * _BURST_S)))

    async def throttle(self, size: int) -> None:
        """Wait until ``size`` more bytes fit within the limit.

        Callers take turns of the same size, so one with large blocks gets no larger share.
        """
        if not self._bytes_per_s:
            return
        for start in range(0, size, _TURN_BYTES):
            now, turn_s = time.monotonic(), min(_TURN_BYTES, size - start) / self._bytes_per_s
            self._busy_until = max(self._busy_until, now - _BURST_S) + turn_s
            if self._busy_until > now:
                await asyncio.sleep(self._busy_until - now)


CHECK_OUTDATED = 89
"""The exit code of a precondition that has failed."""


class OutdatedCheckError(Exception):
    """A change has not begun, because its path is no longer as the check has seen it.

    No module catches it. The pipeline checks the item again.
    """


class LockoutError(TargetError):
    """A write has left a file as it was, because its owner or group would have lost access."""

    def __init__(self, warning: NamedWarning) -> None:
        super().__init__(warning.text)
        self.warning = warning


class Meter:
    """Counts the bytes of one transfer. Transports find it with :func:`current_meter`."""

    def __init__(self, transfers: Transfers, on_unconfirmed: OnKill | None = None) -> None:
        self.transfers = transfers
        self._on_unconfirmed = on_unconfirmed
        self.total_bytes = 0
        self.done_bytes = 0
        self.uploaded_bytes = 0
        self.is_preparing = False  # files are being read or built, so an idle line is no stall
        self._unconfirmed: tuple[Sequence[Part], int, int] | None = None
        self.warnings: list[NamedWarning] = []  # for the operator, once the transfer has succeeded
        self.guards_owner = False  # a write must not lock out the old file's owner or group
        self.precondition = ""  # a script that an SSH target runs before it writes the file
        self._sent_bytes = 0
        self._timer: asyncio.TimerHandle | None = None

    def report_kill(self, report: KillReport) -> None:
        """Pass on the report of a stopped write, if the write may have happened or still happen."""
        if self._on_unconfirmed is not None and not report.is_confirmed:
            self._on_unconfirmed(msgspec.structs.replace(report, op="put_file"))

    def expect(self, size: int) -> None:
        """Correct the total, now that ``size`` bytes remain."""
        self.total_bytes = self.done_bytes + size

    def count(self, size: int) -> None:
        """Count bytes that do not cross the network."""
        self._sent_bytes += size
        self.done_bytes = min(self.done_bytes + size, self.total_bytes)

    async def admit(self, size: int) -> None:
        """Wait for the bandwidth to send ``size`` bytes, and count them."""
        await self.transfers.throttle(size)
        self.uploaded_bytes += size
        self.count(size)

    @contextmanager
    def uploading(self, parts: Sequence[Part]) -> Generator[None]:
        """Mark the upload of ``parts``. If it breaks off, :meth:`resume` corrects the counts."""
        self._unconfirmed = parts, self.done_bytes, self.uploaded_bytes
        self.is_preparing = False
        yield
        self._unconfirmed, self.is_preparing = None, True

    def resume(self, lengths: Mapping[str, int]) -> None:
        """Take back what was lost in a connection's buffers, given the staged files' lengths."""
        if self._unconfirmed:
            parts, done_before, uploaded_before = self._unconfirmed
            arrived = sum(max(0, lengths.get(part.name, 0) - part.offset) for part in parts)
            self.done_bytes = min(self.done_bytes, done_before + arrived)
            self.uploaded_bytes = min(self.uploaded_bytes, uploaded_before + arrived)
        self._unconfirmed, self.is_preparing = None, True

    @contextmanager
    def running(self, report: Callable[[float], None]) -> Generator[None]:
        """Make this the current meter, and pass the recent rate to ``report`` every second.

        Once all is sent, only the start of the verification is news. A transfer that was reported
        at all is reported once more when it succeeds.
        """
        loop = asyncio.get_running_loop()
        samples = deque([(loop.time(), 0)], maxlen=_RATE_SAMPLES)
        reported_bytes, was_preparing = -1, False

        def rate() -> float:
            since, sent_before = samples[0]
            return (self._sent_bytes - sent_before) / (loop.time() - since)

        def sample() -> None:
            nonlocal reported_bytes, was_preparing
            is_news = reported_bytes < self.total_bytes or self.is_preparing != was_preparing
            if self.total_bytes and is_news:
                reported_bytes, was_preparing = self.done_bytes, self.is_preparing
                report(rate())
            samples.append((loop.time(), self._sent_bytes))
            reported_bytes = min(reported_bytes, self.done_bytes)

        self._timer = loop.call_later(_REPORT_S, self._tick, sample)
        token = _current.set(self)
        try:
            yield
        finally:
            _current.reset(token)
            self._timer.cancel()
        if reported_bytes >= 0 and self.total_bytes:
            self.done_bytes, self.is_preparing = self.total_bytes, False
            report(rate())

    def _tick(self, sample: Callable[[], None]) -> None:
        self._timer = asyncio.get_running_loop().call_later(_REPORT_S, self._tick, sample)
        sample()


_current: ContextVar[Meter] = ContextVar("meter")


def current_meter() -> Meter:
    """Return the meter of the transfer in progress, or one without a limit or reports."""
    return _current.get(None) or Meter(Transfers())
