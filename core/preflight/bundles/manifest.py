"""``manifest.json``: a bundle's target, origin and file checksums."""

from __future__ import annotations

import os
import platform
import re
import socket
from collections.abc import Iterable
from pathlib import Path
from typing import Literal, TypeVar

import msgspec

from preflight.errors import ConfigError
from preflight.project.inventory.hosts import PROCESSORS

MANIFEST_NAME = "manifest.json"
SIGNATURE_NAME = "manifest.json.sig"
FORMAT_VERSION = 11
"""What ``stage`` writes. Older engines refuse it, since they give its tasks other meanings."""
OLDEST_OWN_VERSION = 3
"""Formats 1 and 2 belong to Preflight 1.0 and 2.0; see :mod:`preflight.bundles.legacy`."""
MAX_MANIFEST_BYTES = 64 * 1024 * 1024

T = TypeVar("T")
# Released engines refuse a bundle with these in a name, whatever its platform.
_FORBIDDEN = re.compile(r"[\x00-\x1f\x7f\\]")
_NOT_ON_WINDOWS = re.compile(r'[<>:"|?*]|[ .]$')
_DEVICE = re.compile(r"(?i)(con|prn|aux|nul|com[0-9]|lpt[0-9])(\..*)?")


class BundledFile(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The checksum, size and permissions of one bundled file."""

    sha256: str
    size: int
    mode: int = 0o644


class Machine(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The machine that a bundle is for. An empty ``os`` or ``arch`` matches any."""

    name: str
    address: str = ""
    os: str = ""
    arch: str = ""

    @property
    def platform(self) -> str:
        """The system and architecture, such as ``windows/amd64``."""
        return f"{self.os}/{self.arch}"


def this_machine() -> Machine:
    """Return the host name and platform of the machine that runs this process."""
    name, arch = socket.gethostname().lower(), platform.machine().lower()
    return Machine(name=name, os=platform.system().lower(), arch=PROCESSORS.get(arch, arch))


class BundledModule(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A module that the plan uses. A plugin has a ``path``, and a script an ``interpreter``.

    A plugin that needs other files has a folder of its own. ``python`` is the version that its
    packages are compiled for.
    """

    name: str
    kind: Literal["builtin", "plugin"]
    path: str = ""
    version: str = ""
    interpreter: str = ""
    has_packages: bool = False
    python: str = ""


class Manifest(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The stored manifest. Its field names are a file format.

    ``modified`` means that the project had changes on top of ``commit``. ``secrets`` maps secret
    names to bundled files.
    """

    format_version: int
    playbook: str
    target: Machine
    made: str
    made_by: str
    files: dict[str, BundledFile]
    commit: str = ""
    modified: bool = False
    committed_at: int = 0  # in Unix time; stored since 0.17.0, like the next two fields
    folder: str = ""  # of the project, inside its repository
    roots: list[str] = []  # the repository's first commits
    variant: str = ""  # without a commit, a digest of the flags that chose the content
    modules: list[BundledModule] = []
    secrets: dict[str, str] = {}
    secrets_in_clear: bool = False

    @property
    def size(self) -> int:
        """The unpacked size of all files, in bytes."""
        return sum(entry.size for entry in self.files.values())


def encode_manifest(manifest: Manifest) -> bytes:
    return msgspec.json.format(msgspec.json.encode(manifest, order="deterministic")) + b"\n"


def decode_json(name: str, data: bytes, kind: type[T]) -> T:
    """Decode the bundle's JSON file ``name``. Raises :class:`ConfigError`."""
    try:
        return msgspec.json.decode(data, type=kind, dec_hook=_decode_path)
    except (msgspec.MsgspecError, UnicodeDecodeError) as exc:
        raise ConfigError(f"{name} is damaged: {exc}") from exc


def _decode_path(kind: type, value: object) -> object:
    return Path(value) if kind is Path and isinstance(value, str) else value


def decode_manifest(data: bytes) -> Manifest:
    """Decode and validate a manifest of format 3 or later. Raises :class:`ConfigError`."""
    manifest = decode_json(MANIFEST_NAME, data, Manifest)
    check_names(manifest.files, windows=manifest.target.os == "windows" or os.name == "nt")
    for name in [*(module.path for module in manifest.modules), *manifest.secrets.values()]:
        if name and name not in manifest.files:
            raise ConfigError(f"{MANIFEST_NAME} refers to {name!r} but has no checksum for it")
    return manifest


def check_names(names: Iterable[str], *, windows: bool) -> None:
    """Reject names that no bundle may hold, and, with ``windows``, those invalid on Windows."""
    seen: dict[str, str] = {}
    for name in sorted(names):
        parts = name.split("/")
        if any(part in ("", ".", "..") for part in parts) or ".." in re.split(r"[/\\]", name):
            raise ConfigError(f"the file name {name!r} points outside the bundle")
        if _FORBIDDEN.search(name):
            raise ConfigError(
                f"a bundle cannot hold {name!r}, because the name has a backslash or a control "
                "character: rename the file, or leave it out with its task's 'exclude'"
            )
        if not windows:
            continue
        if any(_NOT_ON_WINDOWS.search(part) or _DEVICE.fullmatch(part) for part in parts):
            raise ConfigError(f"{name!r} is not a valid file name on Windows: rename it")
        other = seen.setdefault(name.casefold(), name)
        if other != name:
            raise ConfigError(f"{other!r} and {name!r} are the same file on Windows: rename one")
