"""Stream files to and from a Windows target."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Generator, Iterator, Sequence
from contextlib import suppress

from preflight.errors import TargetError
from preflight.interfaces.target import Call, NextChecks, Sink, Source
from preflight.interfaces.transfers import Part, current_meter
from preflight.system.gzip_stream import gzip_bytes
from preflight.targets.transfer import Download, Upload, read_part
from preflight.targets.windows import scripts
from preflight.targets.windows.frames import CHUNK_BYTES, chunks
from preflight.targets.windows.session import NotDeliveredError, Request, Session

_READ_BYTES = 8 * CHUNK_BYTES
_PACK_BYTES = 1024 * 1024  # before compression; a cut of the line loses at most one pack
_PACK_FILES = 500  # the agent reads no request, such as a cancel, while it writes them
_MIN_SAVED_BYTES = 200  # less is not worth the time that the agent takes to unpack a piece
_WINDOW_BYTES = 2 * 1024 * 1024
"""The most unacknowledged download data, which bounds memory when the sink is slow."""


async def put(
    session: Session,
    path: str,
    data: bytes | Source,
    then: Call | None = None,
    next_checks: NextChecks | None = None,
) -> dict[str, object] | None:
    """Upload a file, verify its checksum, and replace ``path`` with it atomically.

    ``then`` is sent right behind the upload. Its result is returned, unless it fails.
    """
    upload, meter = Upload(path, data), current_meter()
    digest = hashlib.sha256()
    needs = [scripts.load("gunzip")] if upload.is_compressible else []

    async def next_requests() -> list[Request]:
        if not upload.is_compressible:
            digest.update(block := await upload.next_block(_READ_BYTES))
            return [("data", chunk) for chunk in chunks(block)]
        digest.update(block := upload.read(meter.transfers.block_bytes(_READ_BYTES)))
        batch = await asyncio.to_thread(lambda: [_compressed(chunk) for chunk in chunks(block)])
        await meter.admit(_content_bytes(batch))
        return batch

    try:
        async with session.operation(on_kill=meter.report_kill) as operation:
            requests: list[Request] = [("put", {"path": path}), *await next_requests()]
            while not operation.ended.done() and (following := await next_requests()):
                await session.send(operation, *requests, needs=needs)
                requests = following
            requests.append(("done", {"sha256": digest.hexdigest()}))
            await session.send(operation, *requests, needs=needs)
            answer = None
            if then is not None:
                with suppress(TargetError, NotDeliveredError):
                    answer = await session.call(*then, next_checks=next_checks)
            await operation.result()
            return answer
    except TargetError as exc:
        raise TargetError(f"can't write {path!r}: {exc.message}", exc.reason) from exc


async def put_parts(session: Session, folder: str, parts: Sequence[Part]) -> None:
    """Write parts of files in one operation, so that small files share a round trip."""
    meter = current_meter()
    batches = _in_batches(_part_requests(parts), meter.transfers.block_bytes(_READ_BYTES))
    names = {"unpack" if _is_packed(part) else "gunzip" for part in parts if part.via_gzip}
    needs = [scripts.load(name) for name in sorted(names)]
    async with session.operation() as operation:
        await session.send(operation, ("parts", {"folder": folder}), needs=needs)
        while not operation.ended.done() and (
            batch := await asyncio.to_thread(next, batches, None)
        ):
            await meter.admit(_content_bytes(batch))
            await session.send(operation, *batch)
        await operation.result()


def _in_batches(requests: Iterator[Request], batch_bytes: int) -> Generator[list[Request]]:
    batch: list[Request] = []
    size = 0
    for request in requests:
        batch.append(request)
        size += _content_bytes([request])
        if size >= batch_bytes:
            yield batch
            batch, size = [], 0
    yield batch


def _part_requests(parts: Sequence[Part]) -> Iterator[Request]:
    for pack in _packs([part for part in parts if _is_packed(part)]):
        yield from (("pack", chunk) for chunk in chunks(gzip_bytes(pack)))
        yield "pack", b""
    for part in parts:
        if not _is_packed(part):
            yield "part", {"name": part.name, "offset": part.offset}
            for chunk in read_part(part, CHUNK_BYTES):
                yield _compressed(chunk) if part.via_gzip else ("data", chunk)
    yield "part", b""


def _is_packed(part: Part) -> bool:
    return part.via_gzip and not part.offset and part.size <= _PACK_BYTES


def _packs(parts: Sequence[Part]) -> Iterator[bytes]:
    """Join files as ``agent/unpack.ps1`` reads them, so that they compress together."""
    pack, count = bytearray(), 0
    for number, part in enumerate(parts, 1):
        name = part.name.encode()  # staged names are short, so .NET reads one byte as the length
        pack += bytes([len(name)]) + name + part.size.to_bytes(4, "little")
        pack += b"".join(read_part(part))
        count += 1
        if len(pack) >= _PACK_BYTES or count == _PACK_FILES or number == len(parts):
            yield bytes(pack) + b"\0"
            pack, count = bytearray(), 0


def _compressed(chunk: bytes) -> Request:
    packed = gzip_bytes(chunk)
    return ("gzip", packed) if len(chunk) - len(packed) >= _MIN_SAVED_BYTES else ("data", chunk)


def _content_bytes(requests: Sequence[Request]) -> int:
    return sum(len(payload) for _, payload in requests if isinstance(payload, bytes))


async def get(session: Session, path: str, *, into: Sink | None, limit_bytes: int | None) -> bytes:
    """Download a file into a sink, or return its content if there is no sink."""
    download = Download(path, into, limit_bytes)
    received: asyncio.Queue[bytes] = asyncio.Queue()
    try:
        async with session.operation(received.put_nowait) as operation:
            request: dict[str, object] = {"path": path, "limit": limit_bytes}
            await session.send(operation, ("get", {**request, "credit": _WINDOW_BYTES}))
            operation.ended.add_done_callback(lambda _ended: received.put_nowait(b""))
            consumed = 0
            while block := await received.get():
                if into is None:
                    download.write(block)
                else:
                    await asyncio.to_thread(download.write, block)
                consumed += len(block)
                if consumed >= _WINDOW_BYTES // 2:
                    await session.send(operation, ("more", {"credit": consumed}))
                    consumed = 0
            await operation.result()
    except TargetError as exc:
        if download.error is not None:
            raise
        raise TargetError(f"can't read {path!r}: {exc.message}", exc.reason) from exc
    return download.content
