"""Validation of params against a plugin's JSON Schema."""

from __future__ import annotations

import pytest

from preflight.plugins.schema import InvalidSchemaError, Schema

_SCHEMA: dict[str, object] = {
    "$schema": "https://json-schema.org/draft/2020-12/schema",
    "type": "object",
    "required": ["path"],
    "additionalProperties": False,
    "properties": {
        "path": {"type": "string", "minLength": 1, "pattern": "^/", "description": "where"},
        "mode": {"enum": ["a", "b"], "default": "a"},
        "size": {"type": "integer", "minimum": 0, "exclusiveMaximum": 10},
        "tags": {"type": "array", "items": {"type": "string"}, "maxItems": 2},
        "env": {"anyOf": [{"type": "object", "additionalProperties": True}, {"type": "null"}]},
    },
}
_VALID_PARAMS: dict[str, object] = {
    "path": "/x",
    "mode": "b",
    "size": 9,
    "tags": ["t", ""],
    "env": {"A": 1},
}


def test_accepts_valid_params() -> None:
    schema = Schema(_SCHEMA)
    assert schema.violations(_VALID_PARAMS) == []
    assert schema.violations({"path": "/x", "env": None}) == []


def test_every_violation_is_listed_with_its_pointer() -> None:
    args: dict[str, object] = {
        "mode": "c",
        "size": 10,
        "tags": ["t", 1],
        "env": "no",
        "a/b": 1,
    }
    errors = "\n".join(Schema(_SCHEMA).violations(args))
    for pointer in ("/mode", "/size", "/tags/1", "/env"):
        assert f"at {pointer}: " in errors
    assert "at /path: this required value is missing" in errors
    assert "at /a~1b: unknown; expected one of: path, mode, size, tags, env" in errors


def test_suggests_a_similar_name() -> None:
    errors = Schema(_SCHEMA).violations({"path": "/x", "sizes": 1})
    assert errors == ["at /sizes: unknown; did you mean 'size'?"]


def test_explains_the_matching_any_of_branch() -> None:
    screen = {"type": "object", "required": ["name"], "properties": {"name": {"type": "string"}}}
    optional_screen = {"anyOf": [{"$ref": "#/$defs/Screen"}, {"type": "null"}]}
    schema = Schema({"properties": {"main": optional_screen}, "$defs": {"Screen": screen}})
    assert schema.violations({"main": {}}) == ["at /main/name: this required value is missing"]
    assert schema.violations({"main": {"name": 1}}) == ["at /main/name: 1 is not of type 'string'"]
    assert schema.violations({"main": 1}) == [
        "at /main: 1 is not valid under any of the given schemas"
    ]


def test_lone_template_matches_any_type() -> None:
    size = {"type": "object", "properties": {"size": {"type": "integer"}}}
    schema = Schema(
        {"properties": {"one": {"anyOf": [size, {"type": "null"}]}, "two": {"oneOf": [size, size]}}}
    )
    templated = {"size": "{{ vars.size }}"}
    assert schema.violations({"one": templated, "two": templated}, templates=True) == []
    assert len(schema.violations({"one": templated, "two": templated})) == 2
    assert len(schema.violations({"one": {"size": "x"}}, templates=True)) == 1


def test_embedded_template_matches_any_string() -> None:
    rules: dict[str, dict[str, object]] = {
        "path": {"type": "string", "pattern": "^/"},
        "mode": {"enum": ["a-1", "a-2"]},
        "size": {"type": "integer"},
        "tags": {"type": "array", "minItems": 2, "items": {"type": "string", "maxLength": 3}},
    }
    args: dict[str, object] = {
        "path": "{{ vars.home }}/x",
        "mode": "a-{{ vars.n }}",
        "size": "{{ vars.n }}px",
        "tags": ["{{ vars.n }}-long"],
    }
    errors = Schema({"properties": rules}).violations(args, templates=True)
    assert [message.partition(": ")[0] for message in errors] == ["at /size", "at /tags"]


def test_truncates_long_values() -> None:
    (errors,) = Schema({"properties": {"p": {"type": "string"}}}).violations({"p": ["x"] * 9999})
    assert len(errors) < 400
    assert errors.endswith("is not of type 'string'")


def test_rejects_excessive_nesting() -> None:
    deep: dict[str, object] = {}
    for _ in range(900):
        deep = {"not": deep}
    with pytest.raises(InvalidSchemaError, match="nested too deeply"):
        Schema(deep)


def test_braces_in_a_pattern_are_literal() -> None:
    schema = Schema({"type": "object", "properties": {"p": {"pattern": "-{d}"}}})
    assert not schema.violations({"p": "pc-{d}"})
    assert "does not match" in schema.violations({"p": "pc"})[0]


def test_slow_pattern_times_out() -> None:
    schema = Schema({"type": "object", "properties": {"p": {"pattern": "^(a|aa)+$"}}})
    (errors,) = schema.violations({"p": "a" * 5000 + "b"})
    assert "takes more than" in errors


@pytest.mark.parametrize(
    ("rule", "given", "sent"),
    [
        ({"type": "boolean"}, "false", False),
        ({"type": ["integer", "null"]}, "0", 0),
        ({"type": "number"}, "0.5", 0.5),
        ({"enum": [90, "auto"]}, "90", 90),
        (
            {"anyOf": [{"type": "array", "items": {"type": "integer"}}, {"type": "null"}]},
            ["1"],
            [1],
        ),
        ({"type": ["string", "integer"]}, "33", "33"),
        ({"type": "integer"}, "loud", "loud"),
        ({"type": "number"}, "nan", "nan"),
        ({"type": "string"}, 101, "101"),
        ({"type": ["string", "number"]}, True, "true"),
        ({"type": "array", "items": {"type": "string"}}, [1.5, "A"], ["1.5", "A"]),
        ({"enum": ["90", "auto"]}, 90, "90"),
        ({"type": "boolean"}, 1, True),
        ({"type": "integer"}, True, True),
        ({"type": "integer"}, 1.5, 1.5),
        ({"anyOf": [{"type": "integer", "maximum": 3}, {"type": "string"}]}, 5, 5),
        ({"properties": {"a": {"enum": ["x"]}, "b": {}}}, {"a": "", "b": ""}, {"b": ""}),
        ({"properties": {"a": {"minLength": 1}}, "required": ["a"]}, {"a": ""}, {"a": ""}),
        ({"properties": {"path": {"minLength": 1}}}, {"path": ""}, {"path": ""}),
        ({"additionalProperties": {"minLength": 1}}, {"a": ""}, {"a": ""}),
    ],
)
def test_values_are_converted_only_where_the_schema_needs_it(rule, given, sent) -> None:
    assert repr(Schema({"properties": {"p": rule}}).fit({"p": given})) == repr({"p": sent})


@pytest.mark.parametrize(
    ("kind", "value", "remedy"),
    [
        ("integer", "08", "without leading zeros"),
        ("boolean", "yes", "only true and false"),
        ("array", "[p,q]", "from_yaml"),
    ],
)
def test_near_miss_has_a_remedy(kind, value, remedy) -> None:
    assert remedy in Schema({"properties": {"p": {"type": kind}}}).violations({"p": value})[0]


def test_secret_is_validated_only_once_it_is_resolved() -> None:
    schema = Schema({"properties": {"pin": {"type": "integer"}}})
    assert not schema.violations({"pin": "secret:pin"}, templates=True)
    assert schema.violations({"pin": "secret:pin"})


_LETTERS = r"^\p{L}+$"
_UNREADABLE = r"^\u{1F600}[^]$"  # valid in JavaScript


@pytest.mark.parametrize("closing", ["additionalProperties", "unevaluatedProperties"])
def test_unicode_classes_work_in_values_and_names(closing: str) -> None:
    schema = Schema(
        {
            "$schema": _SCHEMA["$schema"],
            "properties": {"_name": {"pattern": _LETTERS}, "_child": {"$ref": "#"}},
            "patternProperties": {_LETTERS: {"type": "integer"}},
            closing: False,
        }
    )
    assert not schema.ignored_patterns
    assert not schema.violations({"_name": "Zoë", "größe": 1, "_child": {"_name": "Ж"}})
    for bad in ({"_name": "R2"}, {"größe": "x"}, {"_nmae": "a"}, {"_child": {"_name": "1"}}):
        assert len(schema.violations(bad)) == 1, bad


@pytest.mark.parametrize(
    ("rule", "value"),
    [
        ({"pattern": _UNREADABLE}, "a"),
        ({"not": {"pattern": _UNREADABLE}}, "a"),
        ({"oneOf": [{"pattern": _UNREADABLE}, {"type": "string"}]}, "a"),
        ({"if": {"pattern": _UNREADABLE}, "then": False, "else": False}, "a"),
        ({"contains": {"pattern": _UNREADABLE}, "maxContains": 1}, ["a", "b"]),
        ({"propertyNames": {"pattern": _UNREADABLE}}, {"a": 1}),
        ({"patternProperties": {_UNREADABLE: False}, "additionalProperties": False}, {"a": 1}),
        ({"patternProperties": {_UNREADABLE: False}, "unevaluatedProperties": False}, {"a": 1}),
        ({"not": {"patternProperties": {_UNREADABLE: False}}}, {"a": 1}),
        (
            {"allOf": [{"patternProperties": {_UNREADABLE: {}}}], "unevaluatedProperties": False},
            {"a": 1},
        ),
    ],
)
def test_unreadable_pattern_drops_only_itself(rule: dict[str, object], value: object) -> None:
    schema = Schema({"properties": {"p": rule}, "additionalProperties": False})
    assert len(schema.ignored_patterns) == 1
    assert schema.violations({"p": value}) == []
    assert schema.violations({"p": value, "zzz": 1}) == ["at /zzz: unknown; expected one of: p"]


def test_keywords_around_readable_patterns_still_refuse() -> None:
    rules = {
        "not": {"not": {"pattern": _LETTERS}},
        "one": {"oneOf": [{"pattern": _LETTERS}, {"type": "string"}]},
        "if": {"if": {"pattern": _LETTERS}, "then": {"maxLength": 0}},
        "else": {"if": {"pattern": "^1"}, "else": {"maxLength": 0}},
        "beside": {"pattern": _UNREADABLE, "maxLength": 0},
    }
    assert len(Schema({"properties": rules}).violations(dict.fromkeys(rules, "é"))) == len(rules)


def test_slow_pattern_for_names_times_out_and_refuses_nothing() -> None:
    schema = Schema({"patternProperties": {"^(a|aa)+$": False}, "additionalProperties": False})
    assert schema.violations({"a" * 5000 + "b": 1}) == []
