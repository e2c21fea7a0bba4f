"""Read a folder's files again if they are saved during their upload.

An upload fails before it replaces anything once a source changes. An editor's save is over in a
moment, so the update can start again with the new content. A saved page may name files that are
new too, so those are added. Nothing else is deleted than the check has found.

An editor also removes its temporary file. So one small file may vanish: it is left out, and any
copy on the target stays until the next apply. If more are gone, as after ``rm -rf dist``, the
update fails, because it would delete old files whose successors never arrive.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable
from pathlib import Path

from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.interfaces.transfers import LARGE_BYTES
from preflight.system.listing import first_few
from preflight.transfers.listed_files import ListedFile, current_identity, identity_of
from preflight.transfers.saved_source import come_to_rest
from preflight.transfers.source_folder import names_at
from preflight.transfers.tree import Tree, parent_of


class FilesSavedError(Exception):
    """Ends an update that has replaced nothing yet. ``source`` lists the new content."""

    def __init__(self, source: Tree) -> None:
        super().__init__()
        self.source = source


def read_again(
    source: Tree, sent: Iterable[ListedFile], *, is_build: bool, deletes: bool
) -> Tree | None:
    """Return ``source`` with the new content of saved files, and without a vanished one. Blocks.

    Returns nothing if there are none, or if a saved one is large or keeps changing. Raises if the
    update, which ``deletes`` files or not, cannot do without what has vanished.
    """
    changed = [file for file in sent if current_identity(file.path) != file.identity]
    if not changed or not come_to_rest([file.path for file in changed if not file.is_log]):
        return None
    entries, has_new_content = dict(source.entries), False
    vanished: list[str] = []
    named = {name: file for file in changed for name in names_at(source, file.path)}
    for name, file in named.items():
        try:
            status = os.stat(file.path)
            if status.st_size >= LARGE_BYTES:
                if file.is_log:  # its start will do
                    continue
                return None
            content = Path(file.path).read_bytes()
        except FileNotFoundError:
            vanished.append(name)
            entries.pop(name, None)
            continue
        except OSError:
            return None
        sha256 = hashlib.sha256(content).hexdigest()
        entries[name] = replace(
            source.entries[name],
            size=len(content),
            identity=identity_of(status),
            sha256=sha256,
            pointer=None,
        )
        has_new_content |= sha256 != file.sha256
    if vanished and (is_build or not _can_do_without(vanished[0], source, deletes=deletes)):
        raise ModuleError(
            f"{first_few(sorted(vanished))} vanished from {source.root} during the "
            "upload, so nothing was replaced or deleted: apply again when the source is complete"
        )
    return replace(source, entries=entries) if has_new_content or vanished else None


def _can_do_without(name: str, source: Tree, *, deletes: bool) -> bool:
    """Return whether ``name`` is small, and the only file of the listing that has vanished.

    An update that ``deletes`` also needs an untouched file in that folder, or it has been remade.
    """
    others = {
        other: current_identity(source.path_of(other))
        for other, entry in source.entries.items()
        if entry.kind == "file" and other != name
    }
    if source.entries[name].size >= LARGE_BYTES or not all(others.values()):
        return False
    folder = f"{parent_of(name)}/".lstrip("/")
    return not deletes or any(
        other.startswith(folder) and identity == source.entries[other].identity
        for other, identity in others.items()
    )


def with_new_files(saved: Tree, now: Tree, *, is_build: bool) -> Tree:
    """Return the listing ``saved`` with the entries that the source has gained by ``now``.

    Raises if one is large, or belongs to a build, which is then still being made.
    """
    new = {name: entry for name, entry in now.entries.items() if name not in saved.entries}
    if late := sorted(name for name in new if is_build or new[name].size >= LARGE_BYTES):
        raise ModuleError(
            f"{first_few(late)} appeared in {saved.root} during the upload, so "
            "nothing was replaced or deleted: apply again when the source is complete"
        )
    return replace(saved, entries=saved.entries | new)
