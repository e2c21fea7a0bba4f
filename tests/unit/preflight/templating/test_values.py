"""Undefined values and comparisons."""

import pytest

from preflight.errors import PreflightError
from preflight.templating.inputs import Inputs
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition, render

SCOPE = Scope(
    vars={
        "turn": "{{ screen.turn }}",
        "screen": {"label": "a {{ turn }}"},
        "turns": ["{{ turn }}"],
        "cycle": "{{ cycle }}",
        "broken": "{{ 1 / 0 }}",
    }
)


@pytest.mark.parametrize("name", ["turn", "turn.angle", "screen.label", "turns"])
def test_variable_that_refers_to_an_undefined_one_is_undefined(name):
    assert render("{{ " + name + " | default('normal') }}", SCOPE) == "normal"
    assert not evaluate_condition(f"{name} is defined", SCOPE)


@pytest.mark.parametrize(
    "expression", ["turn", "screen", "turns ~ ''", "not turn", "turn == 1", "secret(turn)"]
)
def test_error_names_the_variable_that_is_really_missing(expression):
    with pytest.raises(PreflightError, match=r"vars\.screen\.turn is not defined"):
        render("{{ " + expression + " }}", SCOPE)


@pytest.mark.parametrize(("name", "expected"), [("cycle", "-> vars.cycle"), ("broken", "by zero")])
def test_default_does_not_hide_other_errors(name, expected):
    with pytest.raises(PreflightError, match=expected):
        render("{{ " + name + " | default(1) }}", SCOPE)


def test_default_in_an_action_does_not_hide_a_typo_in_its_input():
    action = Scope(inputs=Inputs(given={"url": "{{ typo }}"}), outer=SCOPE)
    with pytest.raises(PreflightError, match="typo is not defined"):
        render("{{ url | default('') }}", action)


def test_boolean_equals_its_localized_spelling():
    assert evaluate_condition("wipe == 'FALSCH' and wipe != 'WAHR'", Scope(vars={"wipe": False}))


def test_join_and_sum_follow_dotted_attributes():
    scope = Scope(vars={"rooms": [{"size": [1]}, {"size": [2]}]})
    text = "{{ rooms | join('+', 'size.0') }}={{ rooms | sum('size.0') }}"
    assert render(text, scope) == "1+2=3"
