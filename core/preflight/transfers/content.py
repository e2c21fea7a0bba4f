"""The desired content of a file, held in memory or streamed from the controller."""

from __future__ import annotations

import errno
import hashlib
import io
import os
import stat
import threading
from contextlib import ExitStack, suppress
from functools import lru_cache, partial
from pathlib import Path
from typing import BinaryIO, NamedTuple

import msgspec

from preflight.advice import Advice
from preflight.errors import ModuleError, PreflightError, Reason
from preflight.events.types import Change, SideKind
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import Answer, Query
from preflight.interfaces.transfers import (
    CONNECTION_LOST,
    LARGE_BYTES,
    Compressible,
    Hashed,
    Part,
    Preloaded,
)
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.paths.inspection import MAX_SHOWN_BYTES, PathState
from preflight.redaction import is_private_mode
from preflight.sources.digests import file_digest
from preflight.sources.small_sources import SmallSources
from preflight.system import packed
from preflight.system.threads import run_briefly, run_in_thread
from preflight.transfers.delta.bases import is_worth_patching
from preflight.transfers.listed_files import (
    ListedFile,
    expect_unwritten,
    identity_of,
)
from preflight.transfers.staging import upload_file

_PROGRAM_STARTS = (b"#!", b"\x7fELF")
_loading = threading.Lock()


class Content(msgspec.Struct, frozen=True, kw_only=True):
    """File content: in ``data`` if it is small or generated, otherwise read from ``path``."""

    sha256: str
    size: int
    data: bytes | None = None
    path: Path | None = None
    remote_path: str = ""  # a file on the target, used instead of data and path
    executable: bool = False  # its source file is
    is_program: bool = False  # and that is no accident of its disk
    private: bool = False  # ordinary users cannot read its source file
    is_patched: bool = False  # it has an old version, and is worth building from that
    is_begun: bool = False  # an earlier run has staged a part
    listed: ListedFile | None = None  # its source on the controller

    @property
    def is_staged(self) -> bool:
        """Whether it goes through a staging folder, where an interrupted transfer can resume."""
        is_large = self.path is not None and self.size >= LARGE_BYTES
        return is_large or self.is_patched or self.is_begun or bool(self.remote_path)

    @property
    def can_resume(self) -> bool:
        """Whether it is staged, at the latest once the connection has been lost."""
        return self.is_staged or self.path is not None

    def replacing(self, name: str) -> Content:
        """Return a copy for a target that has an old version, in the file ``name``."""
        is_worthwhile = self.path is not None and is_worth_patching(name, self.size)
        return msgspec.structs.replace(self, is_patched=is_worthwhile)

    def with_source_mode(self, mode: int, start: bytes | None = None) -> Content:
        """Return a copy that describes a source file with this mode, and these first bytes."""
        executable, private = bool(mode & stat.S_IXUSR), is_private_mode(mode)
        can_run = (start or self.data or b"").startswith(_PROGRAM_STARTS)
        is_program = executable and can_run and not mode & stat.S_IWOTH
        return msgspec.structs.replace(
            self, executable=executable, is_program=is_program, private=private
        )

    def open(self) -> BinaryIO:
        """Open the content for reading. Raises ``OSError``."""
        if self.data is None and self.path is not None:
            return packed.open_file(self.path)
        return io.BytesIO(self.data or b"")


class Written(NamedTuple):
    inspection: Answer | None = None
    sent_bytes: int | None = None  # if worth reporting


class Digest:
    """A sink that computes the SHA-256 of its input."""

    def __init__(self) -> None:
        self._hash = hashlib.sha256()

    def write(self, data: bytes) -> None:
        self._hash.update(data)

    def hex(self) -> str:
        return self._hash.hexdigest()


def content_of(data: bytes) -> Content:
    """Wrap bytes that are already in memory."""
    return Content(sha256=hashlib.sha256(data).hexdigest(), size=len(data), data=data)


async def content_at(path: Path) -> Content:
    """Hash a file on the controller, loading it only if it is small. Raises ``OSError``."""
    return await run_in_thread(partial(_content_at, path))


async def shared_content_at(path: Path, sources: SmallSources) -> Content:
    """Like :func:`content_at`, but read a small file once for all targets."""
    get = partial(sources.get, path, _small_content_at, _bytes_held)
    return await run_briefly(get) or await content_at(path)


class Side(NamedTuple):
    """A file's old or new content, as a diff shows it."""

    text: str | None
    kind: SideKind = msgspec.UNSET


ABSENT = Side(None)


def content_change(path: str, old: Side, new: Side) -> Change:
    return Change(
        path=path, before=old.text, after=new.text, before_kind=old.kind, after_kind=new.kind
    )


def display_digest(sha256: str, size: int | None = None) -> Side:
    return Side(f"sha256 {sha256}" + ("" if size is None else f", {size} bytes"), "digest")


def display_content(content: Content | bytes) -> Side:
    """Return small text verbatim, and the hash and size of anything else."""
    data = content if isinstance(content, bytes) else content.data
    if data is not None and len(data) <= MAX_SHOWN_BYTES and b"\0" not in data:
        with suppress(UnicodeDecodeError):
            return Side(data.decode())
    content = content_of(content) if isinstance(content, bytes) else content
    return display_digest(content.sha256, content.size)


async def put_content(
    dest: str,
    content: Content,
    mode: int | None,
    ctx: TaskContext,
    *,
    then: Query = "",
    old: PathState | None = None,
    precondition: str = "",
) -> Written:
    """Upload the content to ``dest``. A large file resumes where an earlier upload ended.

    The inspection ``then`` runs if it can share the round trip. Given the ``old`` state of
    ``dest``, only what is new in a large file is sent. The ``precondition`` runs before a write
    that is not staged.
    """
    if content.is_staged:
        try:
            return await _put_staged(dest, content, mode, ctx, old)
        except ModuleError as exc:
            # A plain upload needs fewer tools on the target.
            if content.remote_path or exc.reason is not Reason.MISSING_PREREQUISITE:
                raise
    if content.is_staged or not content.can_resume:
        return await _put_plain(dest, content, mode, ctx, then, precondition)
    from preflight.transfers.lost_scripts import LostScripts  # a check does not need it

    # Staging takes more round trips, which only a line that has failed is worth.
    lost_scripts = LostScripts(ctx)
    with lost_scripts.held():
        try:
            return await _put_plain(dest, content, mode, lost_scripts.ctx, then, precondition)
        except PreflightError as exc:
            if exc.reason not in CONNECTION_LOST:
                raise
        ctx.report_progress("the connection was lost: reconnecting")
        written = await _put_staged(dest, content, mode, ctx, old)
        if not is_windows(ctx):
            # After a power cut, the first attempt's temporary file is still there. A plain upload
            # removes such files, and stops when it finds the content in place.
            with suppress(PreflightError):
                await _put_plain(dest, content, mode, lost_scripts.ctx, "")
        return written


async def _put_staged(
    dest: str, content: Content, mode: int | None, ctx: TaskContext, old: PathState | None
) -> Written:
    path, remote = content.remote_path or str(content.path), bool(content.remote_path)
    size, sha256, listed = content.size, content.sha256, content.listed
    sent_bytes = await upload_file(
        dest, path, size, sha256, ctx, mode=mode, remote=remote, old=old, listed=listed
    )
    return Written(sent_bytes=sent_bytes)


async def _put_plain(
    dest: str,
    content: Content,
    mode: int | None,
    ctx: TaskContext,
    then: Query,
    precondition: str = "",
) -> Written:
    if (listed := content.listed) and (listed.is_fresh() or listed.is_touched()):
        await expect_unwritten([listed])  # the transport notices later writes
    is_notable = ctx.is_remote and content.path is not None
    try:
        # A small file takes longer to compress than to send, unless the bandwidth is limited.
        if ctx.is_remote and (content.size > MAX_SHOWN_BYTES or ctx.transfers.is_limited):
            source = await run_briefly(partial(_open_to_compress, content, ctx.transfers.sources))
        else:
            source = _open(content)
    except OSError as exc:
        raise ModuleError(f"cannot read {content.path}: {exc.strerror}") from exc
    sent: list[int] = []
    counting = msgspec.structs.replace(ctx, on_sent=sent.append)
    try:
        inspection = await counting.put_file_then(
            dest, source, then, mode=mode, precondition=precondition
        )
    finally:
        source.close()
        ctx.on_sent(sum(sent))
    return Written(inspection, sum(sent) if is_notable else None)


def _open(content: Content) -> BinaryIO | Hashed:
    """Open exactly the content that was hashed, even if its file has been replaced since."""
    file = content.open()
    return file if content.path is None else Hashed(file, content.size, content.sha256)


def _open_to_compress(content: Content, sources: SmallSources) -> BinaryIO | Hashed:
    """Like :func:`_open`, but tell the transport if the content shrinks. Blocks."""
    from preflight.transfers.delta.compression import shrinks  # only for a remote target

    if content.size >= LARGE_BYTES:
        return _open(content)
    if content.path is None:
        return (
            Compressible(content.data) if content.data and shrinks(content.data) else _open(content)
        )
    path, size, sha256 = content.path, content.size, content.sha256
    with _loading:  # the targets of a run share the work
        does_shrink = _file_shrinks(path, size, sha256)
    if not does_shrink:
        return _open_preloaded(content, path, sources)
    if (data := _kept_bytes(content, path, sources)) is not None:
        return Compressible(data)
    with _loading:
        return Compressible(_load(path, size, sha256))


def _open_preloaded(content: Content, path: Path, sources: SmallSources) -> Hashed:
    """Like :func:`_open`, but with the bytes that the run has kept, if any. Blocks."""
    with ExitStack() as on_error:
        file = on_error.enter_context(content.open())
        status = None if packed.find(path) else os.fstat(file.fileno())
        data = _kept_bytes(content, path, sources)
        on_error.pop_all()
    if status is None or data is None:
        return Hashed(file, content.size, content.sha256)
    return Preloaded(file, status, data, content.sha256)


def _kept_bytes(content: Content, path: Path, sources: SmallSources) -> bytes | None:
    """Return the bytes of ``content``, if its file still has them and may be kept. Blocks."""
    whole = sources.kept(path, _whole_content_at, _bytes_held)
    return whole.data if whole and whole.sha256 == content.sha256 else None


def _whole_content_at(path: Path) -> Content:
    with packed.open_file(path) as file:
        return content_of(file.read(LARGE_BYTES))


def _small_content_at(path: Path) -> Content | None:
    """Leave a large file to a thread that a cancel can stop."""
    return _content_at(path) if packed.stat(path).st_size < LARGE_BYTES else None


def _bytes_held(content: Content | None) -> int:
    return len(content.data or b"") if content else 0


@lru_cache(maxsize=1024)
def _file_shrinks(path: Path, size: int, _sha256: str) -> bool:
    from preflight.transfers.delta.compression import is_compressible

    return is_compressible([Part("", str(path), size)])


@lru_cache(maxsize=4)
def _load(path: Path, size: int, sha256: str) -> bytes:
    with packed.open_file(path) as file:
        data = file.read(size)  # a log may have grown
    if hashlib.sha256(data).hexdigest() != sha256:
        raise ModuleError(f"{path} changed while it was sent: {Advice.SEND_AGAIN}")
    return data


def _content_at(path: Path) -> Content:
    status = packed.stat(path)
    if not (stat.S_ISREG(status.st_mode) or stat.S_ISDIR(status.st_mode)):
        raise OSError(errno.EINVAL, "is not a regular file")  # opening a FIFO would block
    with packed.open_file(path) as file:
        head = file.read(MAX_SHOWN_BYTES + 1) if status.st_size <= MAX_SHOWN_BYTES else None
        start = head or file.read(max(map(len, _PROGRAM_STARTS)))
    if head is not None and len(head) <= MAX_SHOWN_BYTES:
        content = content_of(head)
    else:
        content = Content(sha256=file_digest(path), size=status.st_size, path=path)
    listed = ListedFile(str(path), identity_of(status), content.sha256)
    return msgspec.structs.replace(content, listed=listed).with_source_mode(status.st_mode, start)
