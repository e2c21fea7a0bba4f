"""The values that a schema marks are found wherever the schema can describe them."""

from dataclasses import dataclass, field

import pytest

from preflight.plugins.schema_marks import SchemaMarks
from preflight_sdk.params import schema_of

SECRET = {"writeOnly": True}


@pytest.mark.parametrize(
    ("member", "value"),
    [
        (SECRET, 1234),
        (SECRET, {"deep": ["1234", True, None]}),
        ({"anyOf": [{"type": "null"}, {"format": "password"}]}, "1234"),
        ({"items": {"$ref": "#/$defs/secret"}}, ["1234"]),
        ({"$ref": "#hidden"}, "1234"),
        ({"prefixItems": [{}, SECRET]}, ["open", "1234"]),
        ({"properties": {"a": {}}, "additionalProperties": SECRET}, {"a": "open", "b": "1234"}),
        ({"patternProperties": {"^pin": SECRET}}, {"room": "open", "pin1": "1234"}),
        ({"$ref": "#/$defs/loop"}, "1234"),
    ],
)
def test_secrets_are_found_at_any_depth(member, value):
    loop = {"allOf": [{"$ref": "#/$defs/loop"}, SECRET]}
    definitions = {"secret": {"$anchor": "hidden", **SECRET}, "loop": loop}
    marks = SchemaMarks({"properties": {"it": member}, "$defs": definitions})
    assert list(marks.secrets({"it": value, "other": "open"})) == ["1234"]


def test_a_deprecated_branch_does_not_deprecate_the_param():
    mode = {"anyOf": [{"const": "old", "deprecated": True}, {"const": "new"}]}
    assert SchemaMarks({"properties": {"mode": mode}}).deprecation("p", {"mode": "new"}) is None


def test_the_sdk_declares_both_kinds_of_secret():
    @dataclass
    class Params:
        code: str = field(metadata=SECRET)
        entry: str = field(metadata={"format": "password"})

    marks, values = SchemaMarks(schema_of(Params)), {"code": "1234", "entry": "5678"}
    assert list(marks.secrets(values)) == ["1234", "5678"]
    assert list(marks.passwords(values)) == [(("code",), "1234"), (("entry",), "5678")]


@pytest.mark.parametrize(("pin", "found"), [(SECRET, ["1234"]), ({}, [])])
def test_an_unknown_key_is_secret_if_the_schema_has_secrets(pin, found):
    marks = SchemaMarks({"properties": {"pin": pin, "room": {}}, "additionalProperties": False})
    assert list(marks.secrets({"pni": "1234", "room": "east"})) == found
