from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from preflight_tui.views.plugins.schema_fields import Field, allows_extra_params, fields_of
from tests.support.nested import nested

SCHEMA: dict[str, object] = {
    "type": "object",
    "required": ["path", "server"],
    "additionalProperties": False,
    "$defs": {
        "Server": {
            "type": "object",
            "required": ["host"],
            "properties": {
                "host": {"type": "string", "pattern": "^[a-z]+$"},
                "next": {"$ref": "#/$defs/Server"},
            },
        }
    },
    "properties": {
        "path": {"type": "string", "minLength": 1, "description": "where"},
        "mode": {"enum": ["a", "b"], "default": "a"},
        "size": {"type": ["integer", "null"], "minimum": 0, "exclusiveMaximum": 10},
        "tags": {"type": "array", "items": {"type": "string"}, "maxItems": 3, "uniqueItems": True},
        "server": {"$ref": "#/$defs/Server", "description": "which"},
        "others": {"type": "array", "items": {"$ref": "#/$defs/Server"}},
        "either": {"anyOf": [{"type": "string"}, {"type": "object", "properties": {"x": {}}}]},
    },
}


def test_each_param_becomes_a_row() -> None:
    rows = {row.name: row for row in fields_of(SCHEMA)}
    assert rows["path"] == Field(
        name="path",
        type="string",
        required=True,
        constraint="1 or more characters",
        description="where",
    )
    assert (rows["mode"].type, rows["mode"].default) == ("string", '"a"')
    assert rows["mode"].constraint == 'one of "a", "b"'
    assert (rows["size"].type, rows["size"].constraint) == (
        "integer or null",
        "0 or more; below 10",
    )
    assert rows["tags"].type == "array of string"
    assert rows["tags"].constraint == "at most 3 items; no duplicates"
    assert (rows["server"].type, rows["server"].description) == ("object", "which")
    assert rows["server.host"].required
    assert rows["server.host"].constraint == "matches ^[a-z]+$"
    assert (rows["others"].type, rows["others[].host"].type) == ("array of object", "string")
    assert (rows["either"].type, rows["either.x"].type) == ("string or object", "any")
    assert not allows_extra_params(SCHEMA)


def test_recursive_schema_terminates() -> None:
    names = [row.name for row in fields_of(SCHEMA)]
    assert "server.next.next" in names
    assert max(name.count("next") for name in names) < 7


def test_recursive_array_has_a_type() -> None:
    own: dict[str, object] = {"$ref": "#/properties/a"}
    for raw in ({"type": "array", "items": own}, {"anyOf": [own, own]}, own):
        (row,) = fields_of({"properties": {"a": raw}})
        assert row.type


_JSON = nested(
    [None, True, 7, "", "string", "object"],
    ["properties", "items", "anyOf", "type", "enum", "required", "$ref"],
)


@given(st.dictionaries(st.sampled_from(["properties", "required", "x"]), _JSON))
def test_arbitrary_schema_does_not_crash(schema: dict[str, object]) -> None:
    assert isinstance(fields_of(schema), list)


def test_row_count_is_limited() -> None:
    params: dict[str, object] = {f"p{number}": {} for number in range(10_000)}
    rows = fields_of({"properties": params})
    assert rows[-1].description == "and more"
    assert len(rows) < 1000


def test_a_reference_at_the_top_is_followed():
    params = {"properties": {"path": {"type": "string"}}, "additionalProperties": False}
    definitions = {"Alias": {"$ref": "#/$defs/My%20Params"}, "My Params": params}
    schema = {"$ref": "#/$defs/Alias", "$defs": definitions}
    assert fields_of(schema) == [Field(name="path", type="string", required=False)]
    assert not allows_extra_params(schema)
    assert fields_of({"$ref": "#/$defs/Loop", "$defs": {"Loop": {"$ref": "#/$defs/Loop"}}}) == []
