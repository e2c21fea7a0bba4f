"""An ``-e`` value takes the type of the variable that it overrides."""

import pytest

from preflight.project.variables import parse_override


@pytest.mark.parametrize(
    ("old", "text", "expected"),
    [
        (True, "no", False),
        (True, "False", False),
        (False, "On", True),
        (True, "0", 0),
        (True, "auto", "auto"),
        ("de", "no", "no"),
        (["a"], '["anna","ben"]', ["anna", "ben"]),
        (["a"], "[1.10, 2, no]", ["1.10", 2, "no"]),
        (["a"], "[]", []),
        (["a"], "[*.log]", "[*.log]"),
        (["a"], "ben", "ben"),
        ("a", "[a, b]", "[a, b]"),
    ],
)
def test_override_keeps_the_type(old: object, text: str, expected: object) -> None:
    assert repr(parse_override(f"x={text}", {"x": old})) == repr({"x": expected})
