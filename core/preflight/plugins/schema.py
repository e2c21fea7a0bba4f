"""Validate params against a plugin's JSON Schema (2020-12) before sending them.

A plugin may declare a schema for its params and its config in the handshake. :class:`Schema` does
two things with it. ``fit`` converts values whose type is merely wrong, such as "80" for an integer,
as a built-in module would. ``violations`` turns the remaining errors into messages. Before a run,
``early_violations`` does both, and ignores the errors that depend on unrendered templates.

The schema is untrusted: external references are never loaded, and patterns have a timeout. A schema
whose ``additionalProperties`` is ``true`` at the top level is not enforced at all.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Protocol, cast

import msgspec

from preflight.events.masking.process_secrets import PROCESS_SECRETS
from preflight.parsing.nested import json_pointer
from preflight.parsing.suggest import did_you_mean
from preflight.project.schema import SAFEGUARDS, is_lone_template, matching_branch_errors
from preflight.templating.scope import REFERENCE
from preflight.templating.template import has_template

if TYPE_CHECKING:
    from jsonschema.exceptions import ValidationError

_MAX_SHOWN = 50
# Keywords that can be checked before the templates in a value are rendered.
_STRUCTURAL_KEYWORDS = frozenset(
    ("type", "required", "additionalProperties", "minItems", "maxItems")
)
_SCALARS: dict[object, type] = {"integer": int, "number": float, "boolean": bool, "string": str}
_TYPE_KEYWORDS = ("type", "enum", "const")
_MEMBER_KEYWORDS = ("properties", "additionalProperties", "patternProperties")
_UNSET = object()
_MAX_CHARS = 300  # per violation message


class _Validator(Protocol):
    def iter_errors(self, instance: object) -> Iterable[ValidationError]: ...


class InvalidSchemaError(Exception):
    """The plugin's schema is invalid, so params cannot be validated against it."""


class Schema:
    """A compiled schema. Raises :class:`InvalidSchemaError`.

    ``ignored_patterns`` describes each pattern that cannot be evaluated.
    """

    def __init__(self, schema: Mapping[str, object]) -> None:
        self._is_enforced = schema.get("additionalProperties") is not True
        self._validator, self.ignored_patterns = _validator(dict(schema))

    def violations(self, args: Mapping[str, object], *, templates: bool = False) -> list[str]:
        """Return a message, with its JSON Pointer, for each violation.

        With ``templates``, a value that consists of one template matches any type.
        """
        errors = self._errors(args)
        lines = [line for error in errors for line in _explain(error, templates=templates)]
        hidden = len(lines) - _MAX_SHOWN
        return lines if hidden <= 0 else [*lines[:_MAX_SHOWN], f"and {hidden} more"]

    def early_violations(self, args: Mapping[str, object]) -> list[str]:
        """Return the violations that are certain before a run renders the templates."""
        return self.violations(self.fit(args), templates=True)

    def fit(self, args: Mapping[str, object]) -> Mapping[str, object]:
        """Convert the values that the schema rejects, as for a built-in module.

        Text, numbers and booleans become each other. An optional text that cannot be empty is left
        out if it is.
        """
        by_path: dict[tuple[str | int, ...], list[ValidationError]] = {}
        for error in _leaves(self._errors(args)):
            by_path.setdefault(tuple(error.absolute_path), []).append(error)
        for path, errors in by_path.items():
            if (value := _converted(errors)) is not None:
                args = cast("Mapping[str, object]", _replace(args, path, value))
            elif any(map(_is_unwanted_empty_text, errors)):
                args = self._without_optional(args, path)
        return args

    def _without_optional(
        self, args: Mapping[str, object], path: Sequence[str | int]
    ) -> Mapping[str, object]:
        """Return the params without the one at ``path``, unless it is required or a safeguard."""
        if not path or isinstance(path[-1], int) or path[-1] in SAFEGUARDS:
            return args
        rest = cast("Mapping[str, object]", _replace(args, path, _UNSET))
        is_required = any(
            error.validator == "required" and error.message.startswith(repr(path[-1]))
            for error in _leaves(self._errors(rest))
        )
        return args if is_required else rest

    def _errors(self, args: Mapping[str, object]) -> list[ValidationError]:
        sent = msgspec.to_builtins(args)  # encodes bytes as base64
        try:
            return list(self._validator.iter_errors(sent)) if self._is_enforced else []
        except Exception as exc:  # a dangling reference fails only when it is followed
            raise InvalidSchemaError(str(exc)) from exc


def _leaves(errors: Iterable[ValidationError]) -> Iterator[ValidationError]:
    """Yield the errors, replacing the error of a union with the errors of its branches."""
    for error in errors:
        yield from _leaves(error.context) if error.context else [error]


def _converted(errors: Sequence[ValidationError]) -> object:
    """Convert a rejected scalar to a type that its ``errors`` expect. Return None if that fails."""
    given = cast("object", errors[0].instance)
    if not isinstance(given, str | int | float):
        return None
    if not isinstance(given, str) and any(e.validator not in _TYPE_KEYWORDS for e in errors):
        return None  # as a string, a number would escape a limit such as maximum
    kinds = {kind for error in errors for kind in _expected_types(error)} - {type(given)}
    if str in kinds:
        return str(given).lower()  # True becomes "true"
    for kind in (int, float, bool):
        if kind in kinds:
            with suppress(msgspec.ValidationError, OverflowError):
                value = msgspec.convert(given, kind, strict=False)
                return value if math.isfinite(value) else None
    return None


def _expected_types(error: ValidationError) -> list[type | None]:
    if error.validator not in _TYPE_KEYWORDS:
        return []
    rule = cast("object", error.validator_value)
    allowed = cast("list[object]", rule) if isinstance(rule, list) else [rule]
    return [_SCALARS.get(each) if error.validator == "type" else type(each) for each in allowed]


def _is_unwanted_empty_text(error: ValidationError) -> bool:
    """Return whether a named param, unlike an entry of a map, is refused for being empty."""
    steps = [step for step in error.absolute_schema_path if step in _MEMBER_KEYWORDS]
    is_empty = cast("object", error.instance) == ""
    is_named = steps[-1:] == ["properties"]
    return is_empty and is_named and error.validator in ("enum", "minLength", "pattern")


def _replace(tree: object, path: Sequence[str | int], value: object) -> object:
    """Return a copy with ``value`` at ``path``, or without that member if it is ``_UNSET``."""
    if not path:
        return value if isinstance(tree, str | int | float) else tree  # not a binary secret
    step, *rest = path
    if isinstance(tree, Mapping):
        members = dict(cast("Mapping[object, object]", tree))
        members[step] = _replace(members[step], rest, value)
        return {name: member for name, member in members.items() if member is not _UNSET}
    items = list(cast("Iterable[object]", tree))
    items[int(step)] = _replace(items[int(step)], rest, value)
    return items


def _validator(schema: dict[str, object]) -> tuple[_Validator, list[str]]:
    """Return a validator, and the patterns that it ignores. Raises :class:`InvalidSchemaError`."""
    # Imported here because it takes 0.1 s, and most runs have no plugins.
    from jsonschema import Draft202012Validator
    from jsonschema.exceptions import SchemaError
    from jsonschema.validators import extend  # pyright: ignore[reportUnknownVariableType]  # half typed

    from preflight.plugins.schema_patterns import SchemaPatterns

    patterns = SchemaPatterns()
    try:
        for ref in _references(schema):
            if not ref.startswith("#"):
                raise InvalidSchemaError(f"it contains the external reference {ref!r}")
        Draft202012Validator.check_schema(schema, format_checker=patterns.format_checker())
    except RecursionError:
        raise InvalidSchemaError("it is nested too deeply") from None
    except SchemaError as exc:
        raise InvalidSchemaError(f"at {_pointer(exc.absolute_path)}: {exc.message}") from exc
    extended = extend(Draft202012Validator, patterns.keywords())  # pyright: ignore[reportUnknownVariableType]
    # Otherwise a reference to the root would switch to jsonschema's own keywords.
    schema.pop("$schema", None)
    ignored = [
        _shortened(f"the pattern {pattern!r} cannot be evaluated: {reason}")
        for pattern, reason in patterns.unreadable.items()
    ]
    return cast("_Validator", extended(schema)), ignored


def _explain(error: ValidationError, *, templates: bool) -> list[str]:
    """Format a validation error, with a suggestion for a misspelled name.

    With ``templates``, errors that depend on an unrendered template are ignored.
    """
    path = list(error.absolute_path)
    instance = cast("object", error.instance)
    is_secret = isinstance(instance, str) and instance.startswith(REFERENCE)
    if templates and (is_secret or is_lone_template(instance)):
        return []
    schema = cast("Mapping[str, object]", error.schema)
    rejects_unknown_names = (
        error.validator == "additionalProperties"
        and "patternProperties" not in schema
        and schema["additionalProperties"] is False
    )
    if rejects_unknown_names:
        known = cast("Mapping[str, object]", schema.get("properties", {}))
        expected = f"; expected one of: {', '.join(known)}" if known else ""
        messages: list[str] = []
        for name in cast("Mapping[str, object]", instance):
            if name not in known:
                hint = did_you_mean(name, known) or expected
                messages.append(_shortened(f"at {_pointer([*path, name])}: unknown{hint}"))
        return messages
    if error.validator == "anyOf":
        branch = matching_branch_errors(error)
        if branch:
            return [message for child in branch for message in _explain(child, templates=templates)]
    if templates and error.validator not in _STRUCTURAL_KEYWORDS and has_template(instance):
        return []
    if error.validator == "required":
        # jsonschema reports each missing name separately, and only its message says which.
        missing = [
            name
            for name in cast("list[str]", error.validator_value)
            if error.message.startswith(repr(name))
        ]
        return [f"at {_pointer([*path, name])}: this required value is missing" for name in missing]
    return [f"at {_pointer(path)}: {_shortened(error.message)}{_remedy(error)}"]


def _remedy(error: ValidationError) -> str:
    """Say how to write a value that was probably meant to have the expected type."""
    value, expected = cast("object", error.instance), str(cast("object", error.validator_value))
    if error.validator != "type":
        return ""
    if not isinstance(value, str):
        return ""
    if "boolean" in expected:
        return "; only true and false are booleans"
    # This is not converted, because 0644 may be meant as octal.
    if re.fullmatch(r"0\d+", value) and ("integer" in expected or "number" in expected):
        return "; write a decimal number without leading zeros"
    return (
        "; {{ … | from_yaml }} turns a string like [a, b] into a list"
        if "array" in expected
        else ""
    )


def _shortened(message: str) -> str:
    """Elide the middle of a long message, keeping the rule at its end."""
    message = PROCESS_SECRETS.mask(message)
    if len(message) <= _MAX_CHARS:
        return message
    return f"{message[: _MAX_CHARS // 2]} … {message[-_MAX_CHARS // 2 :]}"


def _references(value: object) -> Iterator[str]:
    """Yield every ``$ref`` and ``$dynamicRef`` in a schema."""
    if isinstance(value, Mapping):
        for key, child in cast("Mapping[str, object]", value).items():
            if key in ("$ref", "$dynamicRef") and isinstance(child, str):
                yield child
            else:
                yield from _references(child)
    elif isinstance(value, list):
        for child in cast("list[object]", value):
            yield from _references(child)


def _pointer(path: Iterable[object]) -> str:
    """Return a JSON Pointer (RFC 6901), using ``/`` for the root."""
    return json_pointer(path) or "/"
