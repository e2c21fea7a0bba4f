"""Listings of folders, for the code that decides from a listing alone."""

from itertools import accumulate
from posixpath import join

from preflight.transfers.tree import Entry, Tree


def listing(*files: str, version: str = "old") -> Tree:
    """List these files and their folders. Another ``version`` has another content and time."""
    names = {name for file in files for name in accumulate(file.split("/"), join)}
    entries = {name: Entry(kind="directory") for name in sorted(names)}
    for name in files:
        entries[name] = Entry(kind="file", size=1, sha256=version, identity=f"1 {version}")
    return Tree(root="/films", entries=entries)
