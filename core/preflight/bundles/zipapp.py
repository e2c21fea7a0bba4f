"""Build ``preflight.pyz``: the engine and its libraries, for a machine that has only Python."""

from __future__ import annotations

import hashlib
import re
import sys
import zipfile
import zlib
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from typing import NamedTuple

import msgspec

from preflight import __version__
from preflight.bundles.writer import add_file, write_zip

ENGINE_NAME = "preflight.pyz"
PYTHON_VERSION = "{}.{}".format(*sys.version_info)

_CLI_PACKAGE = "preflight_tui"
_PACKAGES = ("preflight", _CLI_PACKAGE, "preflight_sdk")
_PLUGIN_PREFIX = "preflight-plugin-"
_EXCLUDED = re.compile(
    r"(^|/)(__pycache__|\.\.|tests?)(/|$)|\.(pyi|pth|pyc)$|/(RECORD|direct_url\.json|INSTALLER)$"
    r"|^preflight_sdk/offered/preflight_sdk/"  # a copy for editors
)


class Libraries(NamedTuple):
    """Third-party files by archive name, and the Python version and machine that they require."""

    files: dict[str, Path]
    python: str
    machine: str


def write_engine(path: Path, libraries: Libraries) -> None:
    """Write the zipapp to ``path`` atomically."""
    files = {**dict(_product_files()), **libraries.files}
    files["__main__.py"] = Path(__file__).with_name("bootstrap.py")
    digest = hashlib.sha256()
    with write_zip(path, prefix=b"#!/usr/bin/env python3\n") as archive:
        for name, file in sorted(files.items()):
            if not _EXCLUDED.search(name) and file.is_file():
                mode = 0o755 if name.startswith(_PLUGIN_PREFIX) else 0o644
                digest.update(f"{name}\0{add_file(archive, name, file, mode).sha256}".encode())
        metadata = {
            "python": libraries.python,
            "machine": libraries.machine,
            "digest": digest.hexdigest()[:16],
        }
        add_file(archive, "engine.json", msgspec.json.encode(metadata))


def outdated_version(path: Path) -> str:
    """Return the version of the zipapp at ``path`` if it is older than ours, without running it."""
    try:
        with zipfile.ZipFile(path) as archive:
            source = archive.read("preflight/__init__.py").decode(errors="replace")
    except (OSError, EOFError, KeyError, zipfile.BadZipFile, zlib.error):
        return ""
    found = re.search(r'__version__ = "([\d.]+)', source)
    return found[1] if found and _numbers(found[1]) < _numbers(__version__) else ""


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]


def _product_files() -> Iterator[tuple[str, Path]]:
    """Yield the files of our own packages, from an installation or a checkout."""
    for package in _PACKAGES:
        spec = find_spec(package)
        for root in map(Path, (spec.submodule_search_locations or ()) if spec else ()):
            for file in root.rglob("*"):
                yield f"{package}/{file.relative_to(root).as_posix()}", file
            for plugin in root.parent.glob(f"{_PLUGIN_PREFIX}*"):  # used by the demo
                yield plugin.name, plugin
            if package == _CLI_PACKAGE and not (root / "manual").is_dir():  # a checkout
                docs = root.parent / "docs"
                for page in docs.rglob("*.md"):
                    yield f"{package}/manual/{page.relative_to(docs).as_posix()}", page
