"""The expensive tests of ``../ci/test_template.py``."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from preflight.errors import PreflightError
from preflight.templating.template import Scope, evaluate_condition, render
from tests.unit.preflight.templating.ci.test_template import SCOPE, WORDS


def test_lists_that_share_their_items_are_bounded() -> None:
    levels = range(12)
    shared: dict[str, object] = {f"v{n}": [f"{{{{ vars.v{n + 1} }}}}"] * 10 for n in levels}
    for text in ("{{ vars.v0 }}", "x{{ vars.v0 }}", "{{ vars.v0 | string }}"):
        with pytest.raises(PreflightError, match="characters"):
            render(text, Scope(vars={**shared, f"v{len(levels)}": "x"}))


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("plain", "plain"),
        ("{{ vars.n }}", 5),
        ("{{ vars.f }}", True),
        ("{{ vars.nothing }}", None),
        ("{{ vars.text }}", "5"),
        ("{{ 5 }}", 5),
        ("{{ vars.items }}", ["a", "Bo"]),
        ("{{ vars.cfg }}", {"root": "/srv", "logs": "/srv/logs"}),
        ("{{ vars.greet }}", "hi Bo"),
        ("n={{ vars.n }} f={{ vars.f }} z={{ vars.nothing }}.", "n=5 f=true z=."),
        ("{{ vars.items }}\n", '["a", "Bo"]\n'),
        ("{{ vars.f and 'on' or 'off' }}", "on"),
        ("{{ 'on' if vars.no else 'off' }}", "off"),
        ("{{ vars.n == vars.text }}", True),
        ("{{ [{'n': 1}, {'n': 2}] | sum(attribute='n') }}", 3),
        ("{{ [{'n': 1}, {'n': 2}] | join(', ', attribute='n') }}", "1, 2"),
        ("{{ vars.text > 4 }}", True),
        ("{{ vars.items | join('-') }}", "a-Bo"),
        ("{{ vars['n'] + 1 }}", 6),
        ("{{ '-' * 3 }}", "---"),
        ("{{ [1, 2.5] | sum }}", 3.5),
        ("{{ 1.26 | round(1) }}", 1.3),
        ("{{ 1.21 | round(1, 'ceil') }}", 1.3),
        ("{{ [1, true] | join(', ') }}", "1, true"),
        ("{{ vars.who | replace('B', 'M') }}", "Mo"),
        ("{{ vars.cfg | tojson }}", '{"root": "/srv", "logs": "/srv/logs"}'),
        ("{{ vars.nope.deep | default('d') }}", "d"),
        ("{{ facts.disks[0].path }}", "/"),
        ("{{ target.name }}", "web-1"),
        ("{{ env.HOME }}", "/root"),
        ("{{ vars.n in [4, 5] }}", True),
        ("${#name} {% x %} {#c#} {{ vars.n }}", "${#name} {% x %} {#c#} 5"),
        ("{{ '{{' }}", "{{"),
    ],
)
def test_renders_expected_value(text: str, value: object) -> None:
    result = render(text, SCOPE)
    assert result == value
    assert type(result) is type(value)


@settings(max_examples=50, deadline=None)
@given(st.text(max_size=40))
def test_facts_are_inserted_verbatim(fact: str) -> None:
    scope = Scope(vars={"v": "{{ facts.x }}"}, facts={"x": fact})
    assert render(["{{ facts.x }}", "<{{ vars.v }}>"], scope) == [fact, f"<{fact}>"]


@pytest.mark.parametrize(
    ("when", "expected"),
    [
        (None, True),
        (True, True),
        (False, False),
        ("vars.f", True),
        ("{{ vars.f }}", True),
        ("vars.no", False),
        ("not vars.no", True),
        ("vars.f and vars.no", False),
        ("vars.no or vars.f", True),
        ("facts.os.name == 'linux'", True),
        ("facts.os.name in ['windows', 'darwin']", False),
        ("vars.text == 5", True),
        ("vars.text != 5", False),
        ("vars.f == 'true'", True),
        ("1 < vars.n < 9", True),
        ("vars.nope is defined", False),
        ("false", False),
        ("0", False),
        ("vars.items", True),
    ],
)
def test_condition_truth_values(when: str | bool | None, expected: bool) -> None:
    assert evaluate_condition(when, SCOPE) is expected


@pytest.mark.parametrize(
    ("operator", "test", "expected"), [("or", "==", True), ("and", "!=", False)]
)
def test_long_chain_of_conditions(operator, test, expected):
    when = f" {operator} ".join(f"vars.n {test} {number}" for number in range(40, 0, -1))
    assert evaluate_condition(when, SCOPE) is expected


@pytest.mark.parametrize(
    ("expression", "value"),
    [
        ("[lang or 'en', cec or 'on', volume or 70]", ["no", "off", "0"]),
        ("[lang or usual, volume or loud, lang or 'e' ~ 'n']", ["no", "0", "no"]),
        ("[flag or 'true', flag or other, lang or 'yes']", ["false", "true", "no"]),
        ("[empty or 'en', 0 or 70, none or 'en', env.PREFLIGHT_UNSET or 1]", ["en", 70, "en", 1]),
        ("[empty or cec or 'on', cec or empty or 'on']", ["off", "off"]),
        ("[flag and 'a' or 'b', empty or flag and 'a' or 'b']", ["b", "b"]),
        ("(lang or 'en') == 'no' and yes", True),
        # It also joins switches, which -e gives as strings.
        (
            "[flag or yes, cec or other, flag or false, flag and yes]",
            [True, "true", False, "false"],
        ),
    ],
)
def test_fallback_replaces_only_an_empty_value(expression, value):
    assert render("{{ " + expression + " }}", WORDS) == value
