"""Read a bundle, verifying every file against its checksum."""

from __future__ import annotations

import errno
import hashlib
import io
import os
import struct
import zlib
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path
from typing import IO, TYPE_CHECKING, BinaryIO
from zipfile import ZIP_STORED, BadZipFile, ZipFile, ZipInfo

import msgspec

from preflight.bundles.legacy import read_legacy_manifest
from preflight.bundles.manifest import (
    FORMAT_VERSION,
    MANIFEST_NAME,
    MAX_MANIFEST_BYTES,
    OLDEST_OWN_VERSION,
    SIGNATURE_NAME,
    Manifest,
    decode_json,
    decode_manifest,
)
from preflight.errors import ConfigError
from preflight.system import packed
from preflight.system.atomic import BINARY

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

_BLOCK_BYTES = 1024 * 1024
_DAMAGED = (BadZipFile, RuntimeError, zlib.error, EOFError)
_LOCAL_HEADER = struct.Struct("<26xHH")  # it ends with the sizes of the two fields that follow
_HINT = "copy or stage the bundle again"


class _Version(msgspec.Struct):
    format_version: int = 1


_STAGED = "pass a complete copy of the zip file that 'preflight stage' has written"


class BundleReader:
    """A context manager for an open bundle. Every :class:`ConfigError` names the file."""

    manifest: Manifest
    signed: bytes
    signature: bytes

    def __init__(self, path: Path) -> None:
        self.path = path
        self._serves_files = False

    def __enter__(self) -> BundleReader:
        if self.path.is_dir():  # opening a directory fails differently on each system
            raise self._error("is a directory: specify a bundle file")
        try:
            self._zip = ZipFile(self.path)
        except FileNotFoundError:
            raise self._error(f"no such file; {_STAGED}") from None
        except (BadZipFile, OSError, ValueError, NotImplementedError) as exc:
            raise self._error(f"is not a bundle, or is truncated: {exc}; {_STAGED}") from exc
        try:
            self._open()
        except BaseException:
            self._zip.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        if not self._serves_files:
            self._zip.close()

    def read(self, name: str) -> bytes:
        """Return the verified content of a small file."""
        entry = self.manifest.files[name]
        data = self._read_member(name, MAX_MANIFEST_BYTES)
        if hashlib.sha256(data).hexdigest() != entry.sha256:
            raise self._error(f"{name} has the wrong checksum: {_HINT}")
        return data

    def unpack(self, into: Path, keep: Collection[str] = ()) -> None:
        """Verify every file, and unpack those not in ``keep``. ``into`` must be an empty directory.

        The others are added to :mod:`preflight.system.packed`, for which the bundle stays open.
        """
        files = self.manifest.files
        try:
            packed.expect_space(into, self.manifest.size - sum(files[name].size for name in keep))
        except OSError as exc:
            raise self._error(str(exc)) from exc
        for name in files:
            if name in keep:
                self._keep(name, into)
            else:
                self._unpack(name, into / name)

    def _open(self) -> None:
        names = self._zip.namelist()
        if MANIFEST_NAME not in names:
            raise self._error(f"is not a bundle: it has no {MANIFEST_NAME}")
        if len(set(names)) < len(names):
            raise self._error("was tampered with: two files have the same name")
        self.signed = self._read_member(MANIFEST_NAME, MAX_MANIFEST_BYTES)
        self.signature = (
            self._read_member(SIGNATURE_NAME, 65536) if SIGNATURE_NAME in names else b""
        )
        try:
            self.manifest = self._read_manifest()
        except ConfigError as exc:
            raise self._error(str(exc)) from exc
        files = {name for name in names if not name.endswith("/")}
        if unlisted := files - {MANIFEST_NAME, SIGNATURE_NAME, *self.manifest.files}:
            raise self._error(f"{min(unlisted)!r} is not listed in the manifest: {_HINT}")
        if missing := self.manifest.files.keys() - files:
            raise self._error(f"{min(missing)!r} is missing: {_HINT}")

    def _read_manifest(self) -> Manifest:
        version = decode_json(MANIFEST_NAME, self.signed, _Version).format_version
        if OLDEST_OWN_VERSION <= version <= FORMAT_VERSION:
            return decode_manifest(self.signed)
        if version in (1, 2):
            return read_legacy_manifest(
                self.signed, {info.filename: info.file_size for info in self._zip.infolist()}
            )
        raise ConfigError(f"bundle format {version} is not supported: upgrade preflight")

    def _read_member(self, name: str, limit: int) -> bytes:
        try:
            with self._zip.open(name) as file:
                data = file.read(limit + 1)
        except (*_DAMAGED, OSError) as exc:
            raise self._error(f"cannot read {name}: {exc}") from exc
        if len(data) > limit:
            raise self._error(f"{name} is larger than {limit // 1024} KiB")
        return data

    def _unpack(self, name: str, path: Path) -> None:
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | BINARY
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            with open(os.open(path, flags, self.manifest.files[name].mode & 0o755), "wb") as file:
                file.writelines(self._blocks(name))
        except OSError as exc:
            raise self._error(
                f"cannot unpack {name} into {path.parent}: {exc.strerror or exc}"
            ) from exc

    def _keep(self, name: str, root: Path) -> None:
        entry, info, path = self.manifest.files[name], self._zip.getinfo(name), root / name
        tags = [_tag(block) for block in self._blocks(name)]
        with suppress(OSError):  # too long; only for paths that lead through it with ".."
            path.parent.mkdir(parents=True, exist_ok=True)

        def open_member() -> BinaryIO:
            return io.BufferedReader(_Member(self._zip, self.path, info, tags))

        mode = entry.mode & 0o755
        packed.add(packed.PackedFile(path, entry.size, mode, entry.sha256, open_member), root)
        self._serves_files = True

    def _blocks(self, name: str) -> Iterator[bytes]:
        """Yield the content of a file, and then raise if it is not as the manifest says."""
        entry = self.manifest.files[name]
        digest, remaining = hashlib.sha256(), entry.size
        try:
            with self._zip.open(name) as member:
                while data := member.read(min(_BLOCK_BYTES, remaining + 1)):
                    remaining -= len(data)
                    if remaining < 0:
                        break
                    digest.update(data)
                    yield data
        except (*_DAMAGED, OSError) as exc:
            raise self._error(f"{name} is damaged: {exc}") from exc
        if remaining or digest.hexdigest() != entry.sha256:
            raise self._error(f"{name} has the wrong checksum: {_HINT}")

    def _error(self, message: str) -> ConfigError:
        return ConfigError(f"{self.path}: {message}")


class _Member(io.RawIOBase):
    """A file in the zip. It returns only blocks that match the ``tags`` from its verification."""

    def __init__(self, archive: ZipFile, bundle: Path, info: ZipInfo, tags: list[bytes]) -> None:
        self._archive, self._bundle, self._info, self._tags = archive, bundle, info, tags
        self._stream: IO[bytes] | None = None
        self._start = self._position = 0
        self._number: int = -1
        self._block = b""

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET, /) -> int:
        position = offset + (0, self._position, self._info.file_size)[whence]
        if position < 0:
            raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
        self._position = position
        return position

    def readinto(self, buffer: WriteableBuffer, /) -> int:
        number, offset = divmod(self._position, _BLOCK_BYTES)
        if number >= len(self._tags):
            return 0
        if number != self._number:
            self._number, self._block = number, self._read_block(number)
        view = memoryview(buffer).cast("B")
        data = self._block[offset : offset + len(view)]
        view[: len(data)] = data
        self._position += len(data)
        return len(data)

    def close(self) -> None:
        if self._stream is not None:
            self._stream.close()
        super().close()

    def _read_block(self, number: int) -> bytes:
        offset, block = number * _BLOCK_BYTES, b""
        with suppress(*_DAMAGED, OSError, struct.error):
            stream = self._stream or self._open()
            stream.seek(self._start + offset)
            block = stream.read(min(_BLOCK_BYTES, self._info.file_size - offset))
        if _tag(block) != self._tags[number]:
            raise OSError(errno.EIO, f"{self._bundle} was removed or changed during the run")
        return block

    def _open(self) -> IO[bytes]:
        if self._info.compress_type != ZIP_STORED:
            self._stream = self._archive.open(self._info)
            return self._stream
        # To seek, zipfile would read all that comes before, which for a film takes minutes.
        self._stream = file = self._bundle.open("rb")
        file.seek(self._info.header_offset)
        name_bytes, extra_bytes = _LOCAL_HEADER.unpack(file.read(_LOCAL_HEADER.size))
        self._start = file.tell() + name_bytes + extra_bytes
        return file


def _tag(block: bytes) -> bytes:
    return hashlib.sha256(block).digest()
