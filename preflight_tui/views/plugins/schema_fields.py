"""Flatten a plugin's JSON Schema into one table row per param."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from itertools import islice
from typing import cast

import msgspec

from preflight.parsing.nested import as_dict, as_list, resolve_reference

_Schema = Mapping[str, object]

_MAX_DEPTH = 5  # schemas can be recursive
_MAX_FIELDS = 500  # schemas can be as large as a message
_TYPES: dict[type, str] = {
    bool: "boolean",
    int: "integer",
    float: "number",
    str: "string",
    type(None): "null",
}


class Field(msgspec.Struct, frozen=True, kw_only=True):
    """One param. ``name`` uses dots for nested maps and ``[]`` for list items.

    ``default`` is JSON, or empty if there is none. ``constraint`` is human-readable.
    """

    name: str
    type: str
    required: bool
    default: str = ""
    constraint: str = ""
    description: str = ""


def fields_of(schema: _Schema) -> list[Field]:
    """List a schema's params, with parents before their children."""
    rows = list(islice(_members(_resolved(schema, schema), "", schema, 0), _MAX_FIELDS + 1))
    if len(rows) > _MAX_FIELDS:
        rows[-1] = Field(name="…", type="", required=False, description="and more")
    return rows


def allows_extra_params(schema: _Schema) -> bool:
    """Return whether the schema accepts params that it does not declare."""
    return _resolved(schema, schema).get("additionalProperties", True) is not False


def _members(schema: _Schema, prefix: str, root: _Schema, depth: int) -> Iterator[Field]:
    required = as_list(schema.get("required"))
    for name, raw in as_dict(schema.get("properties")).items():
        member = _resolved(raw, root)
        path = f"{prefix}{name}"
        yield Field(
            name=path,
            type=_type_name(member, root),
            required=name in required,
            default=_json(member["default"]) if "default" in member else "",
            constraint=_constraint(member),
            description=str(member.get("description") or member.get("title") or ""),
        )
        if depth < _MAX_DEPTH:
            yield from _nested_members(member, path, root, depth + 1)


def _nested_members(schema: _Schema, path: str, root: _Schema, depth: int) -> Iterator[Field]:
    for branch in (schema, *_branches(schema, root)):
        yield from _members(branch, f"{path}.", root, depth)
        items = _resolved(branch.get("items"), root)
        if items:
            yield from _members(items, f"{path}[].", root, depth)


def _type_name(schema: _Schema, root: _Schema, depth: int = 0) -> str:
    kind = schema.get("type")
    if isinstance(kind, list):
        return " or ".join(str(option) for option in cast("list[object]", kind))
    if depth == _MAX_DEPTH:
        return str(kind or "any")
    inner = _resolved(schema.get("items"), root)
    if kind == "array" and inner:
        return f"array of {_type_name(inner, root, depth + 1)}"
    if isinstance(kind, str):
        return kind
    names = [_type_name(option, root, depth + 1) for option in _branches(schema, root)[:_MAX_DEPTH]]
    names = names or [_TYPES.get(type(option), "any") for option in _allowed_values(schema)]
    return " or ".join(dict.fromkeys(names)) or "any"


def _constraint(schema: _Schema) -> str:
    constraints = [
        "deprecated" if schema.get("deprecated") is True else "",
        _range_text(schema, "minimum", "maximum"),
        f"above {schema['exclusiveMinimum']}" if "exclusiveMinimum" in schema else "",
        f"below {schema['exclusiveMaximum']}" if "exclusiveMaximum" in schema else "",
        _range_text(schema, "minLength", "maxLength", " characters"),
        _range_text(schema, "minItems", "maxItems", " items"),
        f"matches {schema['pattern']}" if "pattern" in schema else "",
        f"multiple of {schema['multipleOf']}" if "multipleOf" in schema else "",
        "no duplicates" if schema.get("uniqueItems") is True else "",
    ]
    if values := _allowed_values(schema):
        constraints.append("one of " + ", ".join(_json(value) for value in values))
    return "; ".join(value for value in constraints if value)


def _range_text(schema: _Schema, low: str, high: str, unit: str = "") -> str:
    minimum, maximum = schema.get(low), schema.get(high)
    if minimum is not None and maximum is not None:
        return f"{minimum} to {maximum}{unit}"
    if minimum is not None:
        return f"{minimum} or more{unit}"
    return f"at most {maximum}{unit}" if maximum is not None else ""


def _allowed_values(schema: _Schema) -> list[object]:
    if "const" in schema:
        return [schema["const"]]
    return as_list(schema.get("enum"))


def _branches(schema: _Schema, root: _Schema) -> list[_Schema]:
    for key in ("anyOf", "oneOf", "allOf"):
        branches = schema.get(key)
        if isinstance(branches, list):
            return [_resolved(branch, root) for branch in cast("list[object]", branches)]
    return []


def _resolved(schema: object, root: _Schema) -> _Schema:
    """Follow a chain of local ``$ref`` keywords, and keep the keywords next to each one."""
    mapping = as_dict(schema)
    for _ in range(_MAX_DEPTH):  # the chain can be a loop
        ref = mapping.get("$ref")
        if not isinstance(ref, str) or not ref.startswith("#/"):
            break
        siblings = {key: value for key, value in mapping.items() if key != "$ref"}
        mapping = {**as_dict(resolve_reference(root, ref)), **siblings}
    return mapping


def _json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False)
