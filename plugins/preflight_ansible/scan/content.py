"""Read Ansible's YAML files, and remember the line of each key.

Ansible alone decides whether a file is valid. A file that is missing, encrypted or malformed
therefore reads as ``None`` here, and the scan says nothing about it.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple, cast

import yaml

from preflight_sdk import Finding

EXTENSIONS = (".yml", ".yaml", ".json", "")
_TRUE = ("true", "yes", "on", "y", "t", "1")


class Place(NamedTuple):
    """Where something is written. The ``file`` is empty for preflight's own task."""

    file: str
    line: int

    def finding(self, message: str, name: str = "") -> Finding:
        return Finding(message, self.file, self.line, name=name)


class Map(dict[str, object]):
    """A YAML map that knows where it is written."""

    def __init__(self, file: str = "", line: int = 0) -> None:
        super().__init__()
        self.file = file
        self.line = line
        self.key_lines: dict[str, int] = {}

    def place(self, key: str = "") -> Place:
        return Place(self.file, self.key_lines.get(key, self.line))


def as_map(value: object) -> Map:
    return value if isinstance(value, Map) else Map()


def as_list(value: object) -> list[object]:
    """Return a list as it is, and a single value as a list, as Ansible's keywords do."""
    if isinstance(value, list):
        return cast("list[object]", value)
    return [] if value is None else [value]


def maps_in(value: object) -> list[Map]:
    return [entry for entry in as_list(value) if isinstance(entry, Map)]


def is_true(value: object) -> bool:
    return isinstance(value, str) and value.lower() in _TRUE


def is_template(text: str) -> bool:
    return "{{" in text or "{%" in text


def literal(value: object) -> str:
    """Return a string that is no template, and otherwise an empty string."""
    return value if isinstance(value, str) and not is_template(value) else ""


def strings_in(value: object, place: Place) -> Iterator[tuple[str, Place]]:
    """Yield every string in a value, with the line of its key."""
    if isinstance(value, str):
        yield value, place
    elif isinstance(value, Map):
        for key, inner in value.items():
            yield from strings_in(inner, value.place(key))
    else:
        for inner in as_list(value):
            yield from strings_in(inner, place)


def read_text(file: Path) -> str:
    """Return a file's text, or an empty string if it is unreadable or encrypted."""
    try:
        text = file.read_text(encoding="utf-8", errors="replace")
    except (OSError, ValueError):
        return ""
    return "" if text.startswith("$ANSIBLE_VAULT") else text


def read_yaml(file: Path) -> object:
    """Return a file's maps, lists and strings. Numbers and booleans stay strings."""
    return _parse(read_text(file), str(file))


def variable_files(stem: Path) -> list[Path]:
    """Return ``stem.yml``, or the files in the folder ``stem``, lowest precedence first."""
    for extension in EXTENSIONS:
        path = Path(f"{stem}{extension}")
        if os.path.isfile(path):
            return [path]
        if os.path.isdir(path):
            files = (file for file in sorted(path.rglob("*")) if file.suffix in EXTENSIONS)
            return [file for file in files if file.is_file() and not file.name.startswith(".")]
    return []


@cache
def _parse(text: str, file: str) -> object:
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    try:
        return _convert(yaml.compose(text, loader), file)
    except (yaml.YAMLError, RecursionError):  # an alias can make a value contain itself
        return None


def _convert(node: yaml.Node | None, file: str) -> object:
    if node is None or node.tag in ("!vault", "!unsafe", "tag:yaml.org,2002:null"):
        return None  # Ansible renders no template in these
    if isinstance(node, yaml.SequenceNode):
        return [_convert(child, file) for child in node.value]
    if not isinstance(node, yaml.MappingNode):
        return str(node.value)

    result = Map(file, node.start_mark.line + 1)
    for key_node, value_node in node.value:
        value = _convert(value_node, file)
        if key_node.tag == "tag:yaml.org,2002:merge":
            for merged in maps_in(value):
                for key, inherited in merged.items():
                    result.setdefault(key, inherited)
        else:
            result[str(key_node.value)] = value
            result.key_lines[str(key_node.value)] = key_node.start_mark.line + 1
    return result
