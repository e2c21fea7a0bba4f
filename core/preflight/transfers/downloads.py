"""Download a whole file on the target or the controller: resume, decode and verify it.

Both values of ``via`` give the file that ``curl -L`` would, with the cookies that redirects set.
Apart from the rules for redirects in ``web/http.py``, these differences are deliberate:

- Only the statuses 200 and 203 deliver a file.
- A file that comes with ``Content-Encoding: gzip`` is fetched again, and unpacked once for each
  ``gzip``. It stays as sent if that matches ``checksum``. Without a checksum, it stays as sent if
  ``url`` or ``dest`` has an extension such as ``.gz``, or if ``headers`` has ``Accept-Encoding``.
- If the server rejects the request for the rest of a file, the file is fetched whole.
- A run stops a download that a lost connection has left running on the target.
"""

from __future__ import annotations

import asyncio
import shutil
from abc import ABC, abstractmethod
from http import HTTPStatus
from pathlib import Path
from typing import NamedTuple

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.module_support.web.http import Request, Response, fetch
from preflight.text import format_bytes
from preflight.transfers.content import content_at
from preflight.transfers.staging import folders_of
from preflight.transfers.target_files import files_of
from preflight.transfers.tree import Tree

_GZIP = ("gzip", "x-gzip")
_COMPRESSIONS = (*_GZIP, "br", "compress", "deflate", "zstd")
_MAX_GZIP_LAYERS = 5
_FULL_BYTES = 1024 * 1024  # a disk with less free space counts as full


def _is_temporary(status: int) -> bool:
    is_busy = status in (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS)
    return is_busy or status >= HTTPStatus.INTERNAL_SERVER_ERROR


class ServerDownError(ModuleError):
    """The server did not answer, broke off, or reported a fault of its own."""


class Spool(ABC):
    """The unfinished file at ``path``, on the ``machine`` that fetches it."""

    machine: str
    path: str
    size = 0
    free_bytes: int | None = None

    @abstractmethod
    async def send(self, request: Request) -> Response:
        """Send one request."""

    @abstractmethod
    async def measure(self) -> None:
        """Update ``size`` and ``free_bytes``."""

    @abstractmethod
    async def digest(self) -> str:
        """Return the SHA-256 of the file."""

    @abstractmethod
    async def read(self) -> bytes:
        """Return the whole file, which must be small."""

    @abstractmethod
    async def discard(self) -> None:
        """Remove the file, and measure again."""


class TargetSpool(Spool):
    """The file ``name`` in a staging folder."""

    machine = "target"

    def __init__(self, staging: Tree, name: str, ctx: TaskContext) -> None:
        self.path = f"{staging.root}/{name}"
        self._root, self._name, self._ctx = staging.root, name, ctx
        self._folders = folders_of(ctx)
        self._read(staging)

    async def send(self, request: Request) -> Response:
        return await files_of(self._ctx).send(request, self._ctx)

    async def measure(self) -> None:
        self._read(await self._folders.scan(self._root))

    async def digest(self) -> str:
        return (await self._folders.digests(self._root, [self._name], flush=True))[0]

    async def read(self) -> bytes:
        return await self._ctx.get_file(self.path)

    async def discard(self) -> None:
        if self.size:
            await self._folders.discard(self._root, [self._name])
            await self.measure()

    def _read(self, staging: Tree) -> None:
        entry = staging.entries.get(self._name)
        self.size, self.free_bytes = entry.size if entry else 0, staging.free_bytes


class ControllerSpool(Spool):
    """A new file in a scratch folder."""

    machine = "controller"

    def __init__(self, file: Path) -> None:
        self.path, self._file = str(file), file
        self.free_bytes = shutil.disk_usage(file.parent).free

    async def send(self, request: Request) -> Response:
        from preflight.module_support.web.http_client import send_from_controller

        return await send_from_controller(request)

    async def measure(self) -> None:
        self.size = self._file.stat().st_size if self._file.exists() else 0
        self.free_bytes = shutil.disk_usage(self._file.parent).free

    async def digest(self) -> str:
        return (await content_at(self._file)).sha256

    async def read(self) -> bytes:
        return await asyncio.to_thread(self._file.read_bytes)

    async def discard(self) -> None:
        await asyncio.to_thread(self._file.unlink, missing_ok=True)
        await self.measure()


class Download(NamedTuple):
    """A file to fetch. With ``keeps_encoding``, the compressed form is the one that is wanted."""

    url: str
    headers: tuple[tuple[str, str], ...]
    sha256: str
    keeps_encoding: bool

    async def run(self, spool: Spool, timeout_s: int, ctx: TaskContext) -> tuple[str, Response]:
        """Fill the spool, and return its SHA-256, which may be wrong, and the last response.

        After an error, the spool holds only data that a later run can resume.
        """
        request = Request(self.url, dict(self.headers), timeout_s, spool.path)
        restarted = False
        while True:
            room = None if spool.free_bytes is None else spool.free_bytes + spool.size
            request = request._replace(offset=spool.size, max_bytes=room)
            response = await fetch(
                request, spool.send, has_checksum=bool(self.sha256), report=ctx.report_progress
            )
            await spool.measure()
            if response.error:
                await self._raise_unless_resumable(request, response, spool)
                ctx.report_progress(f"resuming the download: {response.error}")
                continue
            actual = await spool.digest()
            layers = 0 if actual == self.sha256 else self._layers_to_unpack(response)
            if layers > request.gzip_layers:
                request = request._replace(gzip_layers=layers)
            elif actual != self.sha256 and request.offset and not restarted:
                restarted = True  # the earlier part may have been damaged
            else:
                return actual, response
            await spool.discard()

    async def _raise_unless_resumable(
        self, request: Request, response: Response, spool: Spool
    ) -> None:
        is_full = spool.free_bytes is not None and spool.free_bytes < _FULL_BYTES
        if response.has_file and (response.too_large or is_full):
            await spool.discard()
            free = (
                f"the file needs more than the {format_bytes(spool.free_bytes or 0)} that are free"
            )
            raise ModuleError(f"no space left on the {spool.machine}: {free}")
        # Only a checksum makes it safe to resume. curl also saves the body of some odd statuses.
        is_intact = response.has_file or not response.status or spool.size == request.offset
        if not (self.sha256 and is_intact) or request.gzip_layers:
            await spool.discard()
        if not response.has_file or spool.size <= request.offset:
            is_down = response.has_file or not response.status or _is_temporary(response.status)
            raise (ServerDownError if is_down else ModuleError)(response.error)

    def _layers_to_unpack(self, response: Response) -> int:
        if self.keeps_encoding and not self.sha256:
            return 0
        encodings = ",".join(response.values("content-encoding")).lower().replace(",", " ").split()
        # Other names are mistakes of the server, such as UTF-8.
        used = [name for name in encodings if name in _COMPRESSIONS]
        if others := sorted(set(used).difference(_GZIP)):
            problem = f"the server compresses it with {' and '.join(others)}"
        elif len(used) > _MAX_GZIP_LAYERS:
            problem = f"the server compresses it more than {_MAX_GZIP_LAYERS} times"
        else:
            return len(used)
        if self.sha256:
            return 0  # the caller reports that the checksum differs
        raise ModuleError(f"{problem}: to keep it so, add the header Accept-Encoding")
