"""What ``sync`` or ``archive`` wants a folder to hold, whatever its source is."""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from preflight.sources.finder import described_by, has_finder_name
from preflight.transfers.excludes import Excludes
from preflight.transfers.tree import Entry, Tree


class Item(NamedTuple):
    """An entry of the source, and where it is read. ``new_mode`` replaces the default mode."""

    entry: Entry
    source: str
    new_mode: int | None = None
    is_key: bool = False  # known only for an archive's files


Items = dict[str, Item]
"""A source's entries, parents first, by their names as the target spells them."""


class Goal(NamedTuple):
    """``path`` is the folder as the task names it. ``source`` gives the items for a listing of it.

    ``build`` is the name of the source if that is the build of ``app``, and otherwise empty.
    """

    path: str
    source: Callable[[Tree], Items]
    exclude: Sequence[str]
    keep: Sequence[str]
    delete: bool
    app: str | None
    build: str
    origin: str  # the source as the task names it
    is_archive: bool = False
    backup: bool = False
    copied_pointers: frozenset[str] = frozenset()  # of Git LFS, which are copied as they are
    links: Mapping[str, str] = {}  # the source's files that arrive as links, and where they lead
    kept: frozenset[str] = frozenset()  # the files that this checkout may not change
    set_aside: frozenset[str] = frozenset()  # those that it may remove only to ``FOLDER.saved``
    replaced: frozenset[str] = frozenset()  # other checkouts' versions, to save if there is room
    has_excluded_placeholder: bool = False  # so the source is empty on purpose
    is_source_closed: bool = False  # other accounts cannot enter the source's top folder
    own_files: frozenset[str] = frozenset()  # this checkout has applied them, so it may remove all
    postponed: frozenset[str] = frozenset()  # staged files that stay for a later update
    checkout: str = ""  # the ID of the one that the source comes from, if it comes from Git
    skips_finder_files: bool = False
    finder_files: frozenset[str] = frozenset()  # those that the source and the folder both have

    def is_litter(self, name: str, listed: Container[str]) -> bool:
        """Return whether one of a target's ``listed`` files counts as left by Finder.

        Its content is not read, so ``._NAME`` needs evidence: ``NAME``, or the source's copy.
        """
        if not (self.skips_finder_files and has_finder_name(name)):
            return False
        subject = described_by(name)
        return not subject or subject in listed or name in self.finder_files

    def select(self, dest: Tree) -> Items:
        """A build brings the folder of a Git placeholder, but not the file: a mirror deletes it."""
        items = self.source(dest)
        for name in self.copied_pointers & items.keys():
            if own := (entry := items[name].entry).pointer:
                entry = replace(entry, size=own.size, sha256=own.sha256, pointer=None)
                items[name] = items[name]._replace(entry=entry)
        for name in self.links.keys() & items.keys():
            items[name] = Item(Entry(kind="link", link=self.links[name]), items[name].source)
        if not self.build:
            return items
        return {name: item for name, item in items.items() if not name.endswith("/.gitkeep")}

    @property
    def lists_by_source(self) -> bool:
        """Whether it takes the source's names to decide which subfolders are listed."""
        return bool(self.keep or self.build)

    @property
    def spared(self) -> Excludes:
        """What is never replaced or deleted."""
        return Excludes([*self.exclude, *self.keep])
