"""Helpers for nested lists and maps, as parsed from YAML."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TypeAlias, cast
from urllib.parse import unquote

KeyPath: TypeAlias = tuple[str | int, ...]
"""The keys and indexes that lead to a value."""


def as_dict(value: object) -> dict[str, object]:
    """Return ``value`` if it is a map, else an empty map."""
    return cast("dict[str, object]", value) if isinstance(value, dict) else {}


def as_list(value: object) -> list[object]:
    """Return ``value`` if it is a list, else an empty list."""
    return cast("list[object]", value) if isinstance(value, list) else []


def as_str(value: object) -> str:
    """Return ``value`` if it is a string, else an empty string."""
    return value if isinstance(value, str) else ""


def texts_in(value: object) -> list[str]:
    """Return every string in ``value``, excluding map keys."""
    if isinstance(value, str):
        return [value]
    texts: list[str] = []
    if isinstance(value, dict):
        for item in cast("dict[str, object]", value).values():
            texts += texts_in(item)
    elif isinstance(value, list):
        for item in cast("list[object]", value):
            texts += texts_in(item)
    return texts


def texts_with_paths(path: KeyPath, value: object) -> Iterator[tuple[KeyPath, str]]:
    """Yield every string in ``value`` with its key path, prefixed by ``path``."""
    if isinstance(value, str):
        yield path, value
    else:
        for key, item in as_dict(value).items() or enumerate(as_list(value)):
            yield from texts_with_paths((*path, key), item)


def json_pointer(path: Iterable[object]) -> str:
    """Format a path as a JSON Pointer (RFC 6901)."""
    steps = (str(step).replace("~", "~0").replace("/", "~1") for step in path)
    return "".join(f"/{step}" for step in steps)


def resolve_reference(root: object, ref: str) -> object:
    """Follow a ``$ref`` such as ``#/$defs/port`` through maps. Return ``None`` if it dangles."""
    node = root
    for step in unquote(ref).split("/")[1:]:
        node = as_dict(node).get(step.replace("~1", "/").replace("~0", "~"))
    return node


class TextJoiner:
    """Joins the strings in values, walking a list shared by many targets only once."""

    def __init__(self) -> None:
        self._cache: dict[int, tuple[object, str]] = {}  # holds the list, so its id is not reused

    def of(self, value: object) -> str:
        """Return the strings in ``value``, joined by newlines."""
        if isinstance(value, str):
            return value
        if not as_list(value):
            return "\n".join(map(self.of, as_dict(value).values()))
        if id(value) not in self._cache:
            self._cache[id(value)] = (value, "\n".join(texts_in(value)))
        return self._cache[id(value)][1]


def dotted_leaves(name: str, value: object) -> Iterator[tuple[str, object]]:
    """Flatten a fact into dotted names. A list of plain values stays in one cell."""
    if isinstance(value, dict):
        for key, child in cast("dict[object, object]", value).items():
            yield from dotted_leaves(f"{name}.{key}", child)
    elif isinstance(value, list):
        items = cast("list[object]", value)
        if any(isinstance(item, dict | list) for item in items):
            yield from dotted_leaves(name, dict(enumerate(items)))
        elif items:
            yield name, ", ".join(map(str, items))
    else:
        yield name, value
