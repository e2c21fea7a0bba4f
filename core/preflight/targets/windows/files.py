"""Stream files to and from a Windows target."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Generator, Sequence

from preflight.errors import TargetError
from preflight.interfaces.target import Sink, Source
from preflight.interfaces.transfers import Part, current_meter
from preflight.targets.transfer import Download, Upload, read_part
from preflight.targets.windows.frames import CHUNK_BYTES, chunks
from preflight.targets.windows.session import Request, Session

_READ_BYTES = 8 * CHUNK_BYTES
_WINDOW_BYTES = 2 * 1024 * 1024
"""The most unacknowledged download data, which bounds memory when the sink is slow."""


async def put(session: Session, path: str, data: bytes | Source) -> None:
    """Upload a file, verify its checksum, and replace ``path`` with it atomically."""
    upload = Upload(path, data)
    digest = hashlib.sha256()
    try:
        async with session.operation(on_kill=current_meter().report_kill) as operation:
            block = await upload.next_block(_READ_BYTES)
            requests: list[Request] = [("put", {"path": path})]
            while block and not operation.ended.done():
                digest.update(block)
                requests += [("data", chunk) for chunk in chunks(block)]
                block = await upload.next_block(_READ_BYTES)
                if block:
                    await session.send(operation, *requests)
                    requests = []
            await session.send(operation, *requests, ("done", {"sha256": digest.hexdigest()}))
            await operation.result()
    except TargetError as exc:
        raise TargetError(f"can't write {path!r}: {exc.message}", exc.reason) from exc


async def put_parts(session: Session, folder: str, parts: Sequence[Part]) -> None:
    """Write parts of files in one operation, so that small files share a round trip."""
    meter = current_meter()
    batches = _part_requests(parts, meter.transfers.block_bytes(_READ_BYTES))
    async with session.operation() as operation:
        await session.send(operation, ("parts", {"folder": folder}))
        while not operation.ended.done() and (
            batch := await asyncio.to_thread(next, batches, None)
        ):
            await meter.admit(sum(len(payload) for verb, payload in batch if verb == "data"))
            await session.send(operation, *batch)
        await operation.result()


def _part_requests(parts: Sequence[Part], batch_bytes: int) -> Generator[list[Request]]:
    batch: list[Request] = []
    size = 0
    for part in parts:
        batch.append(("part", {"name": part.name, "offset": part.offset}))
        for chunk in read_part(part, CHUNK_BYTES):
            batch.append(("data", chunk))
            size += len(chunk)
            if size >= batch_bytes:
                yield batch
                batch, size = [], 0
    yield [*batch, ("part", b"")]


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
