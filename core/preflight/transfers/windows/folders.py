"""Folder operations on Windows targets."""

from __future__ import annotations

import ntpath
from collections.abc import Collection, Mapping, Sequence

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.interfaces.transfers import Part
from preflight.transfers.excludes import Excludes
from preflight.transfers.folders import Commit, batches, unpack_listing
from preflight.transfers.tree import STAGING_NAME, Entry, Kind, Tree
from preflight.transfers.windows.scripted import run_check, script

_KINDS: dict[str, Kind] = {"f": "file", "d": "directory", "l": "link"}
_LOCK_PATIENCE_S = 10  # for a virus scanner, or a program that is exiting
_MAX_NAMED = 10


class _Listing(msgspec.Struct):
    root: str
    exists: bool
    entries: list[str]
    free_bytes: int | None
    protected: bool
    unreadable: set[str]
    now: int = 0
    gzipped: bytes = b""  # in place of many entries


class _Private(msgspec.Struct):
    names: set[str]


class _Digests(msgspec.Struct):
    digests: list[str]


class _Obstacles(msgspec.Struct):
    locked: list[str]
    refused: list[str]


class WindowsFolders:
    """Implements :class:`Folders` with PowerShell."""

    def __init__(self, ctx: TaskContext) -> None:
        self._ctx = ctx

    async def scan(
        self,
        path: str,
        excludes: Excludes | None = None,
        *,
        only: Collection[str] | None = None,
        in_use: bool = False,
    ) -> Tree:
        globs = excludes.portable() if excludes else []
        query = {
            "path": path,
            "skip_names": [glob.text.replace("`", "``") for glob in globs if not glob.anchored],
            "skip_paths": [glob.text.replace("`", "``") for glob in globs if glob.anchored],
            "only": sorted(only or ()),
            "in_use": in_use,
        }
        listing = await run_check("folder", query, _Listing, self._ctx)
        if listing.gzipped:
            text = unpack_listing(listing.gzipped, f"cannot list {path}").decode("utf-8", "replace")
            listing.entries = text.split("\0")
        entries: dict[str, Entry] = {}
        for record in listing.entries:
            kind, size, written, created, stable, name = record.split(" ", 5)
            identity = f"{size} {written}"
            signature = f"{identity} {created}" if stable == "1" else ""
            entries[name] = Entry(
                kind=_KINDS[kind], size=int(size), identity=identity, signature=signature
            )
        return Tree(
            root=listing.root,
            exists=listing.exists,
            entries=entries,
            free_bytes=listing.free_bytes,
            listed_at=listing.now,
            naming="windows",
            has_gzip=True,
            protected=listing.protected,
            unreadable=listing.unreadable,
        )

    async def private(self, dest: Tree, names: Sequence[str]) -> set[str]:
        """Judge by the access rules of each file, or of the nearest folder for a new one."""
        existing = {name: dest.nearest(name) for name in names}
        private: set[str] = set()
        for batch in batches(sorted(set(existing.values()))):
            query = {"root": dest.root, "names": batch}
            private |= (await run_check("private", query, _Private, self._ctx)).names
        return {name for name in names if existing[name] in private}

    async def digests(self, root: str, names: Sequence[str], *, flush: bool = False) -> list[str]:
        digests: list[str] = []
        for batch in batches(names):
            query = {"root": root, "names": batch, "flush": flush}
            digests += (await run_check("digests", query, _Digests, self._ctx)).digests
        return digests

    async def read_back(self, staging: str, expected: Mapping[str, str]) -> tuple[Tree, list[str]]:
        return await self.scan(staging), await self.digests(staging, list(expected), flush=True)

    async def open_staging(self, path: str) -> Tree:
        """Create and list a hidden staging folder."""
        root, name = ntpath.split(path)
        await self._run(root, [("stage", name, "")])
        return await self.scan(path)

    async def discard(self, staging: str, names: Sequence[str]) -> None:
        await self._run(staging, [("remove", name, "") for name in sorted(names, reverse=True)])

    async def copy(self, staging: str, parts: Sequence[Part]) -> None:
        """Copy files on the target, or from a share."""
        await self._run(staging, [("copy", part.name, part.source) for part in parts])

    async def commit(self, dest: Tree, steps: Commit) -> None:
        """Run the steps in batches, unless a file that they replace or remove is locked."""
        await self._expect_replaceable(dest, steps)
        sources = {name: f"{STAGING_NAME}/{part}" for name, part in steps.moves.items()}
        renamed = set(steps.renames.values())
        removals = [name for name in steps.removals if name not in renamed]
        await self._run(
            dest.root,
            [
                *(("save-in", "", folder) for folder in sorted(set(steps.saves.values()))),
                *(("remove", name, "") for name in steps.obstacles),
                *(("mkdir", name, "") for name in steps.directories),
                *(("move", name, source) for name, source in (sources | steps.renames).items()),
                *(("remove-unless-filled", name, "") for name in removals),
                *([] if steps.keep_staging else [("remove", STAGING_NAME, "")]),
            ],
            steps.saves,
        )

    async def commit_file(self, path: str, staging: str, part: Part, mode: int | None) -> None:
        del mode  # Windows has none
        (root, name), folder = ntpath.split(path), ntpath.basename(staging)
        await self._run(root, [("move", name, f"{folder}/{part.name}"), ("remove", folder, "")])

    async def _expect_replaceable(self, dest: Tree, steps: Commit) -> None:
        files = [
            {"name": name}
            for name in (*steps.obstacles, *steps.moves, *steps.removals)
            if name in dest.entries and dest.entries[name].kind == "file"
        ]
        locked: list[str] = []
        problems: list[str] = []
        for batch in batches(files):
            patience = 0 if locked or problems else _LOCK_PATIENCE_S
            query = {"root": dest.root, "files": batch, "patience": patience}
            obstacles = await run_check("replaceable", query, _Obstacles, self._ctx)
            locked += obstacles.locked
            problems += obstacles.refused
        if locked:
            names = _first_of(locked, ", ")
            problems.insert(0, f"another program has {names} open: stop that program first")
        if problems:
            raise ModuleError(f"nothing was changed in {dest.root}: {_first_of(problems, '; ')}")

    async def _run(
        self, root: str, steps: Sequence[tuple[str, str, str]], saves: Mapping[str, str] = {}
    ) -> None:
        for batch in batches(steps):
            records = [
                {
                    "verb": verb,
                    "name": name,
                    "source": source,
                    "saved": f"{saves[name]}/{name}" if name in saves else "",
                }
                for verb, name, source in batch
            ]
            await self._ctx.call(script("folder-apply"), {"root": root, "steps": records})


def _first_of(texts: Sequence[str], separator: str) -> str:
    more = f" and {len(texts) - _MAX_NAMED} more" if len(texts) > _MAX_NAMED else ""
    return separator.join(texts[:_MAX_NAMED]) + more
