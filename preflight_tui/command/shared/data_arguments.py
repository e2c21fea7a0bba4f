"""Read a flag that takes inline JSON, or the path of a JSON or YAML file."""

from __future__ import annotations

import os
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import cast

import msgspec
import yaml
from yaml.representer import SafeRepresenter

from preflight.errors import ConfigError
from preflight.parsing.nested import as_dict, as_list
from preflight.parsing.source import parse_source, read_text
from preflight.parsing.syntax import MAX_DEPTH, TOO_DEEP

_YAML_TAG = "tag:yaml.org,2002:"


def is_json(argument: str) -> bool:
    """Return whether an argument is the data itself, rather than a path."""
    return argument.lstrip()[:1] in ("{", "[")


@contextmanager
def errors_about(flag: str) -> Generator[None]:
    """Name the flag in each error that reading its value raises."""
    try:
        yield
    except msgspec.DecodeError as exc:
        raise ConfigError(f"{flag}: invalid JSON: {exc}") from exc
    except ConfigError as exc:
        raise ConfigError(f"{flag}: {exc}") from exc


def decode_json(text: str, float_hook: Callable[[str], object] | None = None) -> object:
    """Parse JSON that is no deeper than a YAML file may be. Call it inside :func:`errors_about`."""
    try:
        value: object = msgspec.json.Decoder(float_hook=float_hook).decode(text)
    except RecursionError:
        raise ConfigError(TOO_DEEP) from None
    level = [value]
    for _ in range(MAX_DEPTH):
        level = [inner for outer in level for inner in (*as_dict(outer).values(), *as_list(outer))]
    if level:
        raise ConfigError(TOO_DEEP)
    return value


def expect_object(flag: str, value: object) -> Mapping[str, object]:
    """Return ``value`` if it is a map. Raises :class:`ConfigError`."""
    if not isinstance(value, dict):
        raise ConfigError(f'{flag}: expected an object, such as \'{{"path": "/etc/motd"}}\'')
    return cast("Mapping[str, object]", value)


def load_as_written(flag: str, argument: str | None) -> yaml.Node:
    """Read an optional object, for a playbook that gets each value as it was written.

    Parsed values would lose what a playbook's guards look for, such as the zero of ``1.10``.
    """
    if argument is None or is_json(argument):
        with errors_about(flag):
            value = decode_json(argument or "{}", _float_node)
        return node_of(expect_object(flag, value))
    path = Path(argument.removeprefix("@"))
    with errors_about(flag):
        if not os.path.exists(path):  # the argument is not repeated, since it may have a password
            raise ConfigError(
                """no such file: pass JSON, as in '{"name": "cron"}', or the path of a YAML file"""
            )
        text = read_text(path)
        value = parse_source(str(path), text).data
    expect_object(flag, value)
    compose = cast("Callable[..., yaml.Node]", yaml.compose)  # PyYAML's type stubs are incomplete
    return compose(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))


def node_of(value: object) -> yaml.Node:
    """Return the YAML node for JSON data, which may contain nodes. Strings are always quoted."""
    if isinstance(value, yaml.Node):
        return value
    if isinstance(value, str):
        return yaml.ScalarNode(f"{_YAML_TAG}str", value, style='"')
    if isinstance(value, dict):
        entries = cast("dict[object, object]", value).items()
        return yaml.MappingNode(f"{_YAML_TAG}map", [(node_of(k), node_of(v)) for k, v in entries])
    if isinstance(value, list):
        return yaml.SequenceNode(f"{_YAML_TAG}seq", [*map(node_of, cast("list[object]", value))])
    return SafeRepresenter().represent_data(value)  # pyright: ignore[reportUnknownMemberType]


def _float_node(text: str) -> object:
    """Keep the digits of a number, unless it has an exponent, which YAML spells differently."""
    return float(text) if "e" in text.lower() else yaml.ScalarNode(f"{_YAML_TAG}float", text)
