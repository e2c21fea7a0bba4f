"""Derive a JSON Schema from a dataclass, and load task params into it.

Supported types are str, int, float, bool, None, object, Literal, Enum, list, tuple[X, ...],
dict[str, X], unions and nested dataclasses. Field ``metadata`` may use any of ``KEYWORDS``. This
module is imported on demand, because ``dataclasses`` slows startup.

Both halves walk the type hints recursively. :func:`schema_of` collects nested dataclasses in
``definitions``, which becomes the schema's ``$defs``. Under :func:`load`, no function raises for a
bad value. Each appends a message to ``errors`` instead, so that one error lists every mistake.
``path`` is the value's name in those messages, such as ``screens[0].url``.
"""

from __future__ import annotations

import dataclasses
import enum
import operator
import re
import types
import typing

from preflight_sdk.errors import InvalidParams

if typing.TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    T = typing.TypeVar("T")

    Rule = tuple[type | tuple[type, ...], Callable[..., object], str]
    """The types that a rule applies to, its predicate and its error message."""


_DRAFT = "https://json-schema.org/draft/2020-12/schema"
_JSON_TYPES: dict[object, str] = {
    str: "string",
    int: "integer",
    float: "number",
    bool: "boolean",
    type(None): "null",
}
_TYPE_DESCRIPTIONS = {str: "text", int: "a whole number", float: "a number", bool: "true or false"}


def schema_of(kind: type) -> dict[str, object]:
    """Return a dataclass's JSON Schema (2020-12), which forbids unknown properties.

    Raises TypeError if a field's type has no JSON equivalent.
    """
    definitions: dict[str, object] = {}
    schema = {"$schema": _DRAFT, **_object_schema(kind, definitions)}
    return {**schema, "$defs": definitions} if definitions else schema


def load(kind: type[T], args: Mapping[str, object]) -> T:
    """Validate ``args`` and return a ``kind`` instance. InvalidParams lists every error."""
    errors: list[str] = []
    loaded = _load_object(kind, args, "", errors)
    if errors:
        raise InvalidParams("; ".join(errors))
    return typing.cast("T", loaded)


def _fields(kind: type) -> list[tuple[dataclasses.Field[object], object]]:
    """Return the ``__init__`` fields with their resolved types."""
    try:
        hints = typing.get_type_hints(kind)
    except NameError as exc:
        raise TypeError(f"{kind.__name__}: {exc}; define its types at the top level") from exc
    return [(field, hints[field.name]) for field in dataclasses.fields(kind) if field.init]


def _is_required(field: dataclasses.Field[object]) -> bool:
    missing = dataclasses.MISSING
    return field.default is missing and field.default_factory is missing


def _object_schema(kind: type, definitions: dict[str, object]) -> dict[str, object]:
    fields = _fields(kind)
    schema: dict[str, object] = {"type": "object"}
    text = (kind.__doc__ or "").strip()
    if text and not text.startswith(f"{kind.__name__}("):  # skip the generated docstring
        schema["description"] = " ".join(text.split())
    schema["properties"] = {
        field.name: _field_schema(field, hint, definitions) for field, hint in fields
    }
    schema["required"] = [field.name for field, _ in fields if _is_required(field)]
    schema["additionalProperties"] = False
    return schema


def _field_schema(
    field: dataclasses.Field[object], hint: object, definitions: dict[str, object]
) -> dict[str, object]:
    try:
        schema = _schema(hint, definitions)
    except TypeError as exc:
        raise TypeError(f"{field.name}: {exc}") from exc
    schema |= {name: value for name, value in field.metadata.items() if name in KEYWORDS}
    default: object = field.default
    if field.default_factory is not dataclasses.MISSING:
        default = field.default_factory()
    if default is not dataclasses.MISSING:
        schema["default"] = _to_json(default)
    return schema


def _schema(hint: object, definitions: dict[str, object]) -> dict[str, object]:
    origin, type_args = typing.get_origin(hint), typing.get_args(hint)
    if hint is object or hint is typing.Any:
        return {}
    if hint in _JSON_TYPES:
        return {"type": _JSON_TYPES[hint]}
    if origin is typing.Literal:
        return {"enum": list(type_args)}
    if origin in (typing.Union, types.UnionType):
        return _union(type_args, definitions)
    if hint is list or origin is list or (origin is tuple and type_args[1:] == (...,)):
        if not type_args:
            return {"type": "array"}
        return {"type": "array", "items": _schema(type_args[0], definitions)}
    if hint is dict:
        return {"type": "object"}
    if origin is dict and type_args[0] is str:
        return {"type": "object", "additionalProperties": _schema(type_args[1], definitions)}
    if _is_enum(hint):
        return {"enum": [member.value for member in hint]}
    if _is_dataclass(hint):
        if hint.__name__ not in definitions:
            definitions[hint.__name__] = {}  # placeholder for recursive types
            definitions[hint.__name__] = _object_schema(hint, definitions)
        return {"$ref": f"#/$defs/{hint.__name__}"}
    raise TypeError(f"{hint} cannot be expressed in JSON Schema: use str or another JSON type")


def _union(type_args: tuple[object, ...], definitions: dict[str, object]) -> dict[str, object]:
    if all(member in _JSON_TYPES for member in type_args):
        return {"type": [_JSON_TYPES[member] for member in type_args]}
    return {"anyOf": [_schema(member, definitions) for member in type_args]}


def _to_json(value: object) -> object:
    """Convert a default value to JSON types."""
    if isinstance(value, enum.Enum):
        return value.value
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {f.name: _to_json(getattr(value, f.name)) for f in dataclasses.fields(value)}
    if isinstance(value, list | tuple):
        members = typing.cast("list[object]", value)
        return [_to_json(member) for member in members]
    if isinstance(value, dict):
        named = typing.cast("dict[str, object]", value)
        return {name: _to_json(member) for name, member in named.items()}
    return value


def _load_object(kind: type, args: Mapping[str, object], path: str, errors: list[str]) -> object:
    """Return an instance of the dataclass ``kind``, or None if one of its fields is invalid."""
    fields = _fields(kind)
    names = [field.name for field, _ in fields]
    if unknown := sorted(set(args) - set(names)):
        valid_names = ", ".join(path + name for name in names) or "none"
        unknown_names = ", ".join(path + name for name in unknown)
        errors.append(f"unknown params: {unknown_names}; valid params: {valid_names}")
    values: dict[str, object] = {}
    errors_before = len(errors)
    for field, hint in fields:
        field_path = path + field.name
        if field.name not in args:
            if _is_required(field):
                errors.append(f"{field_path} is required")
            continue
        errors_before_field = len(errors)
        value = values[field.name] = _load(hint, args[field.name], field_path, errors)
        if len(errors) == errors_before_field:  # the rules apply only to a value of the right type
            errors += rule_violations(field_path, value, field.metadata)
    return kind(**values) if len(errors) == errors_before else None


def _load(hint: object, value: object, path: str, errors: list[str]) -> object:
    origin, type_args = typing.get_origin(hint), typing.get_args(hint)
    if hint is object or hint is typing.Any:
        return value
    if origin in (typing.Union, types.UnionType):
        return _load_union(type_args, value, path, errors)
    if origin is typing.Literal:
        return _load_choice({member: member for member in type_args}, value, path, errors)
    if _is_enum(hint):
        return _load_choice({member.value: member for member in hint}, value, path, errors)
    if list in (hint, origin) or origin is tuple:
        return _load_list(type_args, value, path, errors, list if origin is not tuple else tuple)
    if dict in (hint, origin) or _is_dataclass(hint):
        return _load_mapping(hint, type_args, value, path, errors)
    return _load_scalar(hint, value, path, errors)


def _load_scalar(hint: object, value: object, path: str, errors: list[str]) -> object:
    """Validate a scalar. Some hosts send the integer 3 as 3.0."""
    if hint is int and isinstance(value, float) and value.is_integer():
        return int(value)
    if hint is float and type(value) is int:
        return value
    if type(value) is not hint:
        expected = next((text for kind, text in _TYPE_DESCRIPTIONS.items() if kind is hint), "null")
        errors.append(f"{path} must be {expected}, not {_short(value)}")
    return value


def _load_union(
    type_args: tuple[object, ...], value: object, path: str, errors: list[str]
) -> object:
    """Load a value as the first type that accepts it, or else report the first type's errors."""
    attempts: list[list[str]] = []
    for member in type_args:
        failed: list[str] = []
        loaded = _load(member, value, path, failed)
        if not failed:
            return loaded
        attempts.append(failed)
    errors += attempts[0] if value is not None else [f"{path} must not be null"]
    return value


def _load_choice(
    known: dict[object, object], value: object, path: str, errors: list[str]
) -> object:
    for member, loaded in known.items():
        # In Python, True == 1, but a boolean must not match a number.
        if member == value and isinstance(member, bool) is isinstance(value, bool):
            return loaded
    expected = ", ".join(str(member) for member in known)
    errors.append(f"{path} must be one of {expected}, not {_short(value)}")
    return value


def _load_list(
    type_args: tuple[object, ...], value: object, path: str, errors: list[str], kind: type
) -> object:
    if not isinstance(value, list):
        errors.append(f"{path} must be a list, not {_short(value)}")
        return value
    members = typing.cast("list[object]", value)
    if type_args:
        members = [
            _load(type_args[0], member, f"{path}[{n}]", errors) for n, member in enumerate(members)
        ]
    return kind(members)


def _load_mapping(
    hint: object, type_args: tuple[object, ...], value: object, path: str, errors: list[str]
) -> object:
    if not isinstance(value, dict):
        errors.append(f"{path} must be a mapping, not {_short(value)}")
        return value
    members = typing.cast("dict[str, object]", value)
    if _is_dataclass(hint):
        return _load_object(hint, members, f"{path}.", errors)
    if not type_args:
        return members
    return {
        name: _load(type_args[1], member, f"{path}.{name}", errors)
        for name, member in members.items()
    }


def _is_enum(hint: object) -> typing.TypeGuard[type[enum.Enum]]:
    return isinstance(hint, type) and issubclass(hint, enum.Enum)


def _is_dataclass(hint: object) -> typing.TypeGuard[type]:
    return isinstance(hint, type) and dataclasses.is_dataclass(hint)


def _short(value: object) -> str:
    """Return a value's ``repr``, shortened for a message.

    The value may be a secret, which only the host knows. The ellipsis lets the host recognize and
    mask a secret that was cut off.
    """
    text = repr(value)
    return text if len(text) <= 80 else text[:80] + "…"


def _has_min_length(value: str, bound: int) -> bool:
    return len(value) >= bound


def _has_max_length(value: str, bound: int) -> bool:
    return len(value) <= bound


def _matches(value: str, pattern: str) -> bool:
    try:
        return re.search(pattern, value) is not None
    except re.error:  # such as \p{L}, which only the host can evaluate
        return True


_NUMBER = (int, float)
_RULES: dict[str, Rule] = {
    "minimum": (_NUMBER, operator.ge, "must be at least {}"),
    "maximum": (_NUMBER, operator.le, "must be at most {}"),
    "exclusiveMinimum": (_NUMBER, operator.gt, "must be more than {}"),
    "exclusiveMaximum": (_NUMBER, operator.lt, "must be less than {}"),
    "minLength": (str, _has_min_length, "must have at least {} characters"),
    "maxLength": (str, _has_max_length, "must have at most {} characters"),
    "pattern": (str, _matches, "must match {}"),
    "minItems": ((list, tuple), _has_min_length, "must have at least {} items"),
    "maxItems": ((list, tuple), _has_max_length, "must have at most {} items"),
}
_NOTES = ("description", "title", "examples", "format", "deprecated", "writeOnly")
KEYWORDS = frozenset({*_RULES, *_NOTES})


def rule_violations(path: str, value: object, metadata: Mapping[str, object]) -> list[str]:
    """Return an error message for each rule that the value breaks."""
    broken: list[str] = []
    for name, bound in metadata.items():
        if name not in _RULES:
            continue
        applies_to, is_met, message = _RULES[name]
        if isinstance(value, applies_to) and not is_met(value, bound):
            broken.append(f"{path} {message.format(bound)}, not {_short(value)}")
    return broken
