"""List a source folder on the controller.

A plain ``sync`` keeps the relative links that lead to something else that it copies. Such a link to
a file is listed as that file too, since not every target gets links. An app's build keeps all its
links, unless they lead to a file that the target would lack. A build may also be a single file.
"""

from __future__ import annotations

import itertools
import os
import posixpath
import stat
import threading
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import msgspec

from preflight.advice import ParamAdvice
from preflight.errors import ModuleError
from preflight.project.root import CONFIG_NAME, project_folder
from preflight.sources.digests import BUNDLED_LINKS, DIGESTS
from preflight.sources.finder import is_finder_file
from preflight.sources.lfs import Identity
from preflight.system import packed
from preflight.system.threads import run_in_thread
from preflight.transfers.excludes import Excludes
from preflight.transfers.listed_files import ListedFile, identity_of
from preflight.transfers.project_files import project_files
from preflight.transfers.tree import MAX_DEPTH, Entry, Tree, parent_of, stays_inside


class Found(NamedTuple):
    """An entry, with a ``status``, the destination of a ``link``, or both for a link's copy."""

    name: str
    status: os.stat_result | None
    link: str = ""


def walk_source(root: str, excludes: Excludes, *, is_build: bool) -> Iterator[Found]:
    """Yield the entries to copy from the controller. Blocks, and raises ``OSError``."""
    withheld = project_files(project_folder(Path(os.path.abspath(root))))
    return _walk(root, "", excludes, withheld, is_build=is_build)


def _walk(
    root: str, prefix: str, excludes: Excludes, withheld: frozenset[str], *, is_build: bool
) -> Iterator[Found]:
    """Walk the subfolder ``prefix``, without the entries whose real paths are ``withheld``."""
    entries = packed.scandir(folder := os.path.join(root, prefix))
    real_folder = os.path.realpath(folder)
    if any(entry.name == CONFIG_NAME for entry in entries):  # the source may contain the project
        withheld |= project_files(Path(real_folder))
    for entry in entries:
        name, is_folder = prefix + entry.name, entry.is_dir()
        real = os.path.join(real_folder, entry.name)
        is_withheld = (os.path.realpath(real) if entry.is_symlink() else real) in withheld
        if is_withheld or excludes.match(name, is_folder=is_folder):
            continue
        if name.count("/") >= MAX_DEPTH:
            top = os.path.join(root, name.partition("/")[0])
            raise ModuleError(f"{top} is more than {MAX_DEPTH} folders deep: {ParamAdvice.REMOVE}")
        if is_build and entry.is_symlink() and (link := _link_to_keep(entry.path, name, excludes)):
            yield Found(name, None, link)
            continue
        if entry.is_symlink() and not os.path.exists(entry.path):
            problem = f"{entry.path} is a link to {os.readlink(entry.path)}, which cannot be found"
            raise ModuleError(f"{problem}: {ParamAdvice.REPAIR}")
        status = packed.stat(entry.path)  # on Windows, entry.stat() lacks the file's identity
        link = _link_inside(entry.path, name, excludes) if entry.is_symlink() else ""
        if is_folder and link:
            yield Found(name, None, link)
            continue
        if is_folder and entry.is_symlink():
            raise _unsupported_folder_link(entry.path, root, excludes)
        if not (is_folder or stat.S_ISREG(status.st_mode)):
            raise unsupported_entry(entry.path, "special file")
        yield Found(name, status, link)
        if is_folder:
            yield from _walk(root, f"{name}/", excludes, withheld, is_build=is_build)


def _unsupported_folder_link(path: str, root: str, excludes: Excludes) -> ModuleError:
    """Return the error for a link to a folder that cannot arrive as it is written."""
    folder, real_root = Path(os.path.realpath(path)), os.path.realpath(root)
    if not folder.is_relative_to(real_root):
        return _link_to_uncopied_folder(path)
    name = folder.relative_to(real_root).as_posix()
    if name != "." and (excludes.covers(name) or excludes.match(name, is_folder=True)):
        return _link_to_uncopied_folder(path)
    relative = os.path.relpath(folder, os.path.realpath(os.path.dirname(path)))
    problem = f"{path} is a link to a folder, written as {os.readlink(path)}"
    rule = "sync copies only relative links that stay inside the source"
    return ModuleError(f"{problem}, but {rule}: make it a link to {relative!r}")


def _link_to_uncopied_folder(path: str) -> ModuleError:
    problem = f"{path} is a link to a folder that sync does not copy"
    return ModuleError(f"{problem}: replace it with a copy; or {ParamAdvice.REMOVE}")


def _link_to_keep(path: str, name: str, excludes: Excludes) -> str:
    """Return where a build's link leads, or nothing if its file is copied in its place."""
    link, is_in_build = _read_link(path), _link_inside(path, name, excludes)
    # A virtual environment needs the target's own Python, which matches its standard library.
    is_interpreter = Path(path).parent.with_name("pyvenv.cfg").is_file()
    return link if is_in_build or is_interpreter or not os.path.isfile(path) else ""


def _link_inside(path: str, name: str, excludes: Excludes) -> str:
    """Return where a link leads, or nothing if that is excluded or outside the source."""
    link = _read_link(path)
    destination = posixpath.normpath(posixpath.join(parent_of(name), link))
    return link if stays_inside(name, link) and not excludes.covers(destination) else ""


def _read_link(path: str) -> str:
    return os.readlink(path).replace(os.sep, "/")


def linked_file(source: Tree, name: str) -> str:
    """Return the file to copy in place of a link, for a target that has no links."""
    original = source.follow(name, source.entries[name].link)
    if original and source.entries[original].kind == "file":
        return original
    problem = f"the target cannot store the link {source.root}/{name}"
    raise ModuleError(f"{problem}: {ParamAdvice.REPLACE_LINK} in its place")


_scan_lock = threading.Lock()
_latest_scans: dict[tuple[object, ...], tuple[int, Tree]] = {}
_tickets = itertools.count()


async def scan_source(
    path: Path, exclude: Sequence[str], *, is_build: bool, finder_files: bool = False
) -> Tree:
    """List and hash a source on the controller. Raises ``OSError``; do not modify the result.

    Callers share any scan that started after their call, so a fleet needs only a few.
    """
    key, ticket = (path, is_build, finder_files, *exclude), next(_tickets)

    def scan() -> Tree:
        with _scan_lock:
            if key not in _latest_scans or _latest_scans[key][0] < ticket:
                started = next(_tickets)
                excludes = Excludes(exclude)
                tree = scan_now(path, excludes, is_build=is_build, finder_files=finder_files)
                _latest_scans[key] = started, tree
            return _latest_scans[key][1]

    return await run_in_thread(scan)


def scan_now(path: Path, excludes: Excludes, *, is_build: bool, finder_files: bool) -> Tree:
    """Like :func:`scan_source`, but blocks, and shares no scan."""
    if is_build and packed.isfile(path):
        folder, found = path.parent, [Found(path.name, packed.stat(path))]
    else:
        links = _bundled_links(path, excludes)
        entries = walk_source(str(path), excludes, is_build=is_build)
        if not finder_files:
            entries = (each for each in entries if not is_finder_file(f"{path}/{each.name}"))
        folder, found = path, itertools.chain(entries, links)
    tree = Tree(root=os.path.realpath(folder), origin=os.path.realpath(path))
    tree.is_closed = folder == path and not packed.stat(path).st_mode & stat.S_IXOTH
    for name, status, link in found:
        if status is None and not is_build and name in tree.entries:  # a bundle has the copy too
            tree.entries[name].link = link
        elif status is None:
            tree.entries[name] = Entry(kind="link", link=link)
        elif stat.S_ISDIR(status.st_mode):
            tree.entries[name] = Entry(kind="directory", mode=status.st_mode)
        else:
            own = Identity(
                status.st_size, DIGESTS.of(os.path.join(folder, *name.split("/")), status)
            )
            content = DIGESTS.pointers.get(own.sha256, own)
            tree.entries[name] = Entry(
                kind="file",
                size=content.size,
                mode=status.st_mode,
                identity=identity_of(status),
                sha256=content.sha256,
                link=link,
                pointer=None if content is own else own,
            )
    DIGESTS.save()
    if not is_build:
        _drop_dangling_links(tree)
    return tree


def _drop_dangling_links(source: Tree) -> None:
    """Leave only the links whose whole path is copied, even if it leads through other links."""
    for name, entry in source.entries.items():
        if entry.link and source.follow(name, entry.link) is None:
            if entry.kind == "link":
                raise _link_to_uncopied_folder(source.path_of(name))
            entry.link = ""


def join_sources(sources: Mapping[str, Tree]) -> Tree:
    """Return one source that has each of these as a subfolder. The keys end with a slash."""
    joined = {place.rstrip("/"): source.root for place, source in sources.items()}
    entries: dict[str, Entry] = {}
    for place, source in sources.items():
        entries[place.rstrip("/")] = Entry(kind="directory", mode=stat.S_IFDIR | source.mode)
        entries |= {place + name: entry for name, entry in source.entries.items()}
    return Tree(root=", ".join(joined.values()), entries=entries, joined=joined)


def names_at(source: Tree, path: str) -> list[str]:
    """Return the entries that are read at a full path: several, if joined folders overlap."""
    if not source.joined:
        return [path.removeprefix(f"{source.root}/")]
    inside = ((top, root) for top, root in source.joined.items() if path.startswith(f"{root}/"))
    names = (top + path.removeprefix(root) for top, root in inside)
    return [name for name in names if name in source.entries]


def as_listed(source: Tree, paths: Iterable[str]) -> Iterator[ListedFile]:
    """Yield what :func:`scan_source` has found at these full paths."""
    for path in paths:
        entry = source.entries[names_at(source, path)[0]]
        yield ListedFile(path, entry.identity, (entry.pointer or entry).sha256)


def _bundled_links(folder: Path, excludes: Excludes) -> list[Found]:
    if not packed.isfile(path := folder / BUNDLED_LINKS):
        return []
    damaged = ModuleError(f"{path} is damaged: stage the bundle again")
    with packed.open_file(path) as file:
        try:
            links = msgspec.json.decode(file.read(), type=dict[str, str])
        except msgspec.DecodeError as exc:
            raise damaged from exc
    if any(part in ("", ".", "..") for name in links for part in name.split("/")):
        raise damaged
    return [Found(name, None, link) for name, link in links.items() if not excludes.covers(name)]


def unsupported_entry(path: str, kind: str) -> ModuleError:
    """Return the error for something in a source that cannot be copied."""
    fix = str(ParamAdvice.REMOVE)
    if "link" in kind:
        fix = f"{ParamAdvice.PACK_LINKS}; or {fix}"
    return ModuleError(f"{path} is a {kind}, which sync does not copy: {fix}")
