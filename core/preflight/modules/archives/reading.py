"""Read zip and tar files on the controller. No name from an archive is used as a path here.

:func:`read_archive` serves ``archive`` twice: a check builds the *index*, which lists each entry
with its SHA-256, and a change also unpacks the files that the target needs. Those files are named
after their digests.

An archive is not trusted. Names that lead outside the folder, entries below a link, and conflicting
entries are refused. The number and size of the entries and headers are limited.
"""

from __future__ import annotations

import bz2
import gzip
import hashlib
import io
import lzma
import re
import secrets
import stat
import struct
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, nullcontext, suppress
from pathlib import Path
from typing import IO, NamedTuple, cast

import msgspec

from preflight.events.masking.excerpts import excerpt
from preflight.modules.archives.zip_streams import open_member
from preflight.sources.digest_cache import load_digests, save_digests
from preflight.sources.lfs import read_pointer
from preflight.sources.private_keys import is_private_key
from preflight.system import packed
from preflight.system.threads import stop_if_cancelled
from preflight.text import format_bytes
from preflight.transfers.tree import MAX_DEPTH, Kind, parent_of, without_dots

MAX_ENTRIES = 100_000
_MAX_NAMES_CHARS = 20_000_000
_MAX_UNPACKED_BYTES = 10**12
_MAX_HEADER_BYTES = 1024 * 1024
_MAX_PATH_CHARS = 4096
_BLOCK_BYTES = 1024 * 1024
_CACHE = "archive index 5"  # a new number discards the indexes that earlier releases stored
_TAR_LABEL, _TAR_INCREMENTAL_FOLDER = b"V", b"D"
_ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
_ZIP_UNIX = 3
_ZIP_UTF8_FLAG = 0x800
_ZIP_UNICODE_PATH = 0x7075
_DECOMPRESSORS: Sequence[Callable[[IO[bytes]], AbstractContextManager[object]]] = (
    nullcontext,
    gzip.open,
    bz2.open,
    lzma.open,
)
_DAMAGED = (tarfile.TarError, zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError)


class Member(NamedTuple):
    """An entry of an archive. ``mode`` is 0 if unknown; a file with ``link`` is a hard link.

    ``position`` counts the entries before it. ``is_guessed`` means that a zip file does not say how
    the name is encoded.
    """

    kind: Kind
    mode: int = 0
    size: int = 0
    link: str = ""
    sha256: str = ""
    position: int = 0
    is_guessed: bool = False
    is_pointer: bool = False  # of Git LFS
    is_key: bool = False  # a private one


Index = dict[str, Member]
"""The entries of an archive in order. Names keep each ``.``, which counts as a component."""

_Members = Iterator[tuple[str, Member, IO[bytes] | None]]


class Unpack(NamedTuple):
    """The files to write to ``folder`` under their digests. ``sizes`` has those as its keys."""

    folder: Path
    sizes: Mapping[str, int]


def load_index(key: str) -> Index:
    """Return the index remembered for an archive's digest and encoding, or an empty one."""
    records = load_digests(_CACHE, key).items()
    try:
        return {name: msgspec.json.decode(member, type=Member) for name, (member, _) in records}
    except msgspec.DecodeError:
        return {}


def save_index(key: str, index: Index) -> None:
    records = {
        name: (msgspec.json.encode(member).decode(), member.sha256)
        for name, member in index.items()
    }
    save_digests(records, _CACHE, key)


def read_archive(path: Path, unpack: Unpack | None, encoding: str | None = None) -> Index:
    """Index an archive. Blocks, and raises ``OSError``, or ``ValueError`` for a bad archive."""
    index: Index = {}
    latest: Index = {}  # by the name without any ".", so that "./a" and "a" are the same entry
    limits = _Limits()
    # A digest is known only after reading, so every file of a wanted size is written at first.
    sizes = set(unpack.sizes.values() if unpack else ())
    try:
        with closing(_members(path, encoding)) as members:
            for position, (raw_name, header, stream) in enumerate(members):
                stop_if_cancelled()
                limits.count(raw_name + header.link, header.size)
                name, member = _checked_name(raw_name), header._replace(position=position)
                if stream is not None:
                    wanted = unpack if header.size in sizes else None
                    member = _read_file(member, stream, wanted)
                elif header.kind == "file":  # a hard link, which becomes a copy
                    member = latest.get(without_dots(_checked_name(header.link)))
                    if member is None or member.kind == "directory":
                        raise ValueError(f"the hard link {name!r} points to a missing file")

                # A name may occur twice. The later entry wins, also in its position.
                plain = without_dots(name)
                old = latest.get(plain, member)
                if (old.kind, old.link) != (member.kind, member.link):
                    raise ValueError(f"it has conflicting entries for {name!r}")
                index.pop(name, None)
                index[name] = latest[plain] = member
    except (*_DAMAGED, gzip.BadGzipFile, UnicodeError, RecursionError) as exc:
        raise ValueError("it is damaged, or not a zip, tar, tar.gz, tar.bz2 or tar.xz") from exc
    except MemoryError as exc:  # xz and LZMA name the size of their dictionary
        raise ValueError("its compression needs too much memory: repack it as tar.gz") from exc
    except RuntimeError as exc:
        raise ValueError("it is encrypted, or uses an unsupported compression: repack it") from exc
    if latest.pop("", Member("directory")).kind != "directory":
        raise ValueError("it has a file without a name")
    with_parents(latest.items())  # only to refuse an entry below a file or link
    return index


def with_parents(members: Iterable[tuple[str, Member]]) -> Index:
    """Add the folders that an archive only implies. Raises ``ValueError``."""
    index, limits = dict(members), _Limits()
    for name in list(index):
        limits.count(name)
        parent = parent_of(name)
        while parent and parent not in index:
            limits.count(parent)
            index[parent] = Member("directory")
            parent = parent_of(parent)
        if parent and index[parent].kind != "directory":
            raise ValueError(f"the entry {name!r} is below the {index[parent].kind} {parent!r}")
    return index


def split_name(name: str, strip_components: int) -> tuple[list[str], str]:
    """Return the leading parts that ``tar --strip-components`` removes, and the rest."""
    parts = name.split("/")
    return parts[:strip_components], without_dots("/".join(parts[strip_components:]))


class _Limits:
    def __init__(self) -> None:
        self._entries = self._chars = self._bytes = 0

    def count(self, name: str, size: int = 0) -> None:
        self._entries += 1
        self._chars += len(name)
        self._bytes += size
        if self._entries > MAX_ENTRIES:
            raise ValueError(f"it has more than {MAX_ENTRIES} entries: split it")
        if self._chars > _MAX_NAMES_CHARS:
            raise ValueError(f"its names have more than {_MAX_NAMES_CHARS} characters: split it")
        if self._bytes > _MAX_UNPACKED_BYTES:
            raise ValueError(f"it holds more than {format_bytes(_MAX_UNPACKED_BYTES)}: split it")


def _checked_name(name: str) -> str:
    """Return a name without doubled and final slashes. Raises ``ValueError``."""
    if len(name) > _MAX_PATH_CHARS:
        raise ValueError(
            f"the name {excerpt(name, 100)!r} has more than {_MAX_PATH_CHARS} characters"
        )
    _expect_unicode(name)
    parts = [part for part in name.split("/") if part]
    # Dropbox writes an entry "/" for the folder itself. Windows also splits at a backslash.
    if ".." in re.split(r"[\\/]", name) or (parts and re.match(r"/|[A-Za-z]:[\\/]", name)):
        raise ValueError(f"the entry {name!r} points outside the folder")
    if len(parts) > MAX_DEPTH:
        raise ValueError(f"the entry {excerpt(name, 100)!r} is more than {MAX_DEPTH} folders deep")
    return "/".join(parts)


def _expect_unicode(name: str) -> None:
    if re.search(r"[\ud800-\udfff]", name):
        raise ValueError(
            f"the name {excerpt(name, 100)!r} is not valid UTF-8: rename it and repack"
        )


def _read_file(member: Member, stream: IO[bytes], unpack: Unpack | None) -> Member:
    """Hash a file, and keep it in the folder of ``unpack`` if its digest is wanted."""
    digest, temporary = hashlib.sha256(), unpack and unpack.folder / secrets.token_hex(8)
    with stream, temporary.open("wb") if temporary else nullcontext() as file:
        while block := stream.read(_BLOCK_BYTES):
            stop_if_cancelled()
            digest.update(block)
            if len(block) == member.size:
                is_pointer = bool(read_pointer(block))
                member = member._replace(is_pointer=is_pointer, is_key=is_private_key(block))
            if file:
                file.write(block)
    if unpack and temporary:
        final = unpack.folder / digest.hexdigest()
        if final.name in unpack.sizes and not final.exists():
            temporary.replace(final)
        else:
            temporary.unlink()
    return member._replace(sha256=digest.hexdigest())


def _members(path: Path, encoding: str | None) -> Generator[tuple[str, Member, IO[bytes] | None]]:
    """Detect the format by the content, and yield each entry's name, header and content."""
    with packed.open_file(path) as file:
        if file.read(len(_ZSTD_MAGIC)) == _ZSTD_MAGIC:
            raise ValueError("zstd is not supported: repack it as tar.gz or tar.xz")
    # Zip comes last, because a tar file that ends with a zip file would pass for one.
    for decompress in _DECOMPRESSORS:
        with packed.open_file(path) as raw, decompress(raw) as file:
            stream, archive = _HeaderLimit(cast("IO[bytes]", file)), None
            with suppress(*_DAMAGED, OSError):
                archive = tarfile.TarFile(fileobj=cast("IO[bytes]", stream), encoding="utf-8")
            if archive is not None:
                yield from _tar_members(archive, stream)
                return
    yield from _zip_members(path, encoding)


class _HeaderLimit:
    """A file from which only ``allowance`` more bytes may be read, or any number if it is ``None``.

    ``tarfile`` loads headers of any size into memory, so the limit is on while it reads a header.
    """

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self.allowance: int | None = _MAX_HEADER_BYTES
        self.last_read = b""

    def read(self, size: int) -> bytes:
        if self.allowance is not None:
            self.allowance -= size
            if size < 0 or self.allowance < 0:
                raise ValueError(f"it has a header of more than {format_bytes(_MAX_HEADER_BYTES)}")
        self.last_read = self._file.read(size)
        return self.last_read

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        return self._file.seek(offset, whence)

    def tell(self) -> int:
        return self._file.tell()

    def seekable(self) -> bool:
        return True


def _tar_members(archive: tarfile.TarFile, stream: _HeaderLimit) -> _Members:
    while info := archive.next():
        stream.allowance = None
        mode = info.mode | stat.S_IFREG  # so that mode 000 is not taken for unknown
        info.name = _tar_name(info, stream.last_read)
        if info.type == _TAR_LABEL:
            yield "", Member("directory"), None  # only to keep the positions
        elif info.isfile():
            yield info.name, Member("file", mode, info.size), archive.extractfile(info)
        elif info.issym() or info.islnk():
            _expect_unicode(info.linkname)
            yield info.name, Member("link" if info.issym() else "file", link=info.linkname), None
        else:
            is_folder = info.isdir() or info.type == _TAR_INCREMENTAL_FOLDER
            yield info.name, Member("directory" if is_folder else "special file", mode), None
        # tarfile keeps every entry, and these can be large.
        info.pax_headers, info.sparse, info.uname, info.gname = {}, None, "", ""
        stream.allowance = _MAX_HEADER_BYTES
    # tarfile stops silently at a damaged header, and before the checksum of the compression.
    stream.allowance = None
    if stream.tell() < archive.offset + tarfile.BLOCKSIZE:
        raise EOFError
    while block := stream.read(_BLOCK_BYTES):
        stop_if_cancelled()
        if block.strip(b"\0"):
            raise tarfile.ReadError


def _tar_name(info: tarfile.TarInfo, header: bytes) -> str:
    """Remove the access time of GNU's incremental format, which tarfile takes for a folder."""
    time = re.match(rb"([0-7]{11})\0", header[345:])
    is_gnu = header[257:265] == tarfile.GNU_MAGIC
    return info.name.removeprefix(f"{time[1].decode()}/") if is_gnu and time else info.name


def _zip_members(path: Path, encoding: str | None) -> _Members:
    with packed.open_file(path) as file, zipfile.ZipFile(file) as archive:
        limits = _Limits()  # before any content is read
        for info in archive.infolist():
            limits.count(info.filename, info.file_size)
        for info in archive.infolist():
            name, is_guessed = _zip_name(info, encoding)
            mode = info.external_attr >> 16 if info.create_system == _ZIP_UNIX else 0
            if not stat.S_IFMT(mode):  # a library's default, not the mode of a real file
                mode = 0o755 if mode & stat.S_IXUSR else 0
            if name.endswith("/") or (name.endswith("\\") and not stat.S_ISREG(mode)):
                yield name, Member("directory", mode, is_guessed=is_guessed), None
            elif stat.S_ISLNK(mode):
                with open_member(archive, file, info) as stream:
                    link = stream.read(_MAX_PATH_CHARS).decode()
                yield name, Member("link", link=link, is_guessed=is_guessed), None
            else:
                with open_member(archive, file, info) as stream:
                    yield name, Member("file", mode, info.file_size, is_guessed=is_guessed), stream


def _zip_name(info: zipfile.ZipInfo, encoding: str | None) -> tuple[str, bool]:
    """Return a name, and whether it is a guess. Finder and Info-ZIP write UTF-8 without a flag."""
    name, is_guessed = info.orig_filename, False
    if not info.flag_bits & _ZIP_UTF8_FLAG:
        raw = name.encode("cp437")
        declared = _unicode_path(info.extra, raw)
        try:
            name = declared.decode() if declared else raw.decode(encoding or "utf-8")
        except UnicodeDecodeError:
            if encoding:
                raise ValueError(f"the name {raw!r} is not {encoding}: correct encoding") from None
            is_guessed = True
    # PowerShell 5.1 writes zip files with backslashes.
    return name if info.create_system == _ZIP_UNIX else name.replace("\\", "/"), is_guessed


def _unicode_path(extra: bytes, raw_name: bytes) -> bytes:
    """Return the name in Info-ZIP's extra field, unless the entry has been renamed since."""
    start, prefix = 0, struct.pack("<BL", 1, zlib.crc32(raw_name))
    while start + 4 <= len(extra):
        tag, size = struct.unpack_from("<HH", extra, start)
        data = extra[start + 4 : start + 4 + size]
        if tag == _ZIP_UNICODE_PATH and data.startswith(prefix):
            return data.removeprefix(prefix)
        start += 4 + size
    return b""
