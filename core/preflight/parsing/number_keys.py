"""Keys that are numbers in a file written for Ansible, as in ``{1: normal, 2: left}``.

Variables are merged, hashed and stored as JSON, so their keys are always strings. A
:class:`NumberKey` is such a string, and only a template sees the number that it stands for.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import cast

import msgspec
import yaml

from preflight.parsing.nested import KeyPath


class NumberKey(str):
    """The digits of an integer that is a map's key."""

    __slots__ = ()


yaml.SafeDumper.add_representer(NumberKey, lambda dumper, key: dumper.represent_str(str(key)))


def as_key(key: object) -> str:
    """Return the string that stands for a key of any type."""
    if type(key) is int:
        return NumberKey(key)
    return key if isinstance(key, NumberKey) else str(key)


class _NumberedMap(dict[object, object]):
    """A map in which a number's digits find the same entry as the number."""

    def _number(self, key: object) -> int | None:
        try:
            number = int(key) if isinstance(key, str) else None
        except ValueError:
            return None
        return number if str(number) == key and super().__contains__(number) else None

    def __contains__(self, key: object) -> bool:
        return super().__contains__(key) or self._number(key) is not None

    def __missing__(self, key: object) -> object:
        if (number := self._number(key)) is None:
            raise KeyError(key)
        return self[number]

    def get(self, key: object, default: object = None) -> object:
        return self[key] if key in self else default


def numbered(fields: Mapping[str, object]) -> Mapping[str, object]:
    """Return a map as a template sees it, with a number for each of its own number keys."""
    if NumberKey not in map(type, fields):
        return fields
    entries = ((int(key) if type(key) is NumberKey else key, fields[key]) for key in fields)
    return cast("Mapping[str, object]", _NumberedMap(entries))


def with_numbers(value: object) -> object:
    """Apply :func:`numbered` to plain data at every depth."""
    if type(value) is dict:
        fields = cast("dict[str, object]", value)
        return numbered({key: with_numbers(item) for key, item in fields.items()})
    if type(value) is list:
        return [with_numbers(item) for item in cast("list[object]", value)]
    return value


def number_key_paths(value: object, path: KeyPath = ()) -> Iterator[KeyPath]:
    """Yield the path of each number key, which JSON would lose."""
    if isinstance(value, msgspec.Struct):
        value = msgspec.structs.asdict(value)
    if isinstance(value, dict):
        for key, item in cast("dict[str, object]", value).items():
            if isinstance(key, NumberKey):
                yield (*path, str(key))
            yield from number_key_paths(item, (*path, str(key)))
    elif isinstance(value, list):
        for index, item in enumerate(cast("list[object]", value)):
            yield from number_key_paths(item, (*path, index))


def restore_number_keys(value: object, paths: set[KeyPath], path: KeyPath = ()) -> None:
    """Turn the keys at ``paths`` into number keys again, in place."""
    if isinstance(value, msgspec.Struct):
        value = msgspec.structs.asdict(value)
    if isinstance(value, dict):
        fields = cast("dict[str, object]", value)
        for key in list(fields):  # each is inserted again, to keep the order
            item = fields.pop(key)
            fields[NumberKey(key) if (*path, key) in paths else key] = item
            restore_number_keys(item, paths, (*path, key))
    elif isinstance(value, list):
        for index, item in enumerate(cast("list[object]", value)):
            restore_number_keys(item, paths, (*path, index))
