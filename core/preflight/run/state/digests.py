"""Keyed digests of task params, which reveal that a value changed but not the value."""

from __future__ import annotations

import hmac
import secrets
from collections.abc import Collection, Mapping
from functools import cache
from pathlib import Path
from typing import cast

import msgspec

from preflight.sources.digests import FolderSnapshot
from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock

KEY_NAME = "key"

CONTENT_SUFFIX = ":content"
"""Appended to a param's name for the digest of the files that the param refers to."""

_KEY_BYTES = 32


class Digests:
    """Computes HMACs with the project's key, without which nobody can test password guesses."""

    def __init__(self, key: bytes) -> None:
        self._key = key
        self._hmac = hmac.new(key, digestmod="sha256")  # a copy is faster than a new one
        self.folders: dict[Path, FolderSnapshot] = {}
        """The digests of source folders, shared by all targets of a run."""

    def __reduce__(self) -> tuple[type[Digests], tuple[bytes]]:
        """Pickle only the key for a worker, which takes its own snapshots."""
        return Digests, (self._key,)

    def of(self, params: Mapping[str, object]) -> dict[str, str]:
        """Return the digest of each param."""
        return {name: self.of_value(value) for name, value in params.items()}

    def of_value(self, value: object) -> str:
        digest = self._hmac.copy()
        digest.update(canonical_json(value))
        return digest.hexdigest()[:16]


def canonical_json(value: object) -> bytes:
    """Encode a value for hashing, independently of the order of its keys."""
    try:
        return msgspec.json.encode(value, order="sorted", enc_hook=str)
    except (TypeError, ValueError, OverflowError):  # such as mixed key types or lone surrogates
        return ascii(value).encode()


def significant_fields(value: object, exempt: Collection[str]) -> object:
    """Return a struct's fields, without defaults: a new field must not void stored digests."""
    if isinstance(value, tuple):
        return [significant_fields(member, exempt) for member in cast("tuple[object, ...]", value)]
    if not isinstance(value, msgspec.Struct):
        return value
    names, defaults = value.__struct_fields__, _defaults(type(value))
    pairs = ((name, getattr(value, name)) for name in names if name not in exempt)
    return {
        name: significant_fields(field, exempt) for name, field in pairs if field != defaults[name]
    }


@cache
def _defaults(kind: type[msgspec.Struct]) -> dict[str, object]:
    return {
        field.name: field.default_factory() if callable(field.default_factory) else field.default
        for field in msgspec.structs.fields(kind)
    }


def random_key() -> bytes:
    return secrets.token_bytes(_KEY_BYTES)


def read_key(folder: Path) -> bytes:
    """Return the key in ``folder``, or a throwaway key if there is none. Raises ``OSError``."""
    try:
        return (folder / KEY_NAME).read_bytes()
    except FileNotFoundError:
        return random_key()


def ensure_key(folder: Path) -> bytes:
    """Return the key in ``folder``, creating it if necessary. Raises ``OSError``."""
    path = folder / KEY_NAME
    folder.mkdir(parents=True, exist_ok=True)
    with file_lock(folder):
        if not path.exists() or not path.stat().st_size:
            atomic_write(path, random_key(), durable=True)
    return path.read_bytes()
