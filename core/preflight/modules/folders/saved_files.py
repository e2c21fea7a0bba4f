"""Read a folder's files again if they are saved during their upload.

An upload fails before it replaces anything once a source changes. An editor's save is over in a
moment, so the update can start again with the new content. A saved page may name files that are
new too, so those are added. Nothing else is deleted than the check has found.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable
from pathlib import Path

from msgspec.structs import replace

from preflight.interfaces.transfers import LARGE_BYTES
from preflight.modules.transfers.listed_files import ListedFile, identity_of
from preflight.modules.transfers.saved_source import come_to_rest, current_identity
from preflight.modules.transfers.tree import Tree
from preflight.system.writers import OpenFiles


class FilesSavedError(Exception):
    """Ends an update that has replaced nothing yet. ``source`` lists the new content."""

    def __init__(self, source: Tree) -> None:
        super().__init__()
        self.source = source


def read_again(source: Tree, sent: Iterable[ListedFile]) -> Tree | None:
    """Return ``source`` with the new content of the files that were saved. Blocks.

    Returns nothing if there are none, or if one of them is large, gone or still being written.
    """
    saved = [file for file in sent if current_identity(file.path) != file.identity]
    if not saved or not come_to_rest([file.path for file in saved if not file.is_log]):
        return None
    entries, has_new_content = dict(source.entries), False
    open_files = OpenFiles()  # the shared listing may be from the moment of the save
    for file in saved:
        try:
            status = os.stat(file.path)
            if status.st_size >= LARGE_BYTES:
                if file.is_log:  # its start will do
                    continue
                return None
            if not file.is_log and open_files.has_writer(file.path, status.st_mtime):
                return None
            content = Path(file.path).read_bytes()
        except OSError:
            return None
        name, sha256 = (
            file.path.removeprefix(f"{source.root}/"),
            hashlib.sha256(content).hexdigest(),
        )
        entries[name] = replace(
            entries[name], size=len(content), identity=identity_of(status), sha256=sha256
        )
        has_new_content |= sha256 != file.sha256
    return replace(source, entries=entries) if has_new_content else None


def with_new_files(saved: Tree, now: Tree, *, is_build: bool) -> Tree | None:
    """Return the listing ``saved`` with the entries that the source has gained by ``now``.

    Returns nothing if one is large, or belongs to a build, which is then still being made.
    """
    new = {name: entry for name, entry in now.entries.items() if name not in saved.entries}
    if any(is_build or entry.size >= LARGE_BYTES for entry in new.values()):
        return None
    return replace(saved, entries=saved.entries | new)
