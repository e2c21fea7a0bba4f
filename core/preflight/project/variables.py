"""Merge layers of variables and parse ``-e`` overrides."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import cast

import msgspec

from preflight.errors import ConfigError
from preflight.parsing.booleans import parse_boolean
from preflight.parsing.nested import as_dict
from preflight.parsing.source import parse_source

OVERRIDE_FORMS = """write -e NAME=VALUE for each variable, and a list as 'NAME={{ ["a", "b"] }}'"""
_SWITCHES = {"yes": True, "on": True, "no": False, "off": False}


class Origin(msgspec.Struct, frozen=True, kw_only=True):
    """A variable's dotted name, its final value and the layer that set it.

    ``over`` lists the overridden layers and their values, highest precedence first.
    """

    name: str
    value: object
    layer: str
    over: list[tuple[str, object]] = []


def explain(layers: Sequence[tuple[str, Mapping[str, object]]]) -> list[Origin]:
    """Merge ``layers``, lowest precedence first, and return the origin of each value."""
    merged: dict[str, object] = {}
    for _, layer in layers:
        merge_into(merged, layer)
    flat = [(name, dict(_leaves(layer))) for name, layer in layers]
    return [_origin(path, value, flat) for path, value in _leaves(merged)]


def _origin(
    path: tuple[str, ...], value: object, flat: Sequence[tuple[str, dict[tuple[str, ...], object]]]
) -> Origin:
    definitions: list[tuple[str, object]] = []
    for name, leaves in reversed(flat):
        if path in leaves:
            definitions.append((name, leaves[path]))
        else:
            above = [leaf for leaf in leaves if path[: len(leaf)] == leaf]
            below = [leaf for leaf in leaves if leaf[: len(path)] == path]
            definitions += [(name, leaves[leaf]) for leaf in above]
            definitions += [(name, "a map")] if below else []
    return Origin(name=".".join(path), value=value, layer=definitions[0][0], over=definitions[1:])


def _leaves(
    layer: Mapping[str, object], path: tuple[str, ...] = ()
) -> Iterator[tuple[tuple[str, ...], object]]:
    """Yield the path and value of every leaf. An empty map is a leaf."""
    for key, value in layer.items():
        if isinstance(value, dict) and value:
            yield from _leaves(cast("dict[str, object]", value), (*path, key))
        else:
            yield (*path, key), value


def parse_override(text: str, current: Mapping[str, object] | None = None) -> dict[str, object]:
    """Parse ``-e a.b=c`` as ``{"a": {"b": "c"}}``.

    The value is a string, unless it overrides a number, boolean or list in ``current``.
    """
    key, equals, value = text.partition("=")
    steps = key.strip().split(".")
    if not equals or not all(steps):
        raise ConfigError(f"-e {text!r} is not KEY=VALUE: {_right_form(text)}")
    try:
        text.encode()
    except UnicodeEncodeError:
        raise ConfigError(f"-e {text!a} is not UTF-8: convert it to UTF-8") from None
    inner = _coerce_like(value_at(current, steps), value)
    for step in reversed(steps):
        inner = {step: inner}
    return cast("dict[str, object]", inner)


def _right_form(text: str) -> str:
    if text.startswith("@"):
        return "no file is read, so put its variables in group_vars, or give each its own -e"
    if text.lstrip().startswith("{"):
        return OVERRIDE_FORMS
    return "write -e name=value or -e a.b=value"


def value_at(tree: object, steps: Sequence[str]) -> object:
    """Return the value at a key path, or ``None`` if there is none."""
    for step in steps:
        tree = as_dict(tree).get(step)
    return tree


def _coerce_like(old: object, text: str) -> object:
    """Parse ``text`` as a number, boolean or list if ``old`` is one.

    Text that would not round-trip, such as the version 1.10, stays a string.
    """
    if isinstance(old, list):
        return _list_in_brackets(text)
    if not isinstance(old, bool | int | float):
        return text
    if isinstance(old, bool):
        switch = _SWITCHES.get(text.lower(), parse_boolean(text))
        if switch is not None:
            return switch
    try:
        value: object = msgspec.json.decode(text, type=int | float)
    except msgspec.DecodeError:
        return text
    return value if msgspec.json.encode(value).decode() == text else text


def _list_in_brackets(text: str) -> object:
    """Parse ``[a, b]`` as YAML. Any other text stays a string."""
    if not (text.strip().startswith("[") and text.strip().endswith("]")):
        return text
    try:
        return parse_source("-e", text).data
    except ConfigError:
        return text


def merge_into(into: dict[str, object], layer: Mapping[str, object]) -> None:
    """Deep-merge ``layer`` into ``into``, copying nested maps before changing them."""
    for key, value in layer.items():
        if not isinstance(value, dict):
            into[key] = value
            continue
        merged = dict(as_dict(into.get(key)))
        merge_into(merged, cast("dict[str, object]", value))
        into[key] = merged
