"""Find the files and secrets that a plan needs, by rendering its tasks without the target.

``staging.py`` creates one :class:`Dependencies` for each bundle, and reads its attributes.

Only the variables and the platform are known while staging. A condition that depends on anything
else, such as a fact, may turn out to be true. A file name that depends on anything else is
rendered again with the defaults in its template, and cannot be bundled if it has none.

Each loop item of each task is searched for three things:

- *required* files, such as ``src``. One that is missing is an error;
- *optional* files, in params that may hold something else. They are bundled if they exist. A plugin
  declares no sources, so all its params are of this kind;
- the secrets that its templates read.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple, cast

from msgspec.structs import replace

from preflight.advice import for_inputs
from preflight.bundles.manifest import Machine
from preflight.errors import ConfigError, PreflightError
from preflight.interfaces.declarations import FolderSource, SourceParams
from preflight.parsing.nested import texts_in, texts_with_paths
from preflight.parsing.text_file import decode, read_limited
from preflight.plan.inventory_reads import InventoryReads
from preflight.plan.offline import UNKNOWN, OfflineRenderer, Rendered
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import (
    TaskSpec,
    bundled_name,
    playbook_folders,
    resolve_source,
)
from preflight.project.playbook.plugin_sources import (
    DESTINATION_PARAM,
    PATH_PARAM,
    SOURCE_PARAM,
    SourceLookup,
    may_be_path,
)
from preflight.project.playbook.source_hints import missing_source_hint
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import referenced_strings
from preflight.run.inputs.plugin_logins import PluginLogins
from preflight.sources.finder import is_finder_file
from preflight.system import packed
from preflight.templating.scope import Scope, has_template
from preflight.templating.secret_names import secret_names
from preflight.warnings import NamedWarning, Warn

Selection = tuple[Path, frozenset[str]]
"""A source, and the exclude patterns that it is bundled with."""


class PluginText(NamedTuple):
    """A text in a plugin's params or config, with the keys that lead to it."""

    keys: Sequence[str]
    name: str
    lookup: SourceLookup

    @property
    def is_source(self) -> bool:
        return len(self.keys) == 1 and PATH_PARAM.match(self.keys[0]) is not None


class PluginCall(NamedTuple):
    """The texts that a plugin gets for one task or loop item, and the folders of that task."""

    params: Sequence[PluginText]
    config: Sequence[PluginText]
    folders: Sequence[Path]

    @property
    def texts(self) -> list[PluginText]:
        return [*self.params, *self.config]


class Dependencies:
    """The files and secrets of one target's plan.

    ``files`` are named by a relative path and keep their position in the bundle. ``external`` maps
    bundled names to the files that are named by an absolute path. ``templates`` holds the text of
    the files that are rendered. ``selections`` pairs each source with the patterns that it is
    bundled without. Plugins run in ``plugin_folder``, with ``configs``, and their sources are
    looked up in ``start`` last. Raises :class:`ConfigError` if a needed file cannot be bundled.
    """

    def __init__(
        self,
        plan: TargetPlan,
        machine: Machine,
        playbook: Path,
        sources: Mapping[str, SourceParams],
        secret_names: Collection[str],
        start: Path,
        plugin_folder: Path,
        configs: Mapping[str, Mapping[str, object]] | None = None,
        config_paths: Mapping[str, Collection[str]] | None = None,
    ) -> None:
        self._sources = sources
        self._configs = configs or {}
        self._config_paths = config_paths or {}  # the declared keys, by plugin
        self.files: set[Path] = set()
        self.external: dict[str, Path] = {}
        self.folders: dict[Path, set[str]] = {}  # the names to bundle, if not the whole folder
        self.links: dict[Path, dict[str, str]] = {}  # of those folders; see ListFolder
        self.synced: set[Path] = set()  # by a task that can warn of deleting a colleague's files
        self.whole: set[Path] = set()  # needed by a plugin, whatever ``folders`` selects
        self.selections: set[Selection] = set()
        self.plugin_calls: dict[str, list[PluginCall]] = {}  # by plugin
        self.templates: dict[Path, str] = {}
        self.templates_by_task: dict[str, dict[str, str]] = {}  # their texts, by written name
        self.secrets: set[str] = set()
        self.warnings: list[NamedWarning] = []
        self._playbook = playbook
        self._logins = PluginLogins(playbook)
        self._named_logins: set[Path] = set()
        self._start = start
        self._plugin_folder = plugin_folder
        self._secret_names = secret_names
        target = replace(plan, host=replace(plan.host, transport="local")).names()
        platform = {"family": machine.os}
        if machine.arch:
            platform["arch"] = machine.arch
        self.inventory_reads = InventoryReads(plan.vars, target, platform)
        self._renderer = OfflineRenderer(plan.vars, target, os=platform)
        self._defaults = OfflineRenderer(plan.vars, target, use_defaults=True)
        for task in plan.tasks_of_run:
            self._scan_task(task, sources.get(task.module))

    def _noting_secrets(self, rendered: Rendered) -> Rendered:
        """Add the secrets that were read for ``rendered``, and return it."""
        self.secrets.update(name for name in rendered.secrets if name in self._secret_names)
        return rendered

    def _render(self, value: object, scope: Scope) -> Rendered:
        return self._noting_secrets(self._renderer.value(value, scope))

    def _render_with_defaults(self, task: TaskSpec, value: object, scope: Scope) -> Rendered:
        """Render a value for the loop item of ``scope``, as if the target had no facts."""
        without_facts = replace(self._defaults.scopes.of(task), item=scope.item)
        return self._renderer.value(value, without_facts)

    def _scan_task(self, task: TaskSpec, sources: SourceParams | None) -> None:
        """Scan every loop item of a task. ``sources`` is ``None`` for a plugin."""
        required: list[str] = []
        if sources is not None:
            required = [name for name in task.params if name in sources.required]
            has_optional = any(name in task.params for name in sources.optional)
            if not (required or has_optional or self._secret_names):
                return
        for scope in self._item_scopes(task, required):
            if sources is None:
                self._add_plugin_files(task, scope)
            else:
                self._add_module_files(task, sources, scope)
            for text in texts_in([task.params, task.become]):
                self._add_secrets(Text(text, task.item_names), scope)
        for text in task.result_conditions:
            names = (*task.item_names, task.result_name)
            self._add_possible_secrets(
                Text(text, names, condition=True), self._renderer.scopes.of(task)
            )

    def _add_module_files(self, task: TaskSpec, sources: SourceParams, scope: Scope) -> None:
        """Add the files that the params of a built-in module name."""
        for param in task.params:
            if param in sources.required:
                for name in self._required_names(task, param, scope):
                    path = self._add_required(task, param, name, scope)
                    if path and sources.folder:
                        self._select(task, path, sources.folder, scope)
            if param in sources.optional:
                self._add_optional(task, param, sources, scope)

    def _add_optional(
        self, task: TaskSpec, param: str, sources: SourceParams, scope: Scope
    ) -> None:
        """Add the installers in a param, which must exist, and any other file that it names."""
        value = task.params[param]
        rendered = self._render(value, scope)
        known = rendered.value
        if rendered.error or rendered.depends_on_target:
            known = value  # its names without a template are still usable
        for name in sources.installers({param: known}):
            if not has_template(name):
                self._add_required(task, param, name, scope)

        for name in self._optional_names(task, value, scope):
            path = _absolute(name, task.folders(self._playbook))
            if packed.isfile(path):
                self._add_whole(path)

    def _add_plugin_files(self, task: TaskSpec, scope: Scope) -> None:
        """Add what the task's params name, and the sources in the plugin's config."""
        folders, config_folders = task.folders(self._playbook), playbook_folders(self._playbook)
        written = self._configs.get(task.module, {})
        config = self._named_texts(task, written, scope, config_folders)
        call = PluginCall(
            params=list(self._named_texts(task, task.params, scope, folders)),
            config=[text for text in config if any(map(SOURCE_PARAM.search, text.keys))],
            folders=[*folders, *config_folders],
        )
        self.plugin_calls.setdefault(task.module, []).append(call)
        for text in call.texts:
            self._add_plugin_file(task, text)
        declared = {key: written.get(key) for key in self._config_paths.get(task.module, ())}
        for text in self._named_texts(task, declared, scope.root, config_folders):
            self._add_plugin_file(task, text, is_declared=True)

    def _named_texts(
        self, task: TaskSpec, params: Mapping[str, object], scope: Scope, folders: Sequence[Path]
    ) -> Iterator[PluginText]:
        """Yield each rendered text that could be a path."""
        lookup = SourceLookup(folders, self._start)
        for outer, text in texts_with_paths((), dict(params)):
            as_known = self._render(text, scope).value
            with_defaults = self._render_with_defaults(task, text, scope).value
            for keys, name in texts_with_paths(outer, [as_known, with_defaults]):
                if name.strip(".") and may_be_path(name) and UNKNOWN not in name:
                    yield PluginText([key for key in keys if isinstance(key, str)], name, lookup)

    def _add_plugin_file(
        self, task: TaskSpec, text: PluginText, *, is_declared: bool = False
    ) -> None:
        """Add the file or folder that a string in a plugin's params or config names, if it exists.

        Any string might be a path, so a missing file gets a warning only if the string is known to
        be a source. ``is_declared`` means that the plugin declares this key of its config to be a
        path.
        """
        keys, name, lookup = text
        is_source = is_declared or text.is_source

        def warn(message: str) -> None:
            if is_source:
                self._warn(task, message)

        paths = {lookup.find(name)}
        exists = any(map(packed.exists, paths))
        if bundled_name(name):  # an absolute path, which may mean a file on the target
            if exists:
                warn(f"{name} is not bundled: if the plugin reads it, write a relative path")
            return
        if not exists and ":" not in name:  # a name with a colon may be a URL
            warn(f"{keys[0]} {name} was not found: if the plugin reads it, the bundle will fail")
        opens_as_written = not is_source or Warn.PLUGIN_PATH_UNDECLARED in task.ignored_warnings
        if opens_as_written and not lookup.is_diverted(name):
            paths.add(_absolute(name, [self._plugin_folder]))
        is_path = is_declared or "/" in name or any(map(SOURCE_PARAM.search, keys))
        if not is_path and DESTINATION_PARAM.search(keys[-1]):
            return
        # A bare word that does not look like a path may name a file, but never a whole folder.
        is_wanted = packed.exists if is_path else packed.isfile
        for path in filter(is_wanted, paths):
            self._add_whole(path)
            if is_declared:
                self._warn_of_login(task, name, path)

    def _warn_of_login(self, task: TaskSpec, name: str, path: Path) -> None:
        """Warn once about a file that may hold credentials, however many tasks use its plugin."""
        is_ignored = self._logins.include(path)
        if path in self._named_logins or not (is_ignored or self._logins.is_outside(path)):
            return
        finding = f"Git ignores {name}" if is_ignored else f"your repository does not have {name}"
        text = (
            f"{finding}, in the config of plugin {task.module}, but the bundle would hold it "
            "unencrypted: if it is a login, install it on the target, and give its full path there"
        )
        is_guess = not self._logins.looks_confidential(path)
        warning = task.warning(Warn.PLUGIN_LOGIN_BUNDLED.saying(text, is_advisory=is_guess))
        self.warnings.append(warning)
        if not warning.is_waived:
            self._named_logins.add(path)

    def _item_scopes(self, task: TaskSpec, required: list[str]) -> Iterator[Scope]:
        """Return the scopes of the loop items that are known without the target."""
        rendered = self._noting_secrets(self._renderer.for_each(task))
        items = rendered.value
        if not isinstance(items, list):
            items = self._defaults.for_each(task).value
        names_files = any(has_template(task.params[name]) for name in required)
        if isinstance(items, list) and rendered.depends_on_target and names_files:
            message = "for_each depends on the target: the bundle has only the files known now"
            self._warn(task, message)
        return self._renderer.item_scopes(task, cast("object", items))

    def _required_names(self, task: TaskSpec, param: str, scope: Scope) -> list[str]:
        """Return the file names in a param, which holds one or a list."""
        rendered = self._render(task.params[param], scope)
        if _is_unknown(rendered):
            rendered = self._render_with_defaults(task, task.params[param], scope)
            message = f"{param} depends on the target"
            if rendered.error or _is_unknown(rendered):
                hint = "use only variables, facts.os.family and facts.os.arch in the file name"
                self._reject(task, scope, f"{message}: {hint}", strict=True)
                return []
            self._warn(task, f"{message}: the bundle has only {rendered.value}")
        if rendered.error:
            self._reject(task, scope, f"cannot render {param}: {rendered.error.message}")
            return []
        return [name for name in texts_in(rendered.value) if name]

    def _add_required(self, task: TaskSpec, param: str, name: str, scope: Scope) -> Path | None:
        """Add a file that must exist, and return its path, or ``None`` if it is missing."""
        folders = task.folders(self._playbook)
        path = _absolute(name, folders)
        if not packed.exists(path):
            hint = missing_source_hint(param, name, folders, self._sources[task.module].templates)
            return self._reject(task, scope, f"cannot add {path} to the bundle: no such file{hint}")
        if external := bundled_name(name):
            self.external[external] = path
        else:
            self.files.add(path)
        if param == "content_template":
            with suppress(OSError, UnicodeDecodeError):  # reported when the task runs
                self.templates[path] = decode(read_limited(path))
                self.templates_by_task.setdefault(task.key, {})[name] = self.templates[path]
                self._add_secrets(Text(self.templates[path], task.item_names, file=True), scope)
        return path

    def _select(self, task: TaskSpec, folder: Path, source: FolderSource, scope: Scope) -> None:
        """Keep a folder's excluded files out of the bundle, unless they depend on the target."""
        exclude = self._render(task.params.get("exclude"), scope)
        patterns = [] if exclude.depends_on_target else texts_in(exclude.value)
        self.selections.add((folder, frozenset(patterns)))
        try:
            names = {
                name: link
                for name, link in source.list_names(folder, patterns, task.params).items()
                if not is_finder_file(f"{folder}/{name}")
            }
        except (OSError, PreflightError) as exc:
            # With part of a folder missing, the task could delete those files on the target.
            message = for_inputs(f"cannot add {folder} to the bundle: {exc}", task.builtin_inputs)
            raise ConfigError([task.problem(message)]) from exc
        guards_files = source.guards_others_files(task.params)
        if guards_files and Warn.OTHERS_FILES_DELETED not in task.ignored_warnings:
            self.synced.add(folder)
        # Except in a build, the task may find that it needs the copy of a link to a file.
        self.folders.setdefault(folder, {""}).update(
            name
            for name, link in names.items()
            if not link or (task.params.get("build") is not True and (folder / name).is_file())
        )
        if links := {name: link for name, link in names.items() if link}:
            self.links.setdefault(folder, {}).update(links)

    def _reject(self, task: TaskSpec, scope: Scope, message: str, *, strict: bool = False) -> None:
        """Report a file that cannot be bundled, unless the task is certain to be skipped.

        This is an error if the task is certain to run, or with ``strict`` if it may run. Otherwise,
        and for a task that tolerates a failure, it is a warning.
        """
        runs = self._noting_secrets(self._renderer.runs(task, scope))
        if runs.value is False and not runs.depends_on_target:
            return
        if not task.tolerates_failure and (strict or not runs.depends_on_target):
            raise ConfigError([task.problem(message)])
        self._warn(task, f"{message}; the task will fail if it runs")

    def _warn(self, task: TaskSpec, text: str) -> None:
        warning = task.warning(Warn.BUNDLE_INCOMPLETE.saying(text))
        if warning not in self.warnings:
            self.warnings.append(warning)

    def _optional_names(self, task: TaskSpec, value: object, scope: Scope) -> Iterator[str]:
        """Yield the texts in a param's value that could be relative paths."""
        for text in texts_in(value):
            as_known = self._render(text, scope).value
            with_defaults = self._render_with_defaults(task, text, scope).value
            for name in set(texts_in([as_known, with_defaults])):
                is_name = name and not any(sign in name for sign in ("\n", "\0", UNKNOWN))
                if is_name and not bundled_name(name):
                    yield name

    def _add_whole(self, path: Path) -> None:
        """Add a file or folder without any excludes."""
        self.files.add(path)
        self.whole.add(path)
        self.selections.add((path, frozenset()))

    def _add_secrets(self, text: Text, scope: Scope) -> None:
        """Add the secrets that a template reads, or might read with other facts."""
        if not self._secret_names:
            return
        render = self._renderer.file if text.file else self._renderer.value
        rendered = self._noting_secrets(render(text.text, scope))
        if rendered.depends_on_target or rendered.error:  # a filter may reject an unknown secret
            self._add_possible_secrets(text, scope)

    def _add_possible_secrets(self, text: Text, scope: Scope) -> None:
        # A computed name adds nothing, or a bundle would hold the secrets of other targets.
        names = secret_names(referenced_strings(scope.vars, text))
        self.secrets.update(names.intersection(self._secret_names))


def _absolute(name: str, folders: Sequence[Path]) -> Path:
    return Path(os.path.abspath(resolve_source(name, folders)))


def _is_unknown(name: Rendered) -> bool:
    """Return whether a file name needs the target or a secret, maybe through its loop item."""
    return name.depends_on_target or UNKNOWN in str(name.value)
