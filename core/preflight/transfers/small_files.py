"""Let a folder's small files travel as one compressed stream, with no process for each of them.

Over SSH the stream is a tar archive. Over WinRM it is a series of packs that the agent unpacks.

One ``mv`` moves many files only if they already have their final names. So on a POSIX target, the
small files of a folder are staged in *groups*: subfolders in which they keep their names. A group
is named after all its content, so what an interrupted upload has left there is still valid.

If an update creates many folders, one ``mv`` for each would still be slow. A group then holds a new
folder with all its subfolders, and one ``mv`` renames many such *whole folders* into place. These
groups have no more files than others, so an edit in the source invalidates no more of an upload.
"""

from __future__ import annotations

import hashlib
import io
import posixpath
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress

from preflight.interfaces.transfers import Part
from preflight.system import packed
from preflight.system.gzip_stream import gzip_bytes
from preflight.system.threads import run_in_thread
from preflight.transfers.delta.bases import SMALL_BYTES, OldFiles, extension
from preflight.transfers.delta.compression import is_compressible
from preflight.transfers.folders import MANY_FOLDERS, Commit
from preflight.transfers.staged_names import top_of, untagged
from preflight.transfers.tree import STAGING_NAME, Tree, folders_above, parent_of

_GROUP_FILES = 500  # the arguments of one command
_MAX_NAME_BYTES = 80  # with its group, a longer name needs an extension of the tar format
_MAX_PATH_BYTES = 950  # with the staging folder and a group, a path must stay below macOS's 1,024


def places_in_groups(files: Iterable[Part], old: OldFiles) -> dict[str, str]:
    """Map the staged names of small files to their paths in groups."""
    if old.dest.naming == "windows":  # its agent starts no processes, and paths must stay short
        return {}
    small = {part.name for part in files if part.size < SMALL_BYTES}
    files_by_path = {
        path: staged
        for path, staged in old.moves.items()
        if staged in small and f"{STAGING_NAME}/{staged}" not in old.dest.entries
    }
    tops = _new_top_folders(files_by_path, old.dest)
    trees: defaultdict[str, list[tuple[str, str]]] = defaultdict(list)
    folders: defaultdict[str, list[tuple[str, str]]] = defaultdict(list)
    for path, staged in files_by_path.items():
        name, top = posixpath.basename(path), tops.get(parent_of(path))
        if top and _suits_whole_folder(path, old.dest):
            trees[top].append((staged, posixpath.basename(top) + path.removeprefix(top)))
        elif _byte_count(name) <= _MAX_NAME_BYTES and _suits_tar(name):
            folders[parent_of(path)].append((staged, name))
    groups = list(trees.values())
    for members in folders.values():
        starts = range(0, len(members) - 1, _GROUP_FILES)  # one file needs no group
        groups += [members[start : start + _GROUP_FILES] for start in starts]
    places: dict[str, str] = {}
    for group in groups:
        content = ascii([(untagged(staged), name) for staged, name in group])
        group_name = old.staged_names.choose(hashlib.sha256(content.encode()).hexdigest()[:12])
        places |= {staged: f"{group_name}/{name}" for staged, name in group}
    return places


def _new_top_folders(paths: Iterable[str], dest: Tree) -> dict[str, str]:
    """Map new folders to the highest new folder, at or above them, whose files fit in a group."""
    file_counts = Counter(
        folder for path in paths for folder in folders_above(path) if folder not in dest.entries
    )
    if len(file_counts) < MANY_FOLDERS:
        return {}
    tops: dict[str, str] = {}
    for folder in sorted(file_counts):  # parents first
        if file_counts[folder] <= _GROUP_FILES and dest.device_of(folder) == dest.device:
            tops[folder] = tops.get(parent_of(folder), folder)
    return tops


def whole_folders(steps: Commit, staged: Tree, dest: Tree) -> dict[str, str]:
    """Return the value for ``Commit.whole_folders``.

    The plan may have been revised since the upload, so a group counts only if all of it is wanted.
    """
    tops: dict[str, str] = {}
    wanted: set[str] = set()
    for name, place in steps.moves.items():
        group, _, path = place.partition("/")
        top, slash, rest = path.partition("/")
        if slash and f"/{name}".endswith(f"/{path}"):
            tops[name.removesuffix(slash + rest)] = f"{group}/{top}"
            wanted.update([place, *folders_above(place)])
    spoiled = {top_of(name) for name in staged.entries if name not in wanted}
    return {
        name: place
        for name, place in tops.items()
        if top_of(place) not in spoiled and name not in dest.entries
    }


def _suits_whole_folder(path: str, dest: Tree) -> bool:
    return _byte_count(dest.root + path) <= _MAX_PATH_BYTES and _suits_tar(path)


def _suits_tar(path: str) -> bool:
    """The tar of macOS takes ``._a`` for the attributes of the file ``a``."""
    return "/._" not in f"/{path}"


def _byte_count(name: str) -> int:
    return len(name.encode("utf-8", "surrogateescape"))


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


def small_archive(files: Mapping[Part, str]) -> bytes | None:
    """Return a gzipped tar of whole files, or ``None`` unless they still have these digests."""
    import tarfile  # most runs send no archive

    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.GNU_FORMAT, encoding="utf-8") as tar:
        for part, sha256 in files.items():
            try:
                with packed.open_file(part.source) as file:
                    content = file.read(part.size)
            except OSError:
                return None
            if hashlib.sha256(content).hexdigest() != sha256:
                return None
            member = tarfile.TarInfo(part.name)
            member.size, member.mode = len(content), 0o600
            tar.addfile(member, io.BytesIO(content))
    return gzip_bytes(buffer.getvalue())
