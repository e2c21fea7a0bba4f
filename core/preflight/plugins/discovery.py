"""Find plugin executables by file name, without starting them.

The search order is documented in docs/write-a-plugin.md.
"""

from __future__ import annotations

import os
import stat
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path

import msgspec

from preflight.errors import ConfigError
from preflight.events import PluginFile, PluginPlace
from preflight.plugins.exec_errors import ON_WINDOWS, SUFFIXES, not_executable_reason
from preflight.project.parsing.suggest import did_you_mean
from preflight.system.accounts import mode_allows

PREFIX = "preflight-plugin-"


class PluginSearch(msgspec.Struct, frozen=True, kw_only=True):
    """The plugin search path: ``extra`` directories, then the three defaults.

    ``beside`` is the executable's directory, for an engine started by another process.
    """

    extra: Sequence[Path] = ()
    only_extra: bool = False
    beside: Path | None = None


class DiscoveredPlugin(msgspec.Struct, frozen=True, kw_only=True):
    """A plugin executable. ``problem`` explains why it is unusable and how to fix that.

    ``pin`` is the required SHA-256, or empty if unpinned. ``start`` is its working directory, which
    defaults to the engine's.
    """

    name: str
    path: Path
    source: str
    problem: str = ""
    world_writable: bool = False
    pin: str = ""
    start: str | None = None


class SkippedFile(msgspec.Struct, frozen=True, kw_only=True):
    """A file that has the plugin prefix but is not a plugin. It is never started."""

    path: Path
    reason: str


class SearchDirectory(msgspec.Struct, frozen=True, kw_only=True):
    """A directory on the search path. ``source`` describes it for users."""

    folder: Path
    source: str


class Discovery(msgspec.Struct, frozen=True, kw_only=True):
    """The result of a plugin search, in search order."""

    directories: list[SearchDirectory]
    plugins: list[DiscoveredPlugin]
    skipped: list[SkippedFile]

    @property
    def names(self) -> frozenset[str]:
        return frozenset(plugin.name for plugin in self.plugins)

    def get(self, name: str) -> DiscoveredPlugin | None:
        """Return the first plugin with this name, if any."""
        return next((plugin for plugin in self.plugins if plugin.name == name), None)

    def named(self, name: str) -> list[DiscoveredPlugin]:
        """Return every plugin with this name. Raises :class:`ConfigError` if there is none."""
        matches = [plugin for plugin in self.plugins if plugin.name == name]
        if not matches:
            available = ", ".join(dict.fromkeys(plugin.name for plugin in self.plugins))
            hint = f"; available: {available}" if available else ""
            raise ConfigError(f"unknown plugin {name!r}{self.explain_missing(name, hint)}")
        return matches

    def explain_missing(self, name: str, hint: str = "") -> str:
        """Return the explanation to append to an error about a missing plugin.

        In order of preference: why its file was skipped, ``hint``, a similar name, or the
        directories that were searched.
        """
        for entry in self.skipped:
            if name in (stem := entry.path.name.removeprefix(PREFIX), stem.partition(".")[0]):
                return f": {entry.path}: {entry.reason}"
        folders = ", ".join(dict.fromkeys(str(directory.folder) for directory in self.directories))
        hint = hint or did_you_mean(name, [entry.name for entry in self.plugins])
        return hint or f"; looked for {PREFIX}{name} in {folders}"

    def listings(self) -> list[PluginPlace]:
        """Return each searched directory with its plugin files, including unusable ones."""
        files = [(plugin.name, plugin.path, plugin.problem) for plugin in self.plugins]
        files += [
            (file.path.name.removeprefix(PREFIX), file.path, f"{file.path}: {file.reason}")
            for file in self.skipped
        ]
        return [
            PluginPlace(
                folder=str(directory.folder),
                source=directory.source,
                files=[
                    PluginFile(name=name, path=str(path), problem=problem)
                    for name, path, problem in files
                    if path.parent == directory.folder
                ],
            )
            for directory in dict.fromkeys(self.directories)
        ]


def search_path(
    extra: Sequence[Path] = (), *, only_extra: bool = False, beside: Path | None = None
) -> list[SearchDirectory]:
    """Return the search path: ``extra``, then the three default directories.

    ``beside`` overrides the executable's directory.
    """
    # Use absolute paths, because a bare file name would be looked up in PATH.
    directories = [
        SearchDirectory(folder=folder.absolute(), source="--plugin-dir") for folder in extra
    ]
    if not only_extra:
        beside = beside or Path(sys.argv[0]).resolve().parent
        directories += [
            SearchDirectory(folder=beside, source="beside the executable"),
            SearchDirectory(folder=Path.home() / ".preflight" / "plugins", source="user"),
            SearchDirectory(folder=Path.cwd() / "plugins", source="working directory"),
        ]
    return directories


def discover(
    directories: Sequence[SearchDirectory], *, builtins: Iterable[str], windows: bool = ON_WINDOWS
) -> Discovery:
    """Search for plugins. A name conflict makes all files with that name unusable.

    A file reached twice, through a link or a repeated directory, counts once.
    """
    plugins: list[DiscoveredPlugin] = []
    skipped: list[SkippedFile] = []
    seen: set[tuple[str, int, int]] = set()
    for directory in directories:
        for path in _candidates(directory.folder):
            name = _name(path, windows)
            status = _status(path)
            reason = _skip_reason(path, status, windows)
            if status is None or reason:
                skipped.append(SkippedFile(path=path, reason=reason))
                continue
            identity = (name, status.st_dev, status.st_ino)
            if identity in seen:
                continue
            seen.add(identity)
            plugins.append(
                DiscoveredPlugin(
                    name=name,
                    path=path,
                    source=directory.source,
                    world_writable=_is_world_writable(path, status),
                )
            )
    return Discovery(
        directories=list(directories),
        plugins=_mark_conflicts(plugins, set(builtins)),
        skipped=skipped,
    )


def _candidates(folder: Path) -> list[Path]:
    try:
        return sorted(path for path in folder.iterdir() if path.name.startswith(PREFIX))
    except OSError:
        return []


def _status(path: Path) -> os.stat_result | None:
    try:
        return path.stat()
    except OSError:
        return None


def _skip_reason(path: Path, status: os.stat_result | None, windows: bool) -> str:
    if status is None:
        return "broken symbolic link" if path.is_symlink() else "can't be read"
    if not stat.S_ISREG(status.st_mode):
        return "not a regular file"
    name = _name(path, windows)
    if not name:
        return "no name after the prefix"
    if not windows and "." in name:
        return "the name contains a dot: rename it to preflight-plugin-<name>"
    return not_executable_reason(path, windows=windows)


def _name(path: Path, windows: bool) -> str:
    keep_suffix = not windows or path.suffix.lower() not in SUFFIXES
    return (path.name if keep_suffix else path.stem).removeprefix(PREFIX)


def _is_world_writable(path: Path, status: os.stat_result) -> bool:
    """Return whether any user can modify or replace the file or its link target."""
    if mode_allows(status, stat.S_IWOTH):
        return True
    folders = [_status(folder) for folder in {path.parent, path.resolve().parent}]
    return any(
        mode_allows(folder, stat.S_IWOTH) and not folder.st_mode & stat.S_ISVTX
        for folder in folders
        if folder is not None
    )


def _mark_conflicts(plugins: list[DiscoveredPlugin], builtins: set[str]) -> list[DiscoveredPlugin]:
    result: list[DiscoveredPlugin] = []
    for plugin in plugins:
        problem = ""
        others = [
            other.path for other in plugins if other.name == plugin.name and other is not plugin
        ]
        if plugin.name in builtins:
            problem = f"{plugin.path}: {plugin.name} is a built-in module; rename the plugin"
        elif others:
            both = " and ".join(str(path) for path in [plugin.path, *others])
            problem = f"name conflict: {plugin.name} is both {both}; rename or remove one"
        result.append(msgspec.structs.replace(plugin, problem=problem) if problem else plugin)
    return result
