"""Carry into a bundle which sources are private, because Git cannot be asked on site."""

from __future__ import annotations

import posixpath
from collections.abc import Mapping
from pathlib import Path

import msgspec

from preflight.bundles.plan_file import FILES_DIR
from preflight.bundles.reader import BundleReader
from preflight.bundles.writer import BundleWriter
from preflight.redaction import is_private_mode
from preflight.sources.private import private_among

_LIST_NAME = "private-sources.json"


def add_private_sources(writer: BundleWriter, files: Mapping[str, Path], run: object) -> None:
    """List the private ones among ``files``, if the mode of any of them suggests that it is."""
    closed = {
        name: str(file)
        for name, file in files.items()
        if name in writer.files and is_private_mode(writer.files[name].mode)
    }
    if closed:
        private = set(private_among(closed.values(), run))
        names = sorted(name for name, path in closed.items() if path in private)
        writer.add(_LIST_NAME, msgspec.json.encode(names))


def private_sources(bundle: BundleReader, *, is_legacy: bool) -> list[str]:
    """Return the names of a bundle's private sources. Before 0.17.0, it had only their modes."""
    files = bundle.manifest.files
    if _LIST_NAME in files:
        return msgspec.json.decode(bundle.read(_LIST_NAME), type=list[str])
    if is_legacy:  # Preflight 1.0 stored no modes
        return []
    sources = [name for name in files if name.startswith(f"{FILES_DIR}/") and files[name].size]
    closed = {name for name in sources if is_private_mode(files[name].mode)}
    if not bundle.manifest.commit:
        return sorted(closed)
    # In a checkout, a folder without any public file shows a umask. Hidden files may be our own.
    public = (name for name in sources if name not in closed and "/." not in name)
    mixed = set(map(posixpath.dirname, public))
    return [name for name in closed if posixpath.dirname(name) in mixed]
