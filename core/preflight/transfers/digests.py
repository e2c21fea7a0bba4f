"""The digests of files on a target. The controller stores them, so a check writes nothing there."""

from __future__ import annotations

from preflight.interfaces.module import TaskContext
from preflight.sources.digest_cache import Entries, load_digests, save_digests, saved_at


def known_digests(path: str, ctx: TaskContext) -> Entries:
    """Return the digests remembered for a folder or file, or none with ``--checksum``."""
    return {} if ctx.transfers.checksum else load_digests(*_key(path, ctx))


def digests_known_since(path: str, since: float, ctx: TaskContext) -> Entries:
    """Return the digests remembered for a folder, unless they are older than this Unix time."""
    key = _key(path, ctx)
    return load_digests(*key) if saved_at(*key) >= since else {}


def remember_digests(path: str, entries: Entries, ctx: TaskContext) -> None:
    """Replace the digests remembered for a folder or file."""
    save_digests(entries, *_key(path, ctx))


def known_digest(path: str, ctx: TaskContext) -> tuple[str, str]:
    """Return the remembered signature and digest of a single file, or empty strings."""
    return known_digests(path, ctx).get("", ("", ""))


def remember_digest(path: str, signature: str, sha256: str, ctx: TaskContext) -> None:
    """Remember the digest of a single file, if it has a signature."""
    if signature and sha256 and known_digest(path, ctx) != (signature, sha256):
        remember_digests(path, {"": (signature, sha256)}, ctx)


def _key(path: str, ctx: TaskContext) -> tuple[str, ...]:
    return "target", ctx.target.name, ctx.target.info.hostname, path
