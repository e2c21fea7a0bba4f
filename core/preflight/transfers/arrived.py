"""Keep count of what is in a staging folder, so that it need not be listed after each step."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from preflight.interfaces.transfers import Part


class Arrived:
    """What has reached a staging folder, starting from the ``lengths`` in a listing of it.

    It lasts for one attempt. After a lost connection, only a new listing tells what has arrived.
    """

    def __init__(self, lengths: Mapping[str, int]) -> None:
        self._lengths = dict(lengths)

    @property
    def lengths(self) -> Mapping[str, int]:
        """The number of bytes of each staged name. A file that does not exist has no entry."""
        return self._lengths

    def is_complete(self, part: Part) -> bool:
        return self._lengths.get(part.name) == part.size

    def missing_bytes(self, parts: Iterable[Part]) -> int:
        return sum(part.size - self._lengths.get(part.name, 0) for part in parts)

    def record_complete(self, parts: Iterable[Part]) -> None:
        for part in parts:
            self._lengths[part.name] = part.size

    def record_length(self, name: str, length: int) -> None:
        self._lengths[name] = length

    def record_removal(self, name: str) -> None:
        del self._lengths[name]
