"""Find the files on the controller that a plugin's task names.

A param is text, and reaches the plugin as it was written. There are three ways to name a file:

- The plugin hands the text to the host as the source of a copy. The host then looks it up.
- The plugin's schema gives the param the format ``controller-path``. It gets the full path.
- The plugin opens an undeclared param such as ``src`` itself, which earlier releases allowed. The
  host cannot tell that from text, so it leaves the text alone, and starts the plugin in the folder
  where the name leads to the file. Only if no one folder serves all names does it send full paths.

The host, reviews and bundles all look a name up here, so that they mean the same file.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple, TypeGuard

from preflight.project.nested import as_dict, as_list, texts_in
from preflight.project.playbook.model import (
    bundled_name,
    folders_for,
    resolve_source,
    without_role_folders,
)
from preflight.system import packed
from preflight.warnings import NamedWarning, Warn

SOURCE_PARAM = re.compile(r"(^|_)(src|sources?|from|template)($|_)")
"""Params that may well name a source."""
DESTINATION_PARAM = re.compile(r"^(path|dir|folder)$|(^|_)(dest\w*|target|to|out|output|log)($|_)")
PATH_PARAM = re.compile(r"(?!remote_)(\w+_)?(src|sources?|template)(_(dir|folder|file|path)s?)?$")
"""Params that a plugin may open as a source without declaring them."""
PATH_FORMAT = "controller-path"
"""The ``format`` with which a schema declares a path on the controller."""

_MAX_PATH_CHARS = 1024


def may_be_path(text: str) -> bool:
    return len(text) <= _MAX_PATH_CHARS and "\n" not in text and "\0" not in text


def leads_to(folder: Path, name: str, path: Path) -> bool:
    """Return whether a process that runs in ``folder`` opens ``path`` by that name."""
    return Path(os.path.abspath(folder / name)) == path


def _is_relative_path(value: object) -> TypeGuard[str]:
    return isinstance(value, str) and bool(value) and may_be_path(value) and not bundled_name(value)


def _as_text(path: Path, name: str) -> str:
    return f"{path}/" if name.endswith("/") else str(path)


class SourceLookup(NamedTuple):
    """Looks in the ``folders`` of a built-in module's task, and then where the plugin runs."""

    folders: Sequence[Path]
    working_dir: Path

    def find(self, name: str, warn: Callable[[NamedWarning], None] = lambda _: None) -> Path:
        """Return the absolute path of a source, which may be missing."""
        fallback = self._as_plugin_sees(name)
        if bundled_name(name) or (self._is_command_line and packed.exists(fallback)):
            return fallback
        if len(folders_for(name, self.folders)) < len(self.folders):  # it means an action's file
            return Path(os.path.abspath(resolve_source(name, self.folders)))
        # The working directory comes before the folders that 0.6.0 did not search.
        folders = without_role_folders(self.folders) if packed.exists(fallback) else self.folders
        found = Path(os.path.abspath(resolve_source(name, folders)))
        if packed.exists(found):
            return found
        if not packed.exists(fallback):
            return fallback if self._is_command_line else found
        warn(
            Warn.SOURCE_IN_CURRENT_FOLDER.saying(
                f"the source {name} was found only in the current folder: "
                "move it beside the playbook"
            )
        )
        return fallback

    def undeclared_sources(self, args: Mapping[str, object]) -> set[tuple[str, Path]]:
        """Return the relative name and the path of each file that a param such as ``src`` names."""
        values = [value for key, value in args.items() if PATH_PARAM.match(str(key))]
        names = [name for value in values for name in as_list(value) or [value]]
        found = {(name, self.find(name)) for name in names if _is_relative_path(name)}
        return {(name, path) for name, path in found if packed.exists(path)}

    def found_in_working_dir(self, args: Mapping[str, object]) -> set[tuple[str, Path]]:
        """Return the files that the other params name, seen from where the run began."""
        keys = [key for key in args if not PATH_PARAM.match(str(key))]
        values = [args[key] for key in keys if not DESTINATION_PARAM.search(str(key))]
        names = filter(_is_relative_path, texts_in(values))
        found = {(name, self._as_plugin_sees(name)) for name in names if name.strip("./")}
        return {(name, path) for name, path in found if packed.exists(path)}

    def with_full_paths(
        self,
        args: Mapping[str, object],
        schema: object,
        runs_in: Path,
        warn: Callable[[NamedWarning], None],
    ) -> dict[str, object]:
        """Replace each declared path, and each source that cannot be opened from ``runs_in``.

        A map in a param stays as it is: it may be data for the target, such as a playlist.
        """

        def located(key: str, value: object, schema: dict[str, object]) -> object:
            if items := as_list(value):
                inner = {"format": schema.get("format"), **as_dict(schema.get("items"))}
                return [located(key, item, inner) for item in items]
            if not _is_relative_path(value):
                return value
            if schema.get("format") == PATH_FORMAT:
                return _as_text(self.find(value, warn), value)
            is_text = "enum" in schema or "pattern" in schema or schema.get("format") == "text"
            if is_text or not PATH_PARAM.match(key):
                return value
            path = self.find(value)
            if leads_to(runs_in, value, path) or not packed.exists(path):
                return value
            fix = f'give the param the format "{PATH_FORMAT}" or "text" in the plugin'
            warn(
                Warn.PLUGIN_PATH_UNDECLARED.saying(
                    f"{key} {value} reaches the plugin as a full path on the controller: {fix}"
                )
            )
            return _as_text(path, value)

        properties = as_dict(as_dict(schema).get("properties"))
        return {
            key: located(str(key), value, as_dict(properties.get(key)))
            for key, value in args.items()
        }

    def _as_plugin_sees(self, name: str) -> Path:
        return Path(os.path.abspath(self.working_dir / os.path.expanduser(name)))

    @property
    def _is_command_line(self) -> bool:
        """Whether the task comes from ``plugin run``, whose paths start in the current folder."""
        return self.folders[0].parts[-2:] == (".preflight", "commands")
