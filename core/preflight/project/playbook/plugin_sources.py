"""Find the files on the controller that a plugin's task names.

Plugins do not declare their inputs, so the name of a param is the only hint. The host, reviews and
bundles all look a name up here, so that they mean the same file.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from preflight.project.nested import as_dict, as_list
from preflight.project.playbook.model import bundled_name, resolve_source
from preflight.system import packed

SOURCE_PARAM = re.compile(r"(^|_)(src|sources?|from|template)($|_)")
"""Params that may well name a source."""
DESTINATION_PARAM = re.compile(r"^(path|dir|folder)$|(^|_)(dest\w*|target|to|out|output|log)($|_)")
PATH_PARAM = re.compile(r"(?!remote_)(\w+_)?(src|sources?|template)(_(dir|folder|file|path)s?)?$")
"""Params that so surely name a source that the plugin is given its full path."""

_MAX_PATH_CHARS = 1024


def may_be_path(text: str) -> bool:
    return len(text) <= _MAX_PATH_CHARS and "\n" not in text and "\0" not in text


class SourceLookup(NamedTuple):
    """Looks in the ``folders`` of a built-in module's task, and then where the plugin runs."""

    folders: Sequence[Path]
    working_dir: Path

    def find(self, name: str, warn: Callable[[str], None] = lambda _: None) -> Path:
        """Return the absolute path of a source, which may be missing."""
        fallback = self._as_plugin_sees(name)
        if bundled_name(name) or (self._is_command_line and packed.exists(fallback)):
            return fallback
        found = Path(os.path.abspath(resolve_source(name, self.folders)))
        if packed.exists(found):
            return found
        if not packed.exists(fallback):
            return fallback if self._is_command_line else found
        warn(f"the source {name} was found only in the current folder: move it beside the playbook")
        return fallback

    def with_full_paths(
        self, args: Mapping[str, object], schema: object, warn: Callable[[str], None]
    ) -> dict[str, object]:
        """Replace the name of each source that the plugin would not find by itself.

        A map in a param stays as it is: it may be data for the target, such as a playlist.
        """
        properties = as_dict(as_dict(schema).get("properties"))
        return {
            key: self._located(str(key), value, as_dict(properties.get(key)), warn)
            for key, value in args.items()
        }

    def _located(
        self, key: str, value: object, schema: dict[str, object], warn: Callable[[str], None]
    ) -> object:
        if "enum" in schema or "pattern" in schema or schema.get("format") == "text":
            return value
        if items := as_list(value):
            return [self._located(key, item, as_dict(schema.get("items")), warn) for item in items]
        if not (isinstance(value, str) and value and PATH_PARAM.match(key) and may_be_path(value)):
            return value
        path = self.find(value, warn)
        if path == self._as_plugin_sees(value) or not packed.exists(path):
            return value
        return f"{path}/" if value.endswith("/") else str(path)

    def _as_plugin_sees(self, name: str) -> Path:
        return Path(os.path.abspath(self.working_dir / os.path.expanduser(name)))

    @property
    def _is_command_line(self) -> bool:
        """Whether the task comes from ``plugin run``, whose paths start in the current folder."""
        return self.folders[0].parts[-2:] == (".preflight", "commands")
