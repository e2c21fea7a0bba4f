"""Write reproducible zip archives atomically, and bundles on top of them."""

from __future__ import annotations

import hashlib
import zlib
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from io import BytesIO
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZIP_STORED, ZipFile, ZipInfo

import msgspec

from preflight.bundles.manifest import (
    MANIFEST_NAME,
    SIGNATURE_NAME,
    BundledFile,
    Manifest,
    check_names,
    encode_manifest,
)
from preflight.errors import ConfigError
from preflight.system.atomic import atomic_open
from preflight.system.umask import current_umask

Sign = Callable[[bytes], bytes]

_CHUNK_BYTES = 1024 * 1024
_ZIP_EPOCH = (1980, 1, 1, 0, 0, 0)
_SAMPLE_BYTES = 65536
_MAX_COMPRESSED_RATIO = 0.97


class BundleWriter:
    """Adds files to a bundle and records their checksums. See :func:`write_bundle`.

    Without an ``archive``, it only checks that the files could be added.
    """

    def __init__(self, archive: ZipFile | None, *, windows: bool) -> None:
        self.files: dict[str, BundledFile] = {}
        self._archive = archive
        self._windows = windows

    def add(self, name: str, content: bytes | Path, *, mode: int = 0o644) -> None:
        """Add one file. Raises ``OSError`` if it cannot be read or written."""
        if name in self.files:
            raise ConfigError(f"two files of the bundle would be named {name!r}")
        check_names([name], windows=self._windows)
        if self._archive is not None:
            self.files[name] = add_file(self._archive, name, content, mode)
            return
        if isinstance(content, Path):
            content.open("rb").close()
        self.files[name] = BundledFile(sha256="", size=0, mode=mode)

    def finish(self, manifest: Manifest, sign: Sign | None = None) -> Manifest:
        """Write and return the completed manifest. No file may be added afterwards."""
        check_names(self.files, windows=self._windows)
        manifest = msgspec.structs.replace(manifest, files=self.files)
        if self._archive is None:
            return manifest
        data = encode_manifest(manifest)
        add_file(self._archive, MANIFEST_NAME, data)
        if sign is not None:
            add_file(self._archive, SIGNATURE_NAME, sign(data))
        return manifest


@contextmanager
def write_bundle(
    path: Path, *, windows: bool = False, private: bool = False
) -> Generator[BundleWriter]:
    """Write a bundle atomically. With ``windows``, reject file names that Windows cannot store."""
    with write_zip(path, private=private) as archive:
        yield BundleWriter(archive, windows=windows)


@contextmanager
def write_zip(path: Path, *, prefix: bytes = b"", private: bool = False) -> Generator[ZipFile]:
    """Yield an archive that replaces ``path`` when the block succeeds.

    Unless it is ``private``, the umask decides who can read it, since another account may apply it.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    umask = current_umask()
    try:
        with atomic_open(path, mode=0o600 if private else 0o666 & ~umask, durable=True) as file:
            file.write(prefix)
            archive = ZipFile(file, "w")
            try:
                yield archive
                archive.close()
            finally:
                with suppress(OSError, ValueError):  # do not hide the original error
                    archive.close()
    except OSError as exc:
        if exc.filename is None:  # a full disk names no file
            raise type(exc)(exc.errno, exc.strerror, str(path)) from exc
        raise


def add_file(archive: ZipFile, name: str, content: bytes | Path, mode: int = 0o644) -> BundledFile:
    """Stream a file into the archive, and return its checksum and size."""
    info = ZipInfo(name, _ZIP_EPOCH)
    info.create_system = 3  # always Unix, so that every controller writes the same bytes
    info.external_attr = (0o100000 | mode) << 16
    info.file_size = len(content) if isinstance(content, bytes) else content.stat().st_size
    digest, size = hashlib.sha256(), 0
    with BytesIO(content) if isinstance(content, bytes) else content.open("rb") as source:
        chunk = source.read(_CHUNK_BYTES)
        info.compress_type = ZIP_DEFLATED if _is_compressible(chunk) else ZIP_STORED
        with archive.open(info, "w") as member:
            while chunk:
                digest.update(chunk)
                size += len(chunk)
                member.write(chunk)
                chunk = source.read(_CHUNK_BYTES)
    return BundledFile(sha256=digest.hexdigest(), size=size, mode=mode)


def _is_compressible(data: bytes) -> bool:
    """Compress a sample, to avoid wasting time on videos and images."""
    sample = data[:_SAMPLE_BYTES]
    return len(zlib.compress(sample, 1)) < len(sample) * _MAX_COMPRESSED_RATIO
