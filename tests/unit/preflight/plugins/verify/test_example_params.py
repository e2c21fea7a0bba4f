"""Generation of example params from schemas."""

from __future__ import annotations

import pytest

from preflight.plugins.verify.example_params import example_params


def requiring(**schema: object) -> dict[str, object]:
    """Return a schema with one required param of this kind."""
    return {"type": "object", "required": ["a"], "properties": {"a": schema}}


@pytest.mark.parametrize(
    ("schema", "value"),
    [
        ({"type": "string"}, "example"),
        ({"type": "string", "pattern": "^/"}, "/srv/example"),
        ({"type": "string", "minLength": 9}, "examplexx"),
        ({"type": "string", "format": "date"}, "2026-01-31"),
        ({"type": "string", "default": "x"}, "x"),
        ({"type": "string", "examples": ["Lobby"]}, "Lobby"),
        ({"enum": ["polite", "late"]}, "polite"),
        ({"const": 7}, 7),
        ({"type": "integer", "minimum": 3}, 3),
        ({"type": "number", "exclusiveMinimum": 0}, 1),
        ({"type": "number", "maximum": 0.5}, 0.5),
        ({"type": "boolean"}, True),
        ({"type": ["null", "integer"]}, 1),
        ({"type": "array", "items": {"type": "string"}, "minItems": 2}, ["example", "example"]),
        ({"anyOf": [{"type": "integer"}, {"type": "null"}]}, 1),
        ({}, "example"),
        (requiring(type="string"), {"a": "example"}),
    ],
)
def test_generates_each_type(schema: dict[str, object], value: object) -> None:
    assert example_params(requiring(**schema)) == {"a": value}


@pytest.mark.parametrize(
    "schema",
    [
        {"pattern": "^https?://"},
        {"format": "uri"},
        {"format": "hostname"},
        {"format": "email"},
        {"pattern": "@"},
        {"pattern": r"^[a-z]+\.[a-z]+$"},
    ],
)
def test_generated_addresses_are_reserved(schema: dict[str, object]) -> None:
    generated = str((example_params(requiring(type="string", **schema)) or {})["a"])
    assert generated.rstrip("/").endswith(".invalid")


def test_reference_is_followed() -> None:
    schema = {**requiring(**{"$ref": "#/$defs/a~1b"}), "$defs": {"a/b": {"type": "integer"}}}
    assert example_params(schema) == {"a": 1}


def test_omits_optional_params() -> None:
    assert example_params({"properties": {"a": {"type": "string"}}, "required": []}) == {}


@pytest.mark.parametrize(
    "schema",
    [
        requiring(type="string", pattern="^%%$"),
        requiring(type="string", pattern="("),
        requiring(**{"$ref": "#/properties/a"}),
        requiring(**{"$ref": "http://example.org/schema"}),
        {"type": "objekt"},
        {"required": 7},
    ],
)
def test_returns_none_for_unsupported_schemas(schema: dict[str, object]) -> None:
    assert example_params(schema) is None


def test_does_not_fetch_external_references(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("urllib.request.urlopen", lambda *_: pytest.fail("it was fetched"))
    schema = {**requiring(type="string"), "not": {"$ref": "https://example.invalid/schema"}}
    assert example_params(schema) is None


def test_unicode_class_gets_an_example():
    schema = {
        "required": ["code"],
        "properties": {"code": {"type": "string", "pattern": r"^\p{Lu}+$"}},
    }
    assert example_params(schema) == {"code": "EXAMPLE"}
