"""A change with only its text: the form that fingerprints hash, and that plugins exchange."""

from __future__ import annotations

import msgspec

from preflight.events.types import Change


class PlainChange(msgspec.Struct, frozen=True, kw_only=True):
    """Stored reviews and the plugin protocol depend on exactly these fields."""

    path: str
    before: str | None = None
    after: str | None = None
    moved_to: str | msgspec.UnsetType = msgspec.UNSET

    @staticmethod
    def of(change: Change) -> PlainChange:
        return PlainChange(
            path=change.path, before=change.before, after=change.after, moved_to=change.moved_to
        )

    def __repr__(self) -> str:
        """Return what a fingerprint hashes if JSON cannot encode the text."""
        return super().__repr__().removeprefix("Plain")
