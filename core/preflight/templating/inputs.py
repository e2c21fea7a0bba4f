"""Action inputs: their declarations, values and type coercion."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Literal, cast

import msgspec

from preflight.parsing.nested import as_list
from preflight.templating.printed_list import PrintedList

_INT = re.compile(r"-?[0-9]{1,18}")
_TYPE_NAMES = {
    "string": "a string",
    "path": "a string",
    "int": "an integer",
    "bool": "true or false",
}
_FALSE, _TRUE = ("false", "no", "off", "0", ""), ("true", "yes", "on", "1")


class Input(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """An input declaration in ``action.yml``. Without a ``type``, any value is accepted."""

    type: Literal["string", "bool", "int", "path", "list"] | None = None
    required: bool = False
    default: object = None
    description: str = ""
    choices: list[str | int] | msgspec.UnsetType = msgspec.UNSET


_TEXT = Input(type="string")


class TextOrList(Input, frozen=True, kw_only=True):
    """An input of a built-in action that takes one text or several: see ``ActionRules``."""


class Inputs(msgspec.Struct, frozen=True, kw_only=True):
    """The inputs of one use of an action; ``known`` holds their declarations.

    Templates in ``given`` are rendered in the caller's scope, and those in ``defaults`` in the
    action's scope.
    """

    known: Mapping[str, Input] = {}
    given: Mapping[str, object] = {}
    defaults: Mapping[str, object] = {}

    def __contains__(self, name: object) -> bool:
        return name in self.given or name in self.defaults

    def coerce(self, name: str, value: object) -> object:
        """Convert a rendered value to the input's type, or raise ``ValueError`` naming it."""
        declaration = self.known.get(name)
        try:
            return value if declaration is None else coerce(value, declaration)
        except ValueError as exc:
            raise ValueError(f"the input {name!r} {exc}") from None


def coerce(value: object, declaration: Input) -> object:
    """Convert ``value`` to the declared type and check its choices, or raise ``ValueError``."""
    is_list = declaration.type == "list" or isinstance(declaration.default, list)
    if (is_list or isinstance(declaration, TextOrList)) and isinstance(value, PrintedList):
        value = value.entries
    if isinstance(declaration, TextOrList):
        return _text_or_list(value)
    value, choices = _convert(value, declaration), declaration.choices
    if value is None or not choices:
        return value
    for entry in as_list(value) if declaration.type == "list" else [value]:
        if str(entry) not in map(str, choices):
            raise ValueError(f"must be one of {', '.join(map(repr, choices))}, got {entry!r}")
    return value


def _text_or_list(value: object) -> object:
    """A list of one entry becomes that text, and an empty list becomes ""."""
    entries = as_list(value)
    if isinstance(value, dict):
        raise ValueError("must be a string or a list, got a map")
    if not isinstance(value, list):
        return _convert(value, _TEXT)
    for number, entry in enumerate(entries, 1):
        if entry in (None, ""):  # as from an empty variable, which must not pass for a removal
            raise ValueError(f"has an empty entry {number}: fill it in, or leave it out")
        if isinstance(entry, dict | list):
            raise ValueError(f"takes only strings in its list, but entry {number} is {entry!r}")
    texts = [_convert(entry, _TEXT) for entry in entries] or [""]
    return texts if len(texts) > 1 else texts[0]


def _convert(value: object, declaration: Input) -> object:
    """Strings and numbers are interchangeable, because command-line values are always strings."""
    if value is None or declaration.type is None:
        return value
    if declaration.type == "list":
        if isinstance(value, list):
            return cast("list[object]", value)
        actual = "a map" if isinstance(value, dict) else "a single value"
        raise ValueError(f"must be a list, such as [a, b], got {actual}")
    if isinstance(value, dict | list):
        actual = "a map" if isinstance(value, dict) else "a list"
        raise ValueError(f"must be {_TYPE_NAMES[declaration.type]}, got {actual}")
    text = value if isinstance(value, str) else json.dumps(value)
    word = text.strip().lower()
    if declaration.type == "bool" and word in (*_TRUE, *_FALSE):
        return word in _TRUE
    if declaration.type == "int" and _INT.fullmatch(word):
        return int(word)
    if declaration.type in ("bool", "int"):
        raise ValueError(f"must be {_TYPE_NAMES[declaration.type]}, got {text!r}")
    return text
