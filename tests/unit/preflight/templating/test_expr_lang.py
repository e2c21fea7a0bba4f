"""Preflight 1.0 expressions keep their results; tests/interop compares with the real tool."""

from __future__ import annotations

import pytest

from preflight.errors import PreflightError
from preflight.templating.scope import Scope
from preflight.templating.template import (
    check_template,
    evaluate_condition,
    render,
    render_text,
)
from tests.support.expressions import MADE, VARS

SCOPE = Scope(
    vars=VARS, facts={"os": {"family": "linux", "name": "debian"}}, target={"name": "localhost"}
)


@pytest.mark.parametrize(("expression", "expected"), MADE.items())
def test_legacy_expression_keeps_its_result(expression: str, expected: str) -> None:
    assert render(f"<{{{{ {expression} }}}}>", SCOPE) == f"<{expected}>"


def test_legacy_syntax_works_in_conditions() -> None:
    assert evaluate_condition("{{ vars.n > 4 && !vars.e }}", SCOPE)
    assert not evaluate_condition("vars.f ? vars.e : vars.n", SCOPE)


def test_only_invalid_jinja_is_translated() -> None:
    both = "{{ not vars.n == 4 }} {{ vars.n == 5 && true }}"  # in 1.0, not binds before ==
    assert render(both, SCOPE) == "true true"


def test_not_and_filters_use_jinja_precedence() -> None:
    assert evaluate_condition("not vars.n == 4 && vars.f", SCOPE)
    assert evaluate_condition("'hello' == vars.s | lower && vars.f", SCOPE)
    assert evaluate_condition("vars.s.startswith('H') && vars.f", SCOPE)


def test_string_literals_are_not_translated() -> None:
    assert render("{{ `😀\"\\` + (vars.f ? '}' : '{') }}", SCOPE) == '😀"\\}'
    for text in ("'{x}'", "'{'", "'{0}'"):
        assert "unknown function 'duration'" in check_template(f"{{{{ duration({text}) }}}}")


def test_nil_is_null_unless_it_is_a_variable() -> None:
    assert evaluate_condition("vars.typo == nil and nil == env.CI and vars.e != nil", SCOPE)
    assert render_text("{% if none_such == nil %}a{% endif %}{{ nil }}", SCOPE) == "a"
    assert render("{{ nil }}", Scope(vars={"nil": "river"})) == "river"


def test_mixed_syntax_gets_a_hint() -> None:
    message = check_template("vars.s is defined && vars.f", condition=True)
    assert message.endswith("write 'and' for &&")
    assert "'and'" not in check_template("{{ vars.f && true }} {{ vars.s vars.f }}")


def test_unclosed_placeholders_parse_in_linear_time() -> None:
    for text in ("{{ a }" * 100_000, "{{" * 200_000, "{{ " * 100_000 + "}"):
        assert check_template(text)  # a quadratic scan would take an hour


def test_conditions_accept_unset_environment_variables() -> None:
    assert not evaluate_condition("{{ env.CI }}", SCOPE)
    assert evaluate_condition("not env.CI and env.CI != 'true'", SCOPE)
    assert render("{{ env.CI or 'by hand' }}", SCOPE) == "by hand"
    for expression in ("env.CI", "env.CI < 5", "env.CI startsWith 'x'"):
        with pytest.raises(PreflightError, match=r"env\.CI is not defined: write env\.CI \|"):
            render(f"{{{{ {expression} }}}}", SCOPE)
