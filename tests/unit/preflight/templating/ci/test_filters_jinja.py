"""Filters give the same results as in Jinja, with positional and named arguments."""

import inspect
import json
import os
import random

import jinja2

from preflight.errors import PreflightError
from preflight.templating.parser import VALUES
from preflight.templating.template import Scope, render

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "300"))
JINJA = jinja2.Environment(undefined=jinja2.StrictUndefined)  # no HTML is rendered
TEXTS = ["", "a-a b", " Größe ß\n", "12", "-3.5", "0x1f", "it's <b> & a/b", "one two three four"]
NUMBERS = [0, 7, -2, 2.56, 1234.5, -0.5, 8080]
ROWS = [
    {"n": 2, "s": "b", "in": {"k": "X"}, "l": [3]},
    {"n": 1, "s": "B", "in": {"k": "a"}, "l": [1]},
    {"n": 2, "s": "a", "in": {"k": "x"}, "l": [2]},
]
LISTS = [[], [3, 1, 2.5, 1], ["b", "A", "a", "B"], [[2, "x"], [1, "y"]], ROWS]
MAPS = [{}, {"b": 1, "A": 3, "a": 2}, ROWS[0]]
ATTRIBUTES = [None, "n", "s", "in.k", "l.0", 0, "n,s", "absent"]
FLAGS = [True, False]
ARGUMENTS = {
    **dict.fromkeys(("boolean", "case_sensitive", "killwords", "reverse"), FLAGS),
    **dict.fromkeys(("old", "new", "d", "default_value"), ("", "a", "ß", ", ", 2, 0.5)),
    "attribute": ATTRIBUTES,
    "base": [2, 10, 16],
    "by": ["key", "value"],
    "chars": [None, "a ", "1"],
    "count": [None, -1, 0, 1],
    "default": [0, 7, "z"],
    "end": ["", "…"],
    "indent": [None, 0, 2, 40, "\t"],
    "leeway": [None, 0, 3],
    "length": [3, 9],
    "method": ["common", "ceil", "floor"],
    "precision": [-2, 0, 1, 20],
    "start": [0, 1.5],
}
TESTS = ["", "'odd'", "'gt', 1", "'eq', 'b'", "'in', [1, 'a']", "'string'", "'divisibleby', 2"]
# Booleans, lists and maps are left out where they become text, which is JSON here.
INPUTS_OF = {
    **dict.fromkeys(("abs", "round"), NUMBERS),
    **dict.fromkeys(("dictsort", "items"), MAPS),
    **dict.fromkeys(("format", "indent", "replace", "string"), TEXTS + NUMBERS),
    **dict.fromkeys(("groupby", "map", "rejectattr", "selectattr", "sum"), (*LISTS, ROWS)),
}
# These follow Ansible: test_like_ansible.py compares them.
LIKE_ANSIBLE = {"batch", "center", "e", "escape", "random", "safe", "slice", "wordwrap"}
FILTERS = sorted(set(VALUES.filters) & set(JINJA.filters) - LIKE_ANSIBLE)


def generate_arguments(rng, name):
    if name == "map":
        lookup = f"attribute={rng.choice(ATTRIBUTES)!r}"
        return rng.choice([lookup, f"{lookup}, default=5", "'first'", "'round', precision=1"])
    if name.startswith(("select", "reject")):
        attribute = repr(rng.choice(ATTRIBUTES[1:])) if name.endswith("attr") else ""
        return ", ".join(filter(None, [attribute, rng.choice(TESTS)]))
    parameters = inspect.signature(JINJA.filters[name]).parameters.values()
    arguments, by_name = [], False
    for parameter in (parameter for parameter in parameters if parameter.name in ARGUMENTS):
        by_name |= rng.random() < 0.4
        if not by_name or parameter.default is parameter.empty or rng.random() < 0.7:
            value = repr(rng.choice(ARGUMENTS[parameter.name]))
            arguments.append(f"{parameter.name}={value}" if by_name else value)
    return ", ".join(arguments)


def in_jinja(expression, value):
    result = JINJA.compile_expression(expression, undefined_to_none=False)(value=value)
    return json.loads(json.dumps(result, default=list))


def test_agrees_with_jinja():
    rng, compared = random.Random(1), 0
    while compared < INPUTS:
        name = rng.choice(FILTERS)
        value = rng.choice(INPUTS_OF.get(name, [*TEXTS, *NUMBERS, *LISTS, *MAPS]))
        expression = f"value | {name}({generate_arguments(rng, name)})"
        if name == "groupby":
            expression += rng.choice(
                ["", " | map(attribute='grouper')", " | map(attribute='list')"]
            )
        try:
            expected = in_jinja(expression, value)
        except (jinja2.TemplateError, TypeError, ValueError, AttributeError, AssertionError):
            continue
        if is_container_as_text(name, value, expected):
            continue
        try:
            actual = render(f"{{{{ {expression} }}}}", Scope(vars={"value": value}))
        except PreflightError as exc:
            actual = exc.message
        if name == "tojson":  # Jinja also sorts the keys and escapes HTML
            actual, expected = (layout(text) for text in (actual, expected))
        assert repr(actual) == repr(expected), (expression, value)
        compared += 1


def is_container_as_text(name, value, expected):
    has_containers = (isinstance(value, dict | list) and "{" in str(value)) or "[[" in str(value)
    is_text_filter = name in ("capitalize", "lower", "title", "trim", "upper", "urlencode", "join")
    return has_containers and is_text_filter and any(sign in expected for sign in "[{%")


def layout(text):
    indents = sorted(line[: -len(line.lstrip())] for line in text.splitlines())
    return json.dumps(json.loads(text), sort_keys=True), indents
