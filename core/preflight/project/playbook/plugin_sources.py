"""Find the files on the controller that a plugin's task names.

A param is text, and reaches the plugin as it was written. There are three ways to name a file:

- The plugin hands the text to the host as the source of a copy. The host then looks it up.
- The plugin's schema gives the param the format ``controller-path``. It gets the full path.
- The plugin opens an undeclared param itself, from the project's folder. If it would then miss the
  file beside the task, the task is refused: see :meth:`SourceLookup.undeclared_paths`.

The host, reviews and bundles all look a name up here, so that they mean the same file.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple, TypeGuard

from preflight.parsing.nested import as_dict, as_list
from preflight.project.playbook.model import (
    bundled_name,
    folders_for,
    resolve_source,
    without_role_folders,
)
from preflight.system import packed
from preflight.system.patterns import lazy_pattern
from preflight.warnings import NamedWarning, Warn

SOURCE_PARAM = lazy_pattern(r"(^|_)(src|sources?|from|template)($|_)")
"""Params that may well name a source."""
DESTINATION_PARAM = lazy_pattern(
    r"^(path|dir|folder)$|(^|_)(dest\w*|target|to|out|output|log)($|_)"
)
PATH_PARAM = lazy_pattern(r"(?!remote_)(\w+_)?(src|sources?|template)(_(dir|folder|file|path)s?)?$")
"""Params that a plugin may open as a source without declaring them."""
PATH_FORMAT = "controller-path"
"""The ``format`` with which a schema declares a path on the controller."""

_MAX_PATH_CHARS = 1024


def may_be_path(text: str) -> bool:
    return len(text) <= _MAX_PATH_CHARS and "\n" not in text and "\0" not in text


def is_command_line(playbook_folder: Path) -> bool:
    """Return whether a playbook comes from a command, whose paths start where it is typed."""
    return playbook_folder.parts[-2:] == (".preflight", "commands")


def _is_relative_path(value: object) -> TypeGuard[str]:
    return isinstance(value, str) and bool(value) and may_be_path(value) and not bundled_name(value)


def _as_text(path: Path, name: str) -> str:
    return f"{path}/" if name.endswith("/") else str(path)


def _is_text(schema: Mapping[str, object]) -> bool:
    return "enum" in schema or "pattern" in schema or schema.get("format") == "text"


def _item_schema(schema: Mapping[str, object]) -> dict[str, object]:
    return {"format": schema.get("format"), **as_dict(schema.get("items"))}


def declared_paths(schema: object) -> tuple[str, ...]:
    """Return the keys that a schema declares as a path, or as a list of paths."""
    properties = as_dict(as_dict(schema).get("properties"))
    return tuple(sorted(key for key in properties if _holds_paths(as_dict(properties[key]))))


def _holds_paths(schema: Mapping[str, object]) -> bool:
    items = as_dict(schema.get("items"))
    return schema.get("format") == PATH_FORMAT or (bool(items) and _holds_paths(items))


def _undeclared_names(
    keys: tuple[str, ...], value: object, schema: Mapping[str, object]
) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield each text that may be a relative path, with the keys that lead to it."""
    if _is_text(schema):
        return
    for item in as_list(value):
        yield from _undeclared_names(keys, item, _item_schema(schema))
    properties = as_dict(schema.get("properties"))
    for key, item in as_dict(value).items():
        yield from _undeclared_names((*keys, str(key)), item, as_dict(properties.get(key)))
    if _is_relative_path(value) and value.strip("./\\") and schema.get("format") != PATH_FORMAT:
        yield keys, value


class SourceLookup(NamedTuple):
    """Looks in the ``folders`` of a built-in module's task, and then in ``start``.

    ``start`` is the folder in which the plugin runs. In a bundle from before 0.17.0, it stands for
    the folder in which the bundle was staged.
    """

    folders: Sequence[Path]
    start: Path

    def find(self, name: str) -> Path:
        """Return the absolute path of a source, which may be missing."""
        fallback = Path(os.path.abspath(self.start / os.path.expanduser(name)))
        is_typed = is_command_line(self.folders[0])
        if bundled_name(name) or (is_typed and packed.exists(fallback)):
            return fallback
        if self.is_diverted(name):
            return Path(os.path.abspath(resolve_source(name, self.folders)))
        # ``start`` comes before the folders that 0.6.0 did not search.
        folders = without_role_folders(self.folders) if packed.exists(fallback) else self.folders
        found = Path(os.path.abspath(resolve_source(name, folders)))
        if packed.exists(found):
            return found
        return fallback if is_typed or packed.exists(fallback) else found

    def portable_name(self, path: Path, project: Path) -> str:
        """Return a name for ``path`` that starts at the task's folder or at the home folder."""
        candidates: list[str] = []
        if path.is_relative_to(os.path.abspath(project)):
            candidates += (Path(os.path.relpath(path, each)).as_posix() for each in self.folders)
        elif path.is_relative_to(Path.home()):
            candidates.append(f"~/{path.relative_to(Path.home()).as_posix()}")
        return next((name for name in candidates if self.find(name) == path), str(path))

    def is_diverted(self, name: str) -> bool:
        """Return whether ``name`` is kept from a file of the project, such as the inventory."""
        return folders_for(name, self.folders) != self.folders

    def undeclared_paths(
        self, args: Mapping[str, object], schema: object, runs_in: Path
    ) -> Iterator[NamedWarning]:
        """Refuse each undeclared text whose file a plugin in ``runs_in`` would not open.

        A name such as ``src`` suggests a path. Any other text is taken for a path only if it also
        leads to another file from ``runs_in``.
        """
        for keys, name in _undeclared_names((), dict(args), as_dict(schema)):
            is_source = len(keys) == 1 and PATH_PARAM.match(keys[0])
            may_be_folder = "/" in name or any(map(SOURCE_PARAM.search, keys))
            exists = packed.exists if may_be_folder else packed.isfile
            if not (is_source or exists(runs_in / name)):
                continue
            if meant := self._missed_from(runs_in, name):
                written = Path(os.path.relpath(meant, runs_in)).as_posix()
                yield Warn.PLUGIN_PATH_UNDECLARED.saying(
                    f"if the plugin opens {'.'.join(keys)} {name}, it does not get {written}: "
                    f'give the param the format "{PATH_FORMAT}" or "text" in the plugin, '
                    f"or write {written}"
                )

    def _missed_from(self, folder: Path, name: str) -> Path | None:
        """Return the file beside the task, if ``name`` does not lead to it from ``folder``."""
        if not packed.exists(resolve_source(name, self.folders)):
            return None
        path = self.find(name)
        return None if os.path.realpath(folder / name) == os.path.realpath(path) else path

    def with_full_paths(
        self, args: Mapping[str, object], schema: object, guess_from: Path | None = None
    ) -> dict[str, object]:
        """Replace each declared path. A map in a param stays as it is.

        A bundle or review from before 0.17.0 also relies on the full path of each undeclared source
        that cannot be opened from its plugin's folder, which is ``guess_from``.
        """

        def located(key: str, value: object, schema: dict[str, object]) -> object:
            if items := as_list(value):
                return [located(key, item, _item_schema(schema)) for item in items]
            if not _is_relative_path(value):
                return value
            if schema.get("format") == PATH_FORMAT:
                return _as_text(self.find(value), value)
            if guess_from is None or _is_text(schema) or not PATH_PARAM.match(key):
                return value
            path = self._missed_from(guess_from, value)
            return _as_text(path, value) if path else value

        properties = as_dict(as_dict(schema).get("properties"))
        return {
            key: located(str(key), value, as_dict(properties.get(key)))
            for key, value in args.items()
        }
