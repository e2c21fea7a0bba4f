"""Let a folder's small files travel as one compressed stream, with no process for each of them.

Over SSH the stream is a tar archive. Over WinRM it is a series of packs that the agent unpacks.

One ``mv`` moves many files only if they already have their final names. So on a POSIX target, the
small files of a folder are staged in *groups*: subfolders in which they keep their names. A group
is named after all its content, so what an interrupted upload has left there is still valid.
"""

from __future__ import annotations

import hashlib
import posixpath
from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress

from preflight.interfaces.transfers import Part
from preflight.system.threads import run_in_thread
from preflight.transfers.delta.bases import SMALL_BYTES, OldFiles, extension
from preflight.transfers.delta.compression import is_compressible
from preflight.transfers.staged_names import untagged
from preflight.transfers.tree import STAGING_NAME, parent_of

_GROUP_FILES = 500  # the arguments of one command
_MAX_NAME_BYTES = 80  # with its group, a longer name needs an extension of the tar format


def places_in_groups(files: Iterable[Part], old: OldFiles) -> dict[str, str]:
    """Map the staged names of small files to their paths in groups."""
    if old.dest.naming == "windows":  # its agent starts no processes, and paths must stay short
        return {}
    small = {part.name for part in files if part.size < SMALL_BYTES}
    folders: defaultdict[str, list[tuple[str, str]]] = defaultdict(list)
    for path, staged in old.moves.items():
        name = posixpath.basename(path)
        is_begun = f"{STAGING_NAME}/{staged}" in old.dest.entries
        if staged in small and _suits_tar(name) and not is_begun:
            folders[parent_of(path)].append((staged, name))
    places: dict[str, str] = {}
    for members in folders.values():
        for start in range(0, len(members) - 1, _GROUP_FILES):  # one file needs no group
            group = members[start : start + _GROUP_FILES]
            content = ascii([(untagged(staged), name) for staged, name in group])
            group_name = old.staged_names.choose(hashlib.sha256(content.encode()).hexdigest()[:12])
            places |= {staged: f"{group_name}/{name}" for staged, name in group}
    return places


def _suits_tar(name: str) -> bool:
    """The tar of macOS takes ``._a`` for the attributes of the file ``a``."""
    is_short = len(name.encode("utf-8", "surrogateescape")) <= _MAX_NAME_BYTES
    return is_short and not name.startswith("._")


def in_stream_order(names: Mapping[Part, str]) -> list[Part]:
    """Put files of the same name side by side. They are often alike, and gzip sees only 32 KiB."""
    return sorted(names, key=lambda part: posixpath.basename(names[part]))


async def parts_to_gzip(names: Mapping[Part, str]) -> set[Part]:
    """Judge the files of each type together, given their names in the destination."""
    by_type: defaultdict[str, list[Part]] = defaultdict(list)
    for part, name in names.items():
        by_type[extension(name)].append(part)
    if by_type:
        with suppress(OSError):  # the upload reports it
            groups = filter(is_compressible, by_type.values())
            return await run_in_thread(lambda: set[Part]().union(*groups))
    return set()
