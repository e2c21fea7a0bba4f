r"""Evaluate the patterns of a plugin's JSON Schema with ``regex``, under a time limit.

jsonschema uses ``re``, which has no timeout and lacks ``\p{L}``, so the keywords that read patterns
are replaced. A pattern may still be unreadable, since schemas are written for JavaScript. Whether
it matches is then *undecided*, which must never cause a refusal. Assuming a match is not enough:
``not`` would turn that into an error. So each undecided match is counted, and the keywords that
can fail because something matched give way if the count has grown while they were evaluated.
"""

# ruff: noqa: ANN401  # jsonschema's keyword functions are untyped

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Any, TypeAlias, cast

from jsonschema import Draft202012Validator, FormatChecker
from jsonschema.exceptions import ValidationError

from preflight.events.masking.excerpts import excerpt
from preflight.parsing.regexes import compile_regex

_PATTERN_S = 0.5  # per match; a reasonable pattern takes microseconds

_Node: TypeAlias = Mapping[str, Any]
_Errors: TypeAlias = Iterable[ValidationError]
_Keyword: TypeAlias = Callable[[Any, Any, Any, _Node], _Errors]
_STANDARD = cast("Mapping[str, _Keyword]", Draft202012Validator.VALIDATORS)


class SchemaPatterns:
    """The patterns of one schema. ``unreadable`` maps those that are ignored to the reason."""

    def __init__(self) -> None:
        self.unreadable: dict[str, str] = {}
        self._undecided = 0

    def format_checker(self) -> FormatChecker:
        """Return a checker for the schema itself, which notes a bad pattern but accepts it."""
        checker = FormatChecker(())
        checker.checkers.update(Draft202012Validator.FORMAT_CHECKER.checkers)
        checker.checks("regex")(self._record_if_unreadable)
        return checker

    def keywords(self) -> dict[str, _Keyword]:
        """Return the replacements for jsonschema's keywords."""
        return {
            "pattern": self._pattern,
            "patternProperties": self._pattern_properties,
            "additionalProperties": self._additional_properties,
            "unevaluatedProperties": self._unevaluated_properties,
            "if": self._if,
            "oneOf": self._one_of,
            **{
                name: partial(self._if_decided, name)
                for name in ("not", "contains", "unevaluatedItems")
            },
        }

    def _record_if_unreadable(self, pattern: object) -> bool:
        if isinstance(pattern, str):
            try:
                compile_regex(pattern)
            except (ValueError, OverflowError, RecursionError) as exc:
                self.unreadable[pattern] = str(exc)
        return True

    def _matches(self, pattern: str, text: str) -> bool | None:
        """Return None if the pattern is unreadable. Raises ``TimeoutError``."""
        if pattern in self.unreadable:
            self._undecided += 1
            return None
        return compile_regex(pattern).search(text, timeout=_PATTERN_S) is not None

    def _matches_name(self, pattern: str, name: str) -> bool | None:
        try:
            return self._matches(pattern, name)
        except TimeoutError:
            self._undecided += 1
            return None

    def _pattern(self, _validator: Any, pattern: str, instance: Any, _schema: _Node) -> _Errors:
        try:
            if isinstance(instance, str) and self._matches(pattern, instance) is False:
                yield ValidationError(f"{excerpt(repr(instance))} does not match {pattern!r}")
        except TimeoutError:
            yield ValidationError(
                f"the pattern {pattern!r} takes more than {_PATTERN_S} s to match"
            )

    def _pattern_properties(
        self, validator: Any, rules: _Node, instance: Any, _schema: _Node
    ) -> _Errors:
        if validator.is_type(instance, "object"):
            for pattern, rule in rules.items():
                for name, value in instance.items():
                    if self._matches_name(pattern, name):
                        yield from validator.descend(value, rule, path=name, schema_path=pattern)

    def _with_names(self, validator: Any, instance: Any, schema: _Node) -> _Node:
        """Replace ``patternProperties`` with ``properties`` for the names that may match."""
        if "patternProperties" not in schema or not validator.is_type(instance, "object"):
            return schema
        rest = dict(schema)
        patterns = rest.pop("patternProperties")
        names = {
            name: True
            for name in instance
            if any(self._matches_name(pattern, name) is not False for pattern in patterns)
        }
        return {**rest, "properties": {**names, **schema.get("properties", {})}}

    def _additional_properties(
        self, validator: Any, rule: Any, instance: Any, schema: _Node
    ) -> _Errors:
        named = self._with_names(validator, instance, schema)
        return _STANDARD["additionalProperties"](validator, rule, instance, named)

    def _unevaluated_properties(
        self, validator: Any, rule: Any, instance: Any, schema: _Node
    ) -> _Errors:
        named = self._with_names(validator, instance, schema)
        try:
            return list(self._if_decided("unevaluatedProperties", validator, rule, instance, named))
        except re.error:  # jsonschema itself reads the patternProperties below allOf or $ref
            self._undecided += 1
            return []

    def _if(self, validator: Any, condition: Any, instance: Any, schema: _Node) -> _Errors:
        before = self._undecided
        branch = "then" if validator.evolve(schema=condition).is_valid(instance) else "else"
        if self._undecided == before and branch in schema:
            yield from validator.descend(instance, schema[branch], schema_path=branch)

    def _one_of(self, validator: Any, branches: Any, instance: Any, schema: _Node) -> _Errors:
        before = self._undecided
        errors = list(_STANDARD["oneOf"](validator, branches, instance, schema))
        # An error without a context says that several branches match.
        return [error for error in errors if error.context or self._undecided == before]

    def _if_decided(
        self, keyword: str, validator: Any, rule: Any, instance: Any, schema: _Node
    ) -> Iterator[ValidationError]:
        before = self._undecided
        errors = list(_STANDARD[keyword](validator, rule, instance, schema))
        if self._undecided == before:
            yield from errors
