"""Record the public keys for which a secret was encrypted, since age does not reveal them.

The list is a file beside the secret. Its first line is the hash of the encrypted file. If another
tool or a merge replaces the secret alone, the list no longer counts. It serves warnings only, and
never decides who gets access.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable
from pathlib import Path

from preflight.parsing.text_file import decode, read_limited


def list_path(secret: Path) -> Path:
    return Path(f"{os.path.realpath(secret)}.recipients")


def format_list(encrypted: bytes, recipients: Iterable[str]) -> bytes:
    return "\n".join([_heading(encrypted), *sorted(_bare_keys(recipients)), ""]).encode()


def has_other_recipients(secret: Path, recipients: Iterable[str]) -> bool:
    """Return whether the secret is known to be encrypted for a different set of keys."""
    try:
        heading, *keys = decode(read_limited(list_path(secret))).splitlines()
        is_current = heading == _heading(secret.read_bytes())
    except (OSError, ValueError):
        return False
    return is_current and _bare_keys(keys) != _bare_keys(recipients)


def _heading(encrypted: bytes) -> str:
    return f"# sha256:{hashlib.sha256(encrypted).hexdigest()}"


def _bare_keys(recipients: Iterable[str]) -> set[str]:
    """Drop blank lines, and the comments of SSH keys."""
    return {" ".join(text.split()[:2]) for text in recipients if text.strip()}
