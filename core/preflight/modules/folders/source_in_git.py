"""Ask Git about a source on the controller, which may be joined from several folders.

Each of those may be in another repository, or in none. One that Git ignores as a whole cannot get
the rule of ``ignored_folder.py``, which would hold back the other folders too. So each of its files
counts as ignored.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from pathlib import Path

from preflight.sources.git_ignored import ANY_NAME, Ignored, find_in_lfs, would_ignore
from preflight.sources.sync_memory import Origin, SyncMemory, bundled_origin
from preflight.transfers.tree import Tree


class SourceInGit:
    """Takes and returns names as the ``source`` has them. All methods block."""

    def __init__(self, source: Tree, memory: SyncMemory) -> None:
        self._source = source
        self._memory = memory

    def ignored(self, names: Collection[str], *, as_staged: bool = False) -> Ignored | None:
        """Like ``find_ignored``. With ``as_staged``, a bundle says what Git ignored at the time."""
        answers = {
            place: answer
            for place, root, inside in self._by_folder(names)
            if (answer := self._ignored_in(root, inside, as_staged=as_staged))
        }
        if not answers:
            return None
        found = frozenset(place + name for place, each in answers.items() for name in each.names)
        return Ignored(found, next((each.problem for each in answers.values() if each.problem), ""))

    def _ignored_in(self, root: str, names: list[str], *, as_staged: bool) -> Ignored | None:
        whole = Ignored(frozenset(names)) if self._source.joined else None
        if as_staged and (origin := bundled_origin(root)):
            return whole if origin.ignored is None else Ignored(origin.ignored)
        found = self._memory.ignored(root, names)
        if found is None and whole and self._memory.is_in_git(root):
            # Git has no answer for a folder that is merely empty either.
            return whole if would_ignore(Path(root, ANY_NAME)) else None
        return found

    def in_lfs(self, names: Collection[str]) -> set[str]:
        """Like ``find_in_lfs``."""
        folders = self._by_folder(names)
        return {place + name for place, root, own in folders for name in find_in_lfs(root, own)}

    def bundled_origin(self) -> Origin | None:
        """Return where a bundle's source was staged. One checkout has staged all its folders."""
        return next(filter(None, map(bundled_origin, self._source.roots)), None)

    def checkout(self, *, create: bool) -> str:
        """Return the ID of the checkout that the source comes from, or nothing outside Git."""
        ids = (self._memory.checkout_of(root, create=create) for root in self._source.roots)
        return next(filter(None, ids), "")

    def _by_folder(self, names: Collection[str]) -> Iterator[tuple[str, str, list[str]]]:
        roots = {f"{top}/": root for top, root in self._source.joined.items()}
        for place, root in (roots or {"": self._source.root}).items():
            yield place, root, [name[len(place) :] for name in names if name.startswith(place)]
