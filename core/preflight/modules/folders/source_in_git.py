"""Ask Git about the source of a ``sync`` on the controller.

A source is usually one folder. A *joined* source is made of several folders, each of which appears
as a subfolder of the source. Each of them may be in another repository, or in none, so Git is asked
about each folder separately. For example, if ``/media/clips`` appears as ``videos``, then Git is
asked in ``/media/clips`` about ``a.mp4``, and its answer is returned for ``videos/a.mp4``.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from pathlib import Path
from typing import NamedTuple

from preflight.sources.git_ignored import ANY_NAME, Ignored, find_in_lfs, would_ignore
from preflight.sources.sync_memory import Origin, SyncMemory, bundled_origin
from preflight.transfers.tree import Tree


class _Folder(NamedTuple):
    """One of the folders that a source is read from."""

    path: str  # on the controller
    prefix: str  # of its files' names in the source: "videos/", or "" if it is the whole source

    def own_names(self, source_names: Iterable[str]) -> list[str]:
        """Return the names that lie in this folder, relative to it."""
        prefix = self.prefix
        return [name.removeprefix(prefix) for name in source_names if name.startswith(prefix)]

    def source_names(self, own_names: Iterable[str]) -> list[str]:
        return [self.prefix + name for name in own_names]


class SourceInGit:
    """Takes and returns names as the ``source`` has them. All methods block."""

    def __init__(self, source: Tree, memory: SyncMemory) -> None:
        self._source = source
        self._memory = memory

    def ignored(self, names: Collection[str], *, as_staged: bool = False) -> Ignored | None:
        """Return those of the files that Git ignores. They need not exist.

        Returns ``None`` if Git has nothing to say about single files: the source is outside Git, or
        is one folder that is empty or ignored as a whole. A bundle has no repository, but with
        ``as_staged`` it tells what Git ignored when the bundle was staged.
        """
        answers: list[Ignored] = []
        ignored: set[str] = set()
        for folder in self._folders():
            answer = self._ignored_in(folder.path, folder.own_names(names), as_staged=as_staged)
            if answer is not None:
                answers.append(answer)
                ignored.update(folder.source_names(answer.names))
        if not answers:
            return None
        first_problem = next((answer.problem for answer in answers if answer.problem), "")
        return Ignored(frozenset(ignored), first_problem)

    def _ignored_in(self, path: str, names: list[str], *, as_staged: bool) -> Ignored | None:
        # If Git ignores a folder as a whole, the answer is normally ``None``, and the caller uses
        # the rule of ``ignored_folder.py``. That rule covers the entire source, so in a joined
        # source it would hold back the other folders too. There, each file of such a folder counts
        # as ignored instead.
        is_joined = bool(self._source.joined)
        origin = bundled_origin(path) if as_staged else None
        if origin is not None:
            if origin.ignored is not None:
                return Ignored(origin.ignored)
            return Ignored(frozenset(names)) if is_joined else None  # it was ignored as a whole

        answer = self._memory.ignored(path, names)
        if answer is None and is_joined and self._is_ignored_as_a_whole(path):
            return Ignored(frozenset(names))
        return answer

    def _is_ignored_as_a_whole(self, path: str) -> bool:
        """Tell such a folder from one that is empty or outside Git. Git lists no file in any."""
        return self._memory.is_in_git(path) and would_ignore(Path(path, ANY_NAME))

    def in_lfs(self, names: Collection[str]) -> set[str]:
        """Return those of the files that Git would store in LFS. They need not exist."""
        in_lfs: set[str] = set()
        for folder in self._folders():
            found = find_in_lfs(folder.path, folder.own_names(names))
            in_lfs.update(folder.source_names(found))
        return in_lfs

    def left_out(self) -> list[str]:
        """Return the files and submodules of the commit that the checkout does not have."""
        left_out = self._memory.left_out
        return [name for each in self._folders() for name in each.source_names(left_out(each.path))]

    def bundled_origin(self) -> Origin | None:
        """Return where a bundle's source was staged. One checkout has staged all its folders."""
        for path in self._source.roots:
            if origin := bundled_origin(path):
                return origin
        return None

    def checkout(self, *, create: bool) -> str:
        """Return the ID of the checkout that the source comes from, or "" outside Git."""
        for path in self._source.roots:
            if checkout_id := self._memory.checkout_of(path, create=create):
                return checkout_id
        return ""

    def _folders(self) -> list[_Folder]:
        joined = self._source.joined
        if not joined:
            return [_Folder(self._source.root, prefix="")]
        return [_Folder(path, prefix=f"{subfolder}/") for subfolder, path in joined.items()]
