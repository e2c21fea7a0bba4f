"""Load private age and SSH keys, which may be protected by a passphrase."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from importlib.util import find_spec
from pathlib import Path
from typing import TypeAlias, TypeVar

from preflight.errors import PreflightError, Reason
from preflight.parsing.text_file import DOS_END, read_limited, strip_bom
from preflight.secrets.lazy_pyrage import pyrage
from preflight.secrets.prompts import Ask
from preflight.system.patterns import lazy_pattern

T = TypeVar("T")

Key: TypeAlias = "pyrage.x25519.Identity | pyrage.ssh.Identity"

DEFAULT_IDENTITY = "~/.config/preflight/key.txt"
"""The user's key, unless the project or the environment names another."""

_ARMOUR = b"-----BEGIN AGE ENCRYPTED FILE-----"
AGE_HEADERS = (b"age-encryption.org/v1", _ARMOUR)
"""The first bytes of an age file, binary or armoured."""

_MAX_ATTEMPTS = 3
_AGE_KEY = lazy_pattern(r"AGE-SECRET-KEY-1[0-9A-Z]+", re.IGNORECASE)
_MAX_BYTES = 1024 * 1024


def is_key(text: str) -> bool:
    """Return whether ``text`` is a private key rather than a file name."""
    return _AGE_KEY.search(text) is not None or "-----BEGIN" in text


def reject_inline_key(path: str) -> None:
    """Raise if a key was passed instead of its path, before an error message can quote it."""
    if is_key(path):
        raise secret_error("expected the path of an identity file, not the private key itself")


def read_keys(path: Path, ask: Ask) -> tuple[list[Key], str]:
    """Return the keys in a file, and their text, which must be masked."""
    reject_inline_key(str(path))
    try:
        data = read_limited(path, _MAX_BYTES)
    except OSError as exc:
        raise secret_error(f"cannot read the identity {path}: {exc.strerror or exc}") from exc
    return parse_keys(data, f"the identity {path}", ask)


def parse_keys(data: bytes, name: str, ask: Ask) -> tuple[list[Key], str]:
    """Return the keys in ``data``, and their decrypted text. ``name`` is used in messages."""
    data = normalize_age(data)
    if data.startswith(AGE_HEADERS):
        data = _decrypt_identity(data, name, ask)
    text = data.decode("utf-8-sig", "replace").rstrip(DOS_END)
    if "-----BEGIN" in text:
        return _ssh_key(text.strip() + "\n", name, ask)
    keys: list[Key] = list(_age_keys(text, name))
    if not keys:
        message = "contains no key: create one with 'preflight secret identity generate'"
        raise secret_error(f"{name} {message}")
    return keys, text


def normalize_age(data: bytes) -> bytes:
    """Undo the encoding and whitespace changes that shells and editors make to an age file."""
    text = strip_bom(data)
    if not text.lstrip().startswith(_ARMOUR):
        return text.lstrip() if text[:1].isspace() else text
    lines = text.rstrip(DOS_END.encode()).splitlines()
    return b"".join(line.strip() + b"\n" for line in lines if line.strip())


def secret_error(message: str) -> PreflightError:
    return PreflightError(Reason.SECRET_ERROR, message)


def _age_keys(text: str, name: str) -> Iterator[pyrage.x25519.Identity]:
    for number, line in enumerate(text.splitlines(), 1):
        stripped = line.strip()
        if not stripped or stripped.startswith("#"):
            continue
        try:
            yield pyrage.x25519.Identity.from_str(stripped.upper())
        except pyrage.IdentityError:
            hint = "expected a line that begins with AGE-SECRET-KEY-1, or a private SSH key"
            if stripped.lower().startswith(("age1", "ssh-")):
                hint = "it is a public key; specify the private key file"
            elif stripped.upper().startswith("AGE-PLUGIN-"):
                hint = "age plugin keys are not supported"
            raise secret_error(f"{name}, line {number} is not a key: {hint}") from None


def _decrypt_identity(data: bytes, name: str, ask: Ask) -> bytes:
    def unlock(passphrase: str) -> bytes | None:
        try:
            return pyrage.passphrase.decrypt(data, passphrase)
        except pyrage.DecryptError as exc:
            if "matching keys" in str(exc):
                message = "is encrypted with another key, but only a passphrase is supported"
                raise secret_error(f"{name} {message}") from None
            return None

    return _prompt_until_unlocked(name, ask, unlock)


def public_keys(keys: Sequence[Key], text: str) -> list[str]:
    if "-----BEGIN" not in text:
        return [str(key.to_public()) for key in keys if isinstance(key, pyrage.x25519.Identity)]
    # Deferred: asyncssh takes most of a second to import.
    from preflight.system.asyncssh_adapter import asyncssh

    return [asyncssh.import_private_key(text).export_public_key("openssh").decode().strip()]


def _ssh_key(text: str, name: str, ask: Ask) -> tuple[list[Key], str]:
    try:
        return [pyrage.ssh.Identity.from_buffer(text.encode())], text
    except pyrage.IdentityError as exc:
        message = str(exc).lower()
    if "decrypted first" not in message and "encrypted" not in message:
        raise secret_error(f"{name} is not supported: SSH keys must be ed25519 or RSA")
    if find_spec("asyncssh") is None:
        raise secret_error(f"{name} is an encrypted SSH key: preflight.pyz needs an age key")
    from preflight.system.asyncssh_adapter import asyncssh  # slow import

    def unlock(passphrase: str) -> tuple[list[Key], str] | None:
        try:
            key = asyncssh.import_private_key(text, passphrase)
        except (asyncssh.KeyEncryptionError, asyncssh.KeyImportError):
            return None
        plaintext = key.export_private_key("openssh")
        return [pyrage.ssh.Identity.from_buffer(plaintext)], plaintext.decode()

    return _prompt_until_unlocked(name, ask, unlock)


def _prompt_until_unlocked(name: str, ask: Ask, unlock: Callable[[str], T | None]) -> T:
    question = f"Passphrase of {name}: "
    for _ in range(_MAX_ATTEMPTS):
        result = unlock(ask(question))
        if result is not None:
            return result
        question = f"Wrong passphrase. Passphrase of {name}: "
    raise secret_error(f"{name}: the passphrase is wrong")
