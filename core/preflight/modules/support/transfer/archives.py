"""Read zip and tar files on the controller. No name from an archive is used as a path here."""

from __future__ import annotations

import hashlib
import lzma
import re
import secrets
import stat
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, nullcontext
from pathlib import Path
from typing import IO, NamedTuple, cast

import msgspec

from preflight.interfaces.digest_cache import load_digests, save_digests
from preflight.modules.support.transfer.tree import Kind, parent_of

MAX_ENTRIES = 100_000
_BLOCK_BYTES = 1024 * 1024
_MAX_PATH_CHARS = 4096
_ZIP_UNIX = 3


class Member(NamedTuple):
    """An entry of an archive. ``mode`` is 0 if unknown; a file with ``link`` is a hard link."""

    kind: Kind
    mode: int = 0
    size: int = 0
    link: str = ""
    sha256: str = ""


Index = dict[str, Member]
"""The entries of an archive by their normalized names, including all parent folders."""


def load_index(sha256: str) -> Index:
    """Return the remembered index of the archive with this digest, or an empty one."""
    records = load_digests("archive", sha256).items()
    try:
        return {name: msgspec.json.decode(member, type=Member) for name, (member, _) in records}
    except msgspec.DecodeError:
        return {}


def save_index(sha256: str, index: Index) -> None:
    """Remember the index of the archive with this digest."""
    records = {
        name: (msgspec.json.encode(member).decode(), member.sha256)
        for name, member in index.items()
    }
    save_digests(records, "archive", sha256)


def read_archive(path: Path, into: Path | None, checkpoint: Callable[[], None]) -> Index:
    """Index an archive, and write its files ``into`` a folder, named by their digests.

    Blocks. Raises ``ValueError`` for a damaged or unsafe archive, and ``OSError``.
    """
    index: Index = {}
    try:
        with closing(_members(path)) as members:
            for raw_name, header, stream in members:
                checkpoint()
                name, member = _normalize(raw_name), header
                if stream is not None:
                    member = header._replace(sha256=_read_file(stream, into, checkpoint))
                elif header.kind == "file":
                    member = index.get(_normalize(header.link))
                    if member is None or member.kind != "file":
                        raise ValueError(f"the hard link {name!r} points to a missing file")
                _add(index, name, member)
    except (tarfile.TarError, zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError) as exc:
        raise ValueError("it is damaged, or not a zip, tar, tar.gz, tar.bz2 or tar.xz") from exc
    except RuntimeError as exc:
        raise ValueError("it is encrypted, or uses an unsupported compression: repack it") from exc
    return index


def stays_inside(name: str, link: str) -> bool:
    """Return whether a link stays in the folder. A ``..`` after a name could follow a link out."""
    parts = [part for part in link.split("/") if part not in ("", ".")]
    levels_up = parts.count("..")
    is_relative = bool(link) and link.isprintable() and not link.startswith("/")
    return is_relative and levels_up <= name.count("/") and ".." not in parts[levels_up:]


def _normalize(name: str) -> str:
    parts = re.split(r"[\\/]", name)  # PowerShell 5.1 writes zip files with backslashes
    if ".." in parts or re.match(r"[\\/]|[A-Za-z]:", name):
        raise ValueError(f"the entry {name!r} points outside the folder")
    if len(name) > _MAX_PATH_CHARS or re.search(r"[\ud800-\udfff]", name):
        raise ValueError(f"the name {name[:100]!r} is too long, or not valid UTF-8")
    return "/".join(part for part in parts if part not in ("", "."))


def _add(index: Index, name: str, member: Member) -> None:
    old = index.get(name) if name else Member("directory")
    if old is not None and (old.kind, old.link) != (member.kind, member.link):
        raise ValueError(f"it has conflicting entries for {name!r}")
    if name:
        index[name] = member
    parent = name
    while parent := parent_of(parent):
        if index.setdefault(parent, Member("directory")).kind != "directory":
            raise ValueError(f"the entry {name!r} is below the {index[parent].kind} {parent!r}")
    if len(index) > MAX_ENTRIES:
        raise ValueError(f"it has more than {MAX_ENTRIES} entries: split it")


def _read_file(stream: IO[bytes], into: Path | None, checkpoint: Callable[[], None]) -> str:
    digest, temporary = hashlib.sha256(), into and into / secrets.token_hex(8)
    with stream, temporary.open("wb") if temporary else nullcontext() as file:
        while block := stream.read(_BLOCK_BYTES):
            checkpoint()
            digest.update(block)
            if file:
                file.write(block)
    if temporary:
        temporary.replace(temporary.with_name(digest.hexdigest()))
    return digest.hexdigest()


def _members(path: Path) -> Generator[tuple[str, Member, IO[bytes] | None]]:
    # A tar file that ends with a zip file would also pass for a zip file.
    yield from _tar_members(path) if tarfile.is_tarfile(path) else _zip_members(path)


def _tar_members(path: Path) -> Iterator[tuple[str, Member, IO[bytes] | None]]:
    with tarfile.open(path, encoding="utf-8") as archive:
        for info in archive:
            if info.isfile():
                yield info.name, Member("file", info.mode, info.size), archive.extractfile(info)
            elif info.issym() or info.islnk():
                member = Member("link" if info.issym() else "file", link=info.linkname)
                yield info.name, member, None
            else:
                member = Member("directory" if info.isdir() else "special file", info.mode)
                yield info.name, member, None
        # tarfile stops silently at a damaged header, and before the checksum of the compression.
        stream = cast("IO[bytes]", archive.fileobj)
        if stream.tell() < archive.offset + tarfile.BLOCKSIZE:
            raise EOFError
        while block := stream.read(_BLOCK_BYTES):
            if block.strip(b"\0"):
                raise tarfile.ReadError


def _zip_members(path: Path) -> Iterator[tuple[str, Member, IO[bytes] | None]]:
    with zipfile.ZipFile(path) as archive:
        for info in archive.infolist():
            mode = info.external_attr >> 16 if info.create_system == _ZIP_UNIX else 0
            if not stat.S_IFMT(mode):  # a library's default, not the mode of a real file
                mode = 0o755 if mode & stat.S_IXUSR else 0
            if info.filename.endswith(("/", "\\")):
                yield info.filename, Member("directory", mode), None
            elif stat.S_ISLNK(mode):
                with archive.open(info) as stream:
                    link = stream.read(_MAX_PATH_CHARS).decode()
                yield info.filename, Member("link", link=link), None
            else:
                with archive.open(info) as stream:
                    yield info.filename, Member("file", mode, info.file_size), stream
