"""Recognise a private key by its header. Git does not store that such a file had a private mode."""

from __future__ import annotations

from preflight.system import packed
from preflight.system.patterns import lazy_pattern

_SIZES = range(64, 32 * 1024)  # a key may be followed by its certificates
_START_BYTES = 512
_HEADER = lazy_pattern(
    rb"(\xef\xbb\xbf)?\s*(-----BEGIN EC PARAMETERS-----[^-]*-----END EC PARAMETERS-----\s*)?"
    rb"(-{4,5} ?BEGIN [A-Z0-9 ]*PRIVATE KEY|PuTTY-User-Key-File-\d|(#.*\n)*AGE-SECRET-KEY-)"
)
_MAX_REMEMBERED = 100_000

_by_digest: dict[str, bool] = {}  # so that all targets share one look at a file


def is_private_key(data: bytes) -> bool:
    """Return whether this content is small, and begins as a private key does."""
    return len(data) in _SIZES and bool(_HEADER.match(data, 0, _START_BYTES))


def holds_private_key(path: str, size: int, sha256: str) -> bool:
    """Like :func:`is_private_key`, for a file of which only the start is read. Blocks."""
    if size not in _SIZES:
        return False
    if (is_key := _by_digest.get(sha256)) is None:
        try:
            with packed.open_file(path) as file:
                is_key = is_private_key(file.read(_START_BYTES))
        except OSError:  # the upload reports that
            return False
        if len(_by_digest) >= _MAX_REMEMBERED:
            _by_digest.clear()
        _by_digest[sha256] = is_key
    return is_key
