"""Find plugin executables by file name, without starting them.

:func:`search_path` lists the directories, and :func:`discover` searches them for files named
``preflight-plugin-NAME``. The search order is documented in docs/plugins/write-a-plugin.md.

- A *build* is a plugin's file in the folder of one platform, such as ``linux-arm64/``. A *general*
  file lies directly in the search directory. Each directory supplies one file for a plugin.
- If two directories supply the same name, neither file may be used. :class:`SearchDirectory` has
  the two exceptions.
- A *shipped* plugin is a package that is installed with preflight. It is used only if no file
  claims its name, and is listed only once something has asked for it by that name.
- A bad file never fails the search. It becomes a :class:`SkippedFile`, or a plugin with a
  ``problem``, which is reported if a task uses that name.
"""

from __future__ import annotations

import os
import platform
import stat
import sys
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cache
from importlib.util import find_spec
from pathlib import Path

import msgspec

from preflight.errors import ConfigError
from preflight.events import PluginFile, PluginPlace
from preflight.parsing.suggest import did_you_mean
from preflight.plugins.exec_errors import ON_WINDOWS, SUFFIXES, not_executable_reason
from preflight.project.actions.remote import NotFetchedError, locate
from preflight.project.inventory.hosts import PROCESSORS
from preflight.system.accounts import mode_allows
from preflight.system.executable import executable_location, is_link_to_file

PREFIX = "preflight-plugin-"
FILES_SUFFIX = ".files"
"""A folder with a plugin's name and this suffix holds its other files."""
LOCK_SUFFIX = ".lock"
"""``uv lock --script`` appends this to the name of a plugin's file."""
SHIPPED = "shipped with preflight"
"""The ``source`` of a shipped plugin."""
SHIPPED_MAIN = "__main__.py"
"""The file of a shipped plugin's package that is started."""
_SHIPPED_PACKAGES = {"ansible": "preflight_ansible"}
_REQUESTED = "--plugin-dir"

PLATFORM_FOLDERS = [
    f"{system}-{arch}" for system in ("linux", "darwin", "windows") for arch in ("amd64", "arm64")
]


class PluginSearch(msgspec.Struct, frozen=True, kw_only=True):
    """The plugin search path: ``extra`` directories, then the defaults.

    ``beside`` is the :func:`executable_location`, for an engine started by another process.
    """

    extra: Sequence[Path] = ()
    only_extra: bool = False
    beside: Path | None = None


class DiscoveredPlugin(msgspec.Struct, frozen=True, kw_only=True):
    """A plugin executable. ``problem`` explains why it is unusable and how to fix that.

    ``pin`` is the required SHA-256, or empty if unpinned, and ``pinned_files`` has the paths and
    digests of its own files. ``folder`` is the working directory of its process. ``start`` is set
    only in a bundle, and stands for the folder in which that was staged. ``ref`` is its Git
    reference, if it has one. ``builds`` are its files in the folders of single platforms.
    ``launcher`` is the command that runs the file, if that does not run by itself.
    """

    name: str
    path: Path
    source: str
    problem: str = ""
    world_writable: bool = False
    pin: str = ""
    pinned_files: tuple[tuple[str, str], ...] = ()
    folder: Path = Path()
    start: str | None = None
    ref: str = ""
    builds: tuple[DiscoveredPlugin, ...] = ()
    launcher: tuple[str, ...] = ()
    config_paths: tuple[str, ...] = ()
    """The keys of its config that are declared as paths. Set only for a run and for ``stage``."""
    reported_sources: tuple[tuple[str, str, tuple[str, ...]], ...] = ()
    """A task's key, a target, and the sources that its ``validate`` has named. Set for a run."""
    run_began_at: float = float("inf")  # in Unix time
    is_unfetched: bool = False
    """Whether it comes from Git, and only needs ``plugin fetch``."""
    expects_full_paths: bool = False
    """Whether undeclared params get full paths, as a bundle or review before 0.17.0 expects."""

    @property
    def last_source_folder(self) -> Path:
        """The folder that is searched for a source after the folders of the task."""
        return self.folder if self.start is None else Path(self.start)


class SkippedFile(msgspec.Struct, frozen=True, kw_only=True):
    """A file that has the plugin prefix but is not a plugin. It is never started."""

    path: Path
    reason: str


class SearchDirectory(msgspec.Struct, frozen=True, kw_only=True):
    """A directory on the search path. ``source`` describes it for users.

    A plugin in the project's directory is left out if ``--plugin-dir`` has a plugin of that name.
    A plugin in a last resort is left out if a built-in module or any earlier file has the name, so
    that the directory never changes which plugin a project gets.
    ``only`` is the name of the one plugin to take from a Git repository.
    """

    folder: Path
    source: str
    is_project: bool = False
    is_last_resort: bool = False
    only: str = ""


class Discovery(msgspec.Struct, frozen=True, kw_only=True):
    """The result of a plugin search, in search order.

    ``shipped`` has the shipped plugins that can be asked for, and are not among ``plugins`` yet.
    """

    directories: list[SearchDirectory]
    plugins: list[DiscoveredPlugin]
    skipped: list[SkippedFile]
    shipped: list[DiscoveredPlugin] = []

    @property
    def names(self) -> frozenset[str]:
        return frozenset(plugin.name for plugin in (*self.plugins, *self.shipped))

    def including(self, names: Collection[str]) -> Discovery:
        """Return the same search, with the shipped plugins of these names among ``plugins``."""
        return msgspec.structs.replace(
            self,
            plugins=[*self.plugins, *(plugin for plugin in self.shipped if plugin.name in names)],
            shipped=[plugin for plugin in self.shipped if plugin.name not in names],
        )

    def running_in(self, folder: Path) -> Discovery:
        """Return the same plugins, with ``folder`` as their working directory."""
        plugins = [msgspec.structs.replace(plugin, folder=folder) for plugin in self.plugins]
        shipped = [msgspec.structs.replace(plugin, folder=folder) for plugin in self.shipped]
        return msgspec.structs.replace(self, plugins=plugins, shipped=shipped)

    def get(self, name: str) -> DiscoveredPlugin | None:
        """Return the first plugin with this name, if any."""
        return next((it for it in (*self.plugins, *self.shipped) if it.name == name), None)

    def named(self, name: str) -> list[DiscoveredPlugin]:
        """Return every plugin with this name. Raises :class:`ConfigError` if there is none."""
        matches = [plugin for plugin in (*self.plugins, *self.shipped) if plugin.name == name]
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
        hint = hint or did_you_mean(name, [it.name for it in (*self.plugins, *self.shipped)])
        return hint or f"; looked for {PREFIX}{name} in {folders}"

    def listings(self, last_failure: Callable[[Path], str] = lambda path: "") -> list[PluginPlace]:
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
                    PluginFile(
                        name=name, path=str(path), problem=problem, last_failure=last_failure(path)
                    )
                    for name, path, problem in files
                    # The directory is a general file's parent, and a build's grandparent.
                    if directory.folder in path.parents[: 2 if platform_of(path) else 1]
                ],
            )
            for directory in dict.fromkeys(self.directories)
        ]


def search_path(
    extra: Sequence[Path] = (),
    *,
    only_extra: bool = False,
    beside: Path | None = None,
    project: Path | None = None,
) -> list[SearchDirectory]:
    """Return the search path: ``extra``, the three default directories, then the project's.

    If the program was started through a link, that link's directory comes last. ``beside``
    overrides the :func:`executable_location`.
    """
    # Use absolute paths, because a bare file name would be looked up in PATH.
    directories = [SearchDirectory(folder=folder.absolute(), source=_REQUESTED) for folder in extra]
    if not only_extra:
        # The location is the executable's folder, or else the link that started it. uv installs
        # the command as such a link.
        beside = beside or executable_location()
        link = None
        if is_link_to_file(beside):
            link, beside = beside, beside.resolve().parent
        directories += [
            SearchDirectory(folder=beside, source="beside the executable"),
            SearchDirectory(folder=Path.home() / ".preflight" / "plugins", source="user"),
            SearchDirectory(folder=Path.cwd() / "plugins", source="working directory"),
        ]
        if project is not None and project != Path.cwd():
            folder = project / "plugins"
            directories.append(SearchDirectory(folder=folder, source="project", is_project=True))
        if link and link.parent not in [directory.folder for directory in directories]:
            directories.append(
                SearchDirectory(folder=link.parent, source="beside the link", is_last_resort=True)
            )
    return directories


def locate_git_plugins(
    refs: Mapping[str, str], project: Path
) -> tuple[list[SearchDirectory], list[DiscoveredPlugin]]:
    """Return the folders of a project's Git plugins, and the plugins that have no usable folder."""
    folders: list[SearchDirectory] = []
    missing: list[DiscoveredPlugin] = []
    for name, ref in refs.items():
        try:
            folder = locate(ref, project, "plugin")
        except ConfigError as exc:
            missing.append(
                DiscoveredPlugin(
                    name=name,
                    path=Path(f"{PREFIX}{name}"),
                    source=ref,
                    ref=ref,
                    problem=f"plugin {name}: {exc}",
                    is_unfetched=isinstance(exc, NotFetchedError),
                )
            )
        else:
            folders.append(SearchDirectory(folder=folder, source=ref, only=name))
    return folders, missing


def discover(
    directories: Sequence[SearchDirectory],
    *,
    builtins: Iterable[str],
    replaceable: Iterable[str] = (),
    windows: bool = ON_WINDOWS,
    missing: Sequence[DiscoveredPlugin] = (),
) -> Discovery:
    """Search for plugins. A name conflict makes all files with that name unusable.

    A file reached twice, through a link or a repeated directory, counts once. No plugin may have
    a name in ``builtins``. ``replaceable`` are the names of the other built-in modules.
    ``missing`` are the Git plugins without a usable folder, from :func:`locate_git_plugins`.
    """
    plugins = list(missing)
    skipped: list[SkippedFile] = []
    unusable: dict[str, Path] = {}  # the project's own files, which no other plugin may replace
    seen: set[tuple[str, int, int]] = set()
    reserved = set(builtins)
    for index, directory in enumerate(directories):
        shadowed: set[str] = set()  # the names that this directory may not supply
        if directory.is_project:
            shadowed.update(plugin.name for plugin in plugins if plugin.source == _REQUESTED)
        if directory.is_last_resort:
            shadowed.update(reserved, replaceable, (plugin.name for plugin in plugins))
            for earlier in directories[:index]:
                shadowed.update(_claimed_names(earlier))
        builds = _builds(directory)
        for path in _preferred_files(directory.folder, builds, windows):
            for_windows = windows
            if path.parent != directory.folder:  # a build follows the rules of its own platform
                for_windows = path.parent.name.startswith("windows")
            name = _name(path, for_windows)
            if name in shadowed or (directory.only and name != directory.only):
                continue
            status = _status(path)
            reason = _skip_reason(path, status, for_windows)
            if status is None or reason:
                skipped.append(SkippedFile(path=path, reason=reason))
                if directory.is_project:
                    unusable[name] = path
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
                    ref=directory.source if directory.only else "",
                    builds=tuple(build for build in builds if build.name == name),
                )
            )
    # A file that is unusable keeps its name too, so that no other plugin runs in its place.
    claimed = {plugin.name for plugin in plugins} | {directory.only for directory in directories}
    claimed.update(file.path.name.removeprefix(PREFIX).partition(".")[0] for file in skipped)
    return Discovery(
        directories=list(directories),
        plugins=_mark_conflicts(plugins, reserved, unusable),
        skipped=skipped,
        shipped=[plugin for plugin in _shipped_plugins() if plugin.name not in claimed],
    )


@cache
def _shipped_plugins() -> list[DiscoveredPlugin]:
    """Return the shipped plugins without importing them. A bundle's engine has none."""
    plugins: list[DiscoveredPlugin] = []
    for name, package in _SHIPPED_PACKAGES.items():
        spec = find_spec(package)
        if spec and spec.origin and (path := Path(spec.origin).with_name(SHIPPED_MAIN)).is_file():
            # -P keeps the package's own files from hiding modules of the standard library.
            launcher = (sys.executable, "-P")
            plugins.append(
                DiscoveredPlugin(name=name, path=path, source=SHIPPED, launcher=launcher)
            )
    return plugins


def _claimed_names(directory: SearchDirectory) -> set[str]:
    """Return the names of the plugins that a directory is meant to supply, usable or not."""
    if directory.only:
        return {directory.only}
    folders = [directory.folder, *(directory.folder / name for name in PLATFORM_FOLDERS)]
    names = {path.name.removeprefix(PREFIX) for folder in folders for path in _candidates(folder)}
    return {name.partition(".")[0] for name in names}


def _builds(directory: SearchDirectory) -> list[DiscoveredPlugin]:
    """Return the files in platform folders, and the general files that one of them may hide."""
    paths = [path for name in PLATFORM_FOLDERS for path in _candidates(directory.folder / name)]
    general = {directory.folder / f"{PREFIX}{_name(path, windows=True)}" for path in paths}
    return [
        DiscoveredPlugin(name=_name(path, windows=True), path=path, source=directory.source)
        for path in [*paths, *sorted(general)]
        if os.path.isfile(path)
    ]


def _preferred_files(folder: Path, builds: list[DiscoveredPlugin], windows: bool) -> list[Path]:
    """Choose each plugin's build for this machine, else its general file, else any build.

    A build for another platform cannot start here, but it can be staged.
    """
    arch = platform.machine().lower()
    here = f"{platform.system().lower()}-{PROCESSORS.get(arch, arch)}"
    native = {build.name: build.path for build in builds if build.path.parent.name == here}
    general = [path for path in _candidates(folder) if _name(path, windows) not in native]
    taken = {*native, *(_name(path, windows) for path in general)}
    foreign = {build.name: build.path for build in builds if build.name not in taken}
    return [*general, *native.values(), *foreign.values()]


def platform_of(path: Path) -> str:
    """Return the platform folder that holds a build, or an empty string for a general file."""
    return path.parent.name if path.parent.name in PLATFORM_FOLDERS else ""


def _candidates(folder: Path) -> list[Path]:
    try:
        names = sorted(name for name in os.listdir(folder) if name.startswith(PREFIX))
    except OSError:
        return []
    return [folder / name for name in names if not name.endswith((FILES_SUFFIX, LOCK_SUFFIX))]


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


def _mark_conflicts(
    plugins: list[DiscoveredPlugin], builtins: set[str], unusable: Mapping[str, Path]
) -> list[DiscoveredPlugin]:
    """Set the ``problem`` of each plugin whose name a built-in module or another file has."""
    result: list[DiscoveredPlugin] = []
    for plugin in plugins:
        problem = ""
        others = [
            other.path for other in plugins if other.name == plugin.name and other is not plugin
        ]
        if not others and plugin.name in unusable:
            others.append(unusable[plugin.name])
        if plugin.name in builtins:
            problem = f"{plugin.path}: {plugin.name} is a built-in module; rename the plugin"
        elif others:
            both = " and ".join(str(path) for path in [plugin.path, *others])
            problem = f"name conflict: {plugin.name} is both {both}; rename or remove one"
        result.append(msgspec.structs.replace(plugin, problem=plugin.problem or problem))
    return result
