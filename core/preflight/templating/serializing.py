"""The filters that write a value as JSON or YAML.

``to_json`` and ``to_yaml`` give Ansible's bytes. The other three keep those of earlier releases,
and have a twin in :data:`ANSIBLE_SERIALIZERS`.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from functools import wraps
from typing import cast

import yaml
from jinja2.exceptions import TemplateError

from preflight.templating.limits import joined
from preflight.templating.values import plain

_MAX_INDENT = 1000
_HTML_ESCAPES = {ord(sign): f"\\u{ord(sign):04x}" for sign in "<>&'"}
_dump = cast("Callable[..., str]", yaml.dump)


def _json(
    name: str,
    data: object,
    indent: int | str | None,
    *,
    sort_keys: bool,
    ensure_ascii: bool,
    separators: tuple[str, str] | None = None,
) -> str:
    if (len(indent) if isinstance(indent, str) else indent or 0) > _MAX_INDENT:
        raise TemplateError(f"{name} expects an indent of at most {_MAX_INDENT}")
    encoder = json.JSONEncoder(
        indent=indent, sort_keys=sort_keys, ensure_ascii=ensure_ascii, separators=separators
    )
    return joined(name, encoder.iterencode(data))


def _tojson(value: object, indent: int | str | None = None) -> str:
    return _json("tojson", plain(value), indent, sort_keys=False, ensure_ascii=False)


def _to_nice_json(
    value: object, indent: int = 4, sort_keys: bool = True, *, ensure_ascii: bool = False
) -> str:
    data = plain(value)
    return _json("to_nice_json", data, indent, sort_keys=sort_keys, ensure_ascii=ensure_ascii)


def _to_json(
    value: object,
    *,
    indent: int | str | None = None,
    sort_keys: bool = False,
    ensure_ascii: bool = True,
    separators: tuple[str, str] | None = None,
) -> str:
    return _json(
        "to_json",
        plain(value, keep_keys=True),
        indent,
        sort_keys=sort_keys,
        ensure_ascii=ensure_ascii,
        separators=separators,
    )


def _to_nice_yaml(
    value: object,
    indent: int = 4,
    sort_keys: bool = True,
    *,
    width: int | None = None,
    default_flow_style: bool | None = False,
    default_style: str | None = None,
    explicit_start: bool = False,
    explicit_end: bool = False,
) -> str:
    return _dump(
        plain(value),
        Dumper=yaml.SafeDumper,
        allow_unicode=True,
        indent=indent,
        sort_keys=sort_keys,
        width=width,
        default_flow_style=default_flow_style,
        default_style=default_style,
        explicit_start=explicit_start,
        explicit_end=explicit_end,
    )


def _to_yaml(
    value: object,
    *,
    indent: int | None = None,
    sort_keys: bool = True,
    width: int | None = None,
    default_flow_style: bool | None = None,
    default_style: str | None = None,
    explicit_start: bool = False,
    explicit_end: bool = False,
) -> str:
    return _dump(
        plain(value, keep_keys=True),
        # Ansible prefers libyaml, which folds long lines and ends a lone scalar differently.
        Dumper=getattr(yaml, "CSafeDumper", yaml.SafeDumper),
        allow_unicode=True,
        indent=indent,
        sort_keys=sort_keys,
        width=width,
        default_flow_style=default_flow_style,
        default_style=default_style,
        explicit_start=explicit_start,
        explicit_end=explicit_end,
    )


def _ansible_tojson(value: object, indent: int | str | None = None) -> str:
    return _to_json(value, indent=indent, sort_keys=True).translate(_HTML_ESCAPES)


def _ansible_nice_json(
    value: object, indent: int = 4, sort_keys: bool = True, *, ensure_ascii: bool = True
) -> str:
    return _to_json(value, indent=indent, sort_keys=sort_keys, ensure_ascii=ensure_ascii)


@wraps(_to_nice_yaml)  # it takes the same arguments
def _ansible_nice_yaml(
    value: object, indent: int = 4, sort_keys: bool = True, **options: object
) -> object:
    options.setdefault("default_flow_style", False)
    return SERIALIZERS["to_yaml"](value, indent=indent, sort_keys=sort_keys, **options)


ANSIBLE_SERIALIZERS: Mapping[str, Callable[..., object]] = {
    "to_nice_json": _ansible_nice_json,
    "to_nice_yaml": _ansible_nice_yaml,
    "tojson": _ansible_tojson,
}
SERIALIZERS: Mapping[str, Callable[..., object]] = {
    "to_json": _to_json,
    "to_nice_json": _to_nice_json,
    "to_nice_yaml": _to_nice_yaml,
    "to_yaml": _to_yaml,
    "tojson": _tojson,
}
