"""A task, resolved once for one target: its rendered items, and the controller's files they read.

The basis, the state's digests, the review's fingerprint and the module itself all take their values
from one :class:`TaskInputs`, so they describe the same thing. Each value is computed when it is
first needed and then kept, up to the limit in ``task_items.py``. Only the review reads a source
again, to notice a late edit.
"""

from __future__ import annotations

import os
import time
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.interfaces.declarations import Command, SourceParams
from preflight.interfaces.effects import READS_EVERYTHING, Effects, Touch, undeclared
from preflight.interfaces.module import Args, TaskContext
from preflight.parsing.nested import texts_in
from preflight.plan.inventory_reads import InventoryReads
from preflight.project.playbook.model import TaskSpec, playbook_folders, resolve_source
from preflight.project.playbook.plugin_sources import (
    DESTINATION_PARAM,
    PATH_PARAM,
    SOURCE_PARAM,
    SourceLookup,
    may_be_path,
)
from preflight.project.playbook.task_texts import read_template_file
from preflight.run.inputs.plugin_logins import logins_of_run
from preflight.run.inputs.source_watch import SourceWatch
from preflight.run.inputs.task_items import TaskItems
from preflight.sources.digests import (
    NAMES_AND_CONTENT,
    UNREADABLE,
    Coverage,
    FolderSnapshot,
    folder_snapshot,
    hash_source,
    last_saved,
)
from preflight.sources.finder import is_finder_file
from preflight.system import packed
from preflight.templating.results import Result
from preflight.templating.scope import Scope, has_template
from preflight.templating.template import render
from preflight.warnings import Warn

_IN_CONFIG = "config:"  # before a key of a plugin's config, where it is listed among params
REPORTED = "validate:sources"
"""Stands for a param where the sources that a plugin's ``validate`` has named are listed."""
_MAX_NAMED_FILES = 1000  # beyond it, a refusal names only the source folder


ListPaths = Callable[[Sequence[Touch], TaskContext], Awaitable[dict[str, str]]]
"""Maps what is at some paths of the target to stamps that change with it."""


class ModuleInputs(NamedTuple):
    """A module's inputs besides its params.

    The first two fields are parts of the declaration of a built-in. The next describe a
    plugin: its executable, its working directory, the last folder to search for a source, its
    unrendered configuration, the keys in it that are paths, the sources that it has reported by
    task and target, and a function that hashes its other files. The rest is as a built-in declares
    it.
    """

    sources: SourceParams = SourceParams()
    command: Command | None = None
    executable: Path | None = None
    working_dir: Path = Path()
    start: Path = Path()
    config: Mapping[str, object] = {}
    config_paths: tuple[str, ...] = ()
    reported_sources: Mapping[tuple[str, str], Sequence[str]] = {}
    run_began_at: float = float("inf")  # in Unix time
    own_digests: Callable[[], Mapping[str, str]] = dict
    builds_digest: Callable[[], str] = str  # of the builds for all platforms, if it has several
    only_waits: bool = False
    effects: Callable[[Args], Effects] = undeclared
    intent: Callable[[Args], str] | None = None
    public_content: Callable[[Args], Args] | None = None
    commands: tuple[str, ...] = ()
    list_paths: ListPaths | None = None
    stages: bool = False

    @property
    def is_command(self) -> bool:
        return self.command is not None


class TaskInputs:
    """The inputs of one task on one target. A *source* is a file or folder on the controller."""

    def __init__(self, spec: TaskSpec, scope: Scope, module: ModuleInputs, playbook: Path) -> None:
        self.spec = spec
        self.module = module
        self.is_plugin = module.executable is not None
        self.secrets: dict[str, None] = {}
        """The names of the secrets that the task has used so far, in any of its fields."""
        self.scope = self._tracking_results(scope).tracking_secrets(self.secrets)
        self.items = TaskItems(spec, self.scope, command=module.command)
        self.source_watch = SourceWatch()
        self.source_files: dict[str, str] = {}
        """The digests of the files in source folders, by which a refusal names them."""
        self._playbook = playbook
        self._digests: dict[tuple[str, Coverage], str] = {}
        self._snapshots: dict[str, str] = {}
        self._template_texts: dict[str, str | None] = {}

    def _tracking_results(self, scope: Scope) -> Scope:
        """Return a scope in which a secret in a result counts as one that reaches the module."""

        def add(names: Collection[str]) -> None:
            self.items.secrets.update(dict.fromkeys(names))

        if not self.spec.reads:
            return scope
        results = {
            name: result.tracking_secrets(add) if isinstance(result, Result) else result
            for name, result in scope.results.items()
        }
        outer = scope.outer and self._tracking_results(scope.outer)
        return replace(scope, results=results, outer=outer)

    @property
    def check_runs_code(self) -> bool:
        """Whether the check runs a program that is stored on the controller or in the task."""
        scripts = self.module.command.check_sources if self.module.command else ()
        has_script = any(param in self.spec.params for param in scripts)
        return self.is_plugin or self.spec.read_only or has_script

    def effects(self, args: Args) -> Effects:
        """Return what an item with these params reads, writes and deletes."""
        effects = self.module.effects(args)
        if self.spec.read_only and self.module.is_command:
            return effects._replace(touches=(READS_EVERYTHING,), reach="declared")
        return effects

    async def list_paths(self, touches: Sequence[Touch], ctx: TaskContext) -> dict[str, str]:
        if not touches or self.module.list_paths is None:
            return {}
        return await self.module.list_paths(touches, ctx)

    def is_source(self, param: str) -> bool:
        """Return whether a param is meant to name files on the controller."""
        if self.is_plugin:
            return param == REPORTED or SOURCE_PARAM.search(param) is not None
        return param in self.module.sources.names

    def resolve(self, name: str) -> Path:
        """Return the path at which the module would look for a source now."""
        folders = self.spec.folders(self._playbook)
        if self.is_plugin:
            return SourceLookup(folders, self.module.start).find(name)
        return resolve_source(name, folders)

    def portable_name(self, path: Path) -> str:
        """Return a name by which :meth:`resolve` finds a plugin's file in any checkout."""
        lookup = SourceLookup(self.spec.folders(self._playbook), self.module.start)
        return lookup.portable_name(path, self.module.working_dir)

    def resolve_in_config(self, name: str) -> Path:
        """Return the path of a source that a plugin's config names."""
        return SourceLookup(playbook_folders(self._playbook), self.module.start).find(name)

    def sources(self, args: Args) -> Iterator[tuple[str, str]]:
        """Yield the param and the name of each file or folder that the module may read."""
        for param, value in args.items():
            is_source = self.is_source(param)
            if not is_source and not self._may_be_source(param):
                continue
            for name in filter(None, texts_in(value)):
                if param in self.module.sources.required or self._exists(name, is_source=is_source):
                    yield param, name
                    if self.is_plugin and self._may_open_as_written(param):
                        yield from ((param, other) for other in self._namesakes(name))

    def _may_open_as_written(self, param: str) -> bool:
        is_allowed = Warn.PLUGIN_PATH_UNDECLARED in self.spec.ignored_warnings
        return is_allowed or not PATH_PARAM.match(param)

    def _namesakes(self, name: str) -> list[str]:
        """Return the other file that a plugin gets if it opens ``name`` itself, if there is one."""
        path = os.path.abspath(self.module.working_dir / name)
        return [path] if packed.exists(path) and Path(path) != self.resolve(name) else []

    def source_names(self) -> dict[str, list[str]]:
        """Return the names of the sources in the params, and those that a plugin adds."""
        return self.param_sources() | self.config_sources() | self.reported_sources()

    def reported_sources(self) -> dict[str, list[str]]:
        """Return the names that a plugin's ``validate`` has given, whether they exist or not."""
        if not self.module.reported_sources:
            return {}
        key = self.spec.key, str(self.scope.root.target.get("name"))
        names = self.module.reported_sources.get(key)
        return {REPORTED: list(names)} if names else {}

    def config_sources(self, *, with_logins: bool = False) -> dict[str, list[str]]:
        """Return the names of what exists at the declared paths of a plugin's config, by key."""
        names: dict[str, list[str]] = {}
        for key in self.module.config_paths:
            with suppress(PreflightError):  # reported when the task runs
                for name in texts_in(render(self.module.config.get(key), self.scope.root)):
                    if not _may_name_source(name, is_source=self.is_source(key)):
                        continue
                    path = self.resolve_in_config(name)
                    if packed.exists(path) and (with_logins or not self._is_login(path)):
                        names.setdefault(_IN_CONFIG + key, []).append(self._name_for_task(name))
        return names

    def _is_login(self, path: Path) -> bool:
        return logins_of_run(self._playbook, self.module.run_began_at).include(path)

    def logins(self) -> set[str]:
        """Return the names that :meth:`config_sources` leaves out: see ``plugin_logins.py``."""
        names = texts_in(self.config_sources(with_logins=True))
        return set(names).difference(texts_in(self.config_sources()))

    async def written_config(self) -> set[str]:
        """Return the names in :meth:`config_sources` at which something was saved during the run.

        A declared path may be the plugin's own cache or log, and nothing tells its writes from a
        person's. So the run warns about such a path, and does not count it. Ask after hashing,
        since the plugin may be at work for another target.
        """
        return {
            name
            for names in self.config_sources().values()
            for name in names
            if self.module.run_began_at <= await last_saved(self.resolve(name)) <= time.time()
        }

    def _name_for_task(self, name: str) -> str:
        """Return a name by which :meth:`resolve` finds a config's file, in any checkout.

        A task from another folder may have a file of the same name beside it.
        """
        path = self.resolve_in_config(name)
        if self.resolve(name) == path:
            return name
        for folder in self.spec.folders(self._playbook):
            with suppress(ValueError):  # on another drive
                if self.resolve(relative := Path(os.path.relpath(path, folder)).as_posix()) == path:
                    return relative
        return str(path)

    def param_sources(self) -> dict[str, list[str]]:
        """Return the names of the sources of all items by param, as far as they are known."""
        params = [
            name for name in self.spec.params if self.is_source(name) or self._may_be_source(name)
        ]
        if not params:
            return {}
        names: dict[str, dict[str, None]] = {}
        with suppress(PreflightError):  # reported when the task runs
            for _, args in self.items.runnable(params):
                for param, name in self.sources(args):
                    names.setdefault(param, {})[name] = None
        return {param: list(found) for param, found in names.items()}

    def names_read(self, folder: Path) -> list[str] | None:
        """Return a source folder's names without the excluded ones, or ``None`` for all. Blocks.

        A pattern with a template does not count: it may differ by item, or depend on a result.
        """
        source = self.module.sources.folder
        written = texts_in(self.spec.params.get(source.exclude_param)) if source else []
        patterns = [text for text in written if not has_template(text)]
        return self.names_without(patterns, folder) if patterns else None

    def names_without(self, patterns: Sequence[str], folder: Path) -> list[str] | None:
        """Return the names that the module reads in a folder, or ``None`` for all. Blocks."""
        if source := self.module.sources.folder:
            with suppress(PreflightError, OSError, ValueError):  # reported when the task runs
                return list(source.list_names(folder, patterns, self.spec.params))
        return None

    def reads(self, path: Path, source: Path) -> bool:
        """Return whether the real path of a source makes the task read at ``path``. Blocks."""
        if source not in path.parents:
            return source.is_relative_to(path)
        if not path.is_file():
            return True
        if is_finder_file(str(path)):
            return False
        names = self.names_read(source)
        return names is None or path.relative_to(source).as_posix() in names

    async def digest(self, name: str, coverage: Coverage = NAMES_AND_CONTENT) -> str:
        """Return the digest of a source, or ``UNREADABLE``."""
        if (name, coverage) not in self._digests:
            path = self.resolve(name)
            files = dict[str, str]() if coverage.modes else None  # only a review covers modes
            self._digests[name, coverage] = await hash_source(path, coverage, files)
            if files and len(self.source_files) + len(files) <= _MAX_NAMED_FILES:
                for file, digest in files.items():
                    inside = file.removeprefix(str(path)).replace(os.sep, "/")
                    self.source_files[name.rstrip("/") + inside] = digest
        return self._digests[name, coverage]

    async def snapshot(self, name: str, folders: dict[Path, FolderSnapshot]) -> str:
        """Watch a source and return its :meth:`digest`. ``folders`` is shared by the run."""
        if name not in self._snapshots:
            path = self.resolve(name)
            self.source_watch.record(name, path)
            if packed.isdir(path):
                folder = await folder_snapshot(path, folders)
                self.source_watch.record_folder(name, folder)
                self._snapshots[name] = folder.digest
            else:
                self._snapshots[name] = await self.digest(name)
        return self._snapshots[name]

    def share_sources(self, other: TaskInputs) -> None:
        """Use what the same task reads for another target. Not for a run, which must see edits."""
        self._snapshots, self._template_texts = other._snapshots, other._template_texts

    def template_text(self, name: str) -> str | None:
        """Return :meth:`read_template` as of the first call."""
        if name not in self._template_texts:
            self._template_texts[name] = self.read_template(name)
        return self._template_texts[name]

    def template_texts(self, files: Mapping[str, Sequence[str]]) -> dict[str, str]:
        """Return the texts of the readable templates among ``files``, which are listed by param."""
        names = (name for param in self.module.sources.templates for name in files.get(param, ()))
        return {name: text for name in names if (text := self.template_text(name)) is not None}

    def inventory_values(self, templates: Mapping[str, str]) -> list[list[object]]:
        """Return what the task reads through ``groups`` and ``hostvars``, for a digest."""
        reads = InventoryReads(self.scope.root.vars, self.scope.root.target)
        reads.add_task(self.spec, templates, self.module.config)
        return reads.values()

    def read_template(self, name: str) -> str | None:
        """Return the text that a template file has now, or ``None`` if it cannot be read."""
        with suppress(OSError, ValueError):  # the name is no valid path
            return read_template_file(self.resolve(name))
        return None

    def rendered_template(self, index: int, name: str) -> str:
        """Return a template file as rendered for an item, or ``UNREADABLE``.

        Raises :class:`PreflightError` if it needs an unavailable secret or result.
        """
        if (text := self.template_text(name)) is None:
            return UNREADABLE
        try:
            return self.items.render_template(index, text)
        except PreflightError as exc:
            if exc.reason in (Reason.SECRET_ERROR, Reason.UNKNOWN_VALUE):
                raise
            return UNREADABLE

    def _may_be_source(self, param: str) -> bool:
        # On a local target a destination is a controller path too, and earlier tasks may change it.
        is_local = self.scope.target.get("transport") == "local"
        return self.is_plugin and not (is_local and DESTINATION_PARAM.search(param))

    def _exists(self, name: str, *, is_source: bool) -> bool:
        """Return whether a string that need not be a path names something on the controller."""
        if not _may_name_source(name, is_source=is_source):
            return False
        may_be_folder = self.is_plugin and (is_source or "/" in name)
        return (packed.exists if may_be_folder else packed.isfile)(self.resolve(name))


def _may_name_source(text: str, *, is_source: bool) -> bool:
    if not is_source and (os.path.isabs(text) or text.startswith("~")):
        return False
    return bool(text.strip("./\\~")) and may_be_path(text)
