"""Stream the files of many targets into a destination."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from pathlib import Path
from typing import BinaryIO

import msgspec

from preflight.engine.queries import connect, mask_credentials
from preflight.errors import PreflightError, Reason, TargetError
from preflight.fetch import packs
from preflight.fetch.destination import Destination
from preflight.fetch.listing import RemoteFile, list_files
from preflight.interfaces.target import Become, Target
from preflight.project.inventory.hosts import Host
from preflight.records.last_seen import LastSeenRecorder
from preflight.system.cancellation import unwrap_exception_group
from preflight.system.open_files import connections_that_fit
from preflight.text import format_bytes
from preflight.warnings import NamedWarning, Warn

_MAX_GROWTH_BYTES = 1024 * 1024
"""How far a copy follows a growing file. A log may grow faster than the line can carry it."""


class Fetched(msgspec.Struct):
    """The progress of one target, and in the end its result."""

    target: str
    files: list[str] = []
    errors: list[str] = []
    warnings: list[NamedWarning] = []
    listed_bytes: int = 0
    received_bytes: int = 0
    is_done: bool = False


class Fetch:
    """One fetch of ``paths`` from ``hosts``. ``results`` can be read while it runs."""

    def __init__(
        self, hosts: Sequence[Host], paths: Sequence[str], folder: Path, *, become: bool
    ) -> None:
        self._hosts = hosts
        self._paths = paths
        self._destination = Destination(folder)
        self._become = become
        self.results = [Fetched(host.name) for host in hosts]

    async def run(self, project: Path, concurrency: int) -> None:
        """Copy all files. Errors end up in the result of their target."""
        self._destination.create()
        last_seen = LastSeenRecorder(project)
        slot_count = connections_that_fit(concurrency)
        slots = asyncio.Semaphore(slot_count)

        async def visit(host: Host, result: Fetched) -> None:
            try:
                async with slots, connect(host, last_seen, asyncio.timeout(None)) as target:
                    await self._copy_all(target, result, min(slot_count, len(self._hosts)))
            except PreflightError as exc:
                result.errors.append(exc.message)
            result.errors = [mask_credentials(error, host) for error in result.errors]
            result.is_done = True

        try:
            with unwrap_exception_group():
                async with asyncio.TaskGroup() as group:
                    for host, result in zip(self._hosts, self.results, strict=True):
                        group.create_task(visit(host, result))
        finally:
            last_seen.save()

    async def _copy_all(self, target: Target, result: Fetched, target_count: int) -> None:
        # On Windows, an administrator's remote session is elevated already.
        become = Become() if self._become and target.info.family != "windows" else None
        files: dict[str, RemoteFile] = {}  # paths may overlap
        sparse: dict[str, RemoteFile] = {}
        for path in self._paths:
            try:
                listing = await list_files(target, path, become)
            except TargetError as exc:
                if exc.reason is not Reason.TARGET_ERROR:  # such as sudo's refusal of every path
                    raise
                result.errors.append(f"{path}: {exc.message}")
            else:
                result.errors += [f"{path}: {error}" for error in listing.errors]
                files |= {file.path: file for file in listing.files}
                sparse |= {file.path: file for file in listing.sparse}
        result.warnings += [
            Warn.FETCH_INCOMPLETE.saying(
                f"{path} is left out, as it is a sparse file of {format_bytes(file.size)}: "
                "name it to fetch it"
            )
            for path, file in sparse.items()
            if path not in files
        ]
        result.listed_bytes = sum(file.size for file in files.values())
        for group in packs.split(files.values(), target_count):
            await self._copy_group(target, group, become, result)

    async def _copy_group(
        self, target: Target, group: Sequence[RemoteFile], become: Become | None, result: Fetched
    ) -> None:
        packed = await packs.read(target, group, become)
        for file in group:
            local = self._destination.path(result.target, file.names)
            try:
                if file.path in packed:
                    await self._save(file, packed.pop(file.path), result)
                else:
                    await self._copy(target, file, become, result)
            except TargetError as exc:
                result.errors.append(exc.message)
            except OSError as exc:
                result.errors.append(f"can't save {local}: {exc.strerror or exc}")
            else:
                result.files.append(str(local))

    async def _save(self, file: RemoteFile, content: bytes, result: Fetched) -> None:
        await asyncio.sleep(0)  # a slow disk must not hold up a cancel, or the other targets
        with self._destination.open(result.target, file) as stream:
            stream.write(content)
        result.received_bytes += len(content)

    async def _copy(
        self, target: Target, file: RemoteFile, become: Become | None, result: Fetched
    ) -> None:
        with self._destination.open(result.target, file) as stream:
            sink = _Sink(stream, file.size + _MAX_GROWTH_BYTES, result)
            try:
                await target.get_file(file.path, into=sink, become=become)
            except _OutgrownError:
                size = format_bytes(stream.tell())
                result.warnings.append(
                    Warn.FETCH_INCOMPLETE.saying(
                        f"{file.path} keeps growing: the copy has its first {size}"
                    )
                )


class _OutgrownError(TargetError):
    """Ends the download of a file that has grown far past its listed size."""


class _Sink:
    """Writes to a file, and counts the bytes as progress."""

    def __init__(self, stream: BinaryIO, max_bytes: int, progress: Fetched) -> None:
        self._stream = stream
        self._remaining_bytes = max_bytes
        self._progress = progress

    def write(self, data: bytes, /) -> None:
        if self._remaining_bytes <= 0:
            raise _OutgrownError("the file keeps growing")
        self._stream.write(data)
        self._remaining_bytes -= len(data)
        self._progress.received_bytes += len(data)
