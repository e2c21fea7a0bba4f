"""Template files render as in ansible-core: in a role exactly, elsewhere as the manual lists."""

import copy
from pathlib import Path

import pytest

from preflight.errors import PreflightError
from preflight.templating.scope import WITH_TAGS
from preflight.templating.template import (
    Scope,
    render,
    render_text,
    required_vars,
)

pytestmark = pytest.mark.xdist_group("like-ansible")  # run Ansible once

GUIDE = Path(__file__).parents[5] / "docs/reference/limits.md"
VARIABLES = {
    "name": "Größe <1> & it's",
    "lines": "one\n\ntwo",
    "volume": 70,
    "on": True,
    "off": False,
    "nothing": None,
    "word": "no",
    "films": ["day.mp4", "night.mp4"],
    "numbers": [3, 1, 2],
    "screens": [{"id": 1, "mode": "4k", "main": True}, {"id": 2, "mode": "hd", "main": False}],
    "player": {"url": "https://a.example:81/x?y=1", "keys": ["ä", "yes"], "ui": {"zoom": 1.5}},
}

# Only the templates of a role get these right.
ROLE_VARIABLES = {
    "option": "debug={{ on }} {{ films }}{{ nothing }}",
    "folded": "{{ off }}\n",
    "block": "{{ player | to_nice_yaml }}\n",
    "two_lines": "{{ on }}\r\n{{ off }}\r\n",
    "fallback": "{{ word or true }}",
    "tagged": "  {% if word %}{{ on }}{% endif %}\n",
    "collected": "{% set all = [] %}{% set _ = all.append(off) %}{{ all }}",
}


def here(text):
    return render_text(text, Scope(vars=VARIABLES))


def in_role(text):
    marked = {name: WITH_TAGS * ("{%" in text) + text for name, text in ROLE_VARIABLES.items()}
    return render_text(text, Scope(vars=VARIABLES | marked, in_roles=True))


def test_a_role_keeps_the_usual_rules_outside_its_template_files():
    scope = Scope(vars=VARIABLES | ROLE_VARIABLES, in_roles=True)
    assert (
        render("{{ option }} {{ not word }}", scope) == 'debug=true ["day.mp4", "night.mp4"] true'
    )


def test_header_gives_a_role_windows_line_endings():
    assert in_role("#jinja2: newline_sequence: '\\r\\n'\n{{ on }}\nb\n") == "True\r\nb\r\n"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("{{ lookup('file', 'a') }}", "send a file with 'src'"),
        ("{{ q('env', 'A') }}", "others may have no equivalent"),
        ("{% include 'a.j2' %}", "put the text of that file here"),
        ("{% from 'a.j2' import b %}", "import is not supported in templates: put the macros"),
        ("{{ name | ansible.utils.ipaddr }}", r"split\('/'\)"),
        ("{{ 60 | random }}", r"write random\(seed=target.name\)"),
        ("{{ typo }}", "typo is not defined"),
        ("{{ [typo] | join }}{{ 1 }}", "typo is not defined"),
        ("{{ typo | bool }}", "typo is not defined"),
        ("{{ 1 | to_nice_yaml(typo=1) }}", "to_nice_yaml has no argument 'typo': it takes indent"),
        ("{{ 'a' | comment(typo=1) }}", "comment has no argument 'typo': it takes style"),
        ("{% for _ in range(999) %}{{ 'a' * 99999 }}{% endfor %}", "more than"),
        ("{{ '7' % 2 }}", r"add \| int"),
        ("{{ typo.replace('a', 'b') }}", "typo is not defined"),
        ("{{ volume.replace('a', 'b') }}", r"no method replace\(\)"),
        ("{{ '{} {}'.format(1) }}", "no value for"),
        ("{{ '{:9999999999}'.format(1) }}", "at most 999 wide"),
        ("{{ namespace(a=1).b }}", "'b' of the namespace is not defined"),
        ("{{ namespace().__class__ }}", "not defined"),
        ("{{ screens | selectattr('typo') | length }}", "typo is not defined"),
        ("{{ range(999) | product(range(999)) }}", "more than"),
        ("{{ [1] | batch(10**9, 0) }}", "more than"),
        ("{% set a = [1] %}{% for _ in range(99) %}{{ a.extend(a) }}{% endfor %}", "more than"),
    ],
)
@pytest.mark.parametrize("rendered", [here, in_role])
def test_refusal_says_why(rendered, text, message):
    with pytest.raises(PreflightError, match=message):
        rendered(text)


def test_macro_calls_count_against_the_loop_limit(monkeypatch):
    monkeypatch.setattr("preflight.templating.limits._MAX_LOOPS", 100)
    with pytest.raises(PreflightError, match="limit of 100"):
        here("{% macro f(n) %}{{ f(n - 1) ~ f(n - 1) if n }}{% endmacro %}{{ f(9) }}")


@pytest.mark.parametrize(
    "call", ["films.append(1)", "facts.disks.pop()", "player.update(a=1)", "[item.a][0].pop()"]
)
def test_a_template_never_changes_a_variable(call):
    scope = Scope(vars=VARIABLES, facts={"disks": [1]}, item={"item": {"a": [1]}})
    before = copy.deepcopy((scope.vars, scope.facts, scope.item))
    with pytest.raises(PreflightError, match=r"cannot change a variable: .*copy\(\)"):
        render_text("{{ " + call + " }}", scope)
    assert (scope.vars, scope.facts, scope.item) == before


def test_names_of_functions_and_methods_stay_free_for_variables_and_keys():
    text = "{{ namespace }} {{ namespace(a=dict).a }} {{ app.update | default('never') }}"
    scope = Scope(vars={"namespace": "kiosk", "dict": "de", "app": {}})
    assert render_text(text, scope) == "kiosk de never"


def test_an_error_in_an_item_that_is_never_read_does_not_matter():
    scope = Scope(vars={"rows": [{"a": 1}, {}]})
    assert render("{{ rows | selectattr('a') | first }}", scope) == {"a": 1}
    assert render("{{ true | ternary(1, typo | map('upper')) }}", scope) == 1


def test_macros_and_calls_require_only_variables():
    text = "{% macro m(a) %}{{ a }}{% endmacro %}{{ m(dict(a=b.replace('x', c))) }}"
    assert required_vars(text, file=True) == {("b",), ("c",)}
