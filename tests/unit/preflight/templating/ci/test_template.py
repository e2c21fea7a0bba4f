from __future__ import annotations

import contextlib
import time
from typing import cast

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from preflight.errors import PreflightError, Reason
from preflight.templating.template import (
    Scope,
    check_template,
    evaluate_condition,
    render,
    render_text,
    required_vars,
)

SCOPE = Scope(
    vars={
        "n": 5,
        "f": True,
        "no": "false",
        "nothing": None,
        "items": ["a", "{{ vars.who }}"],
        "cfg": {"root": "/srv", "logs": "{{ vars.cfg.root }}/logs"},
        "greet": "hi {{ vars.who }}",
        "who": "Bo",
        "text": "5",
        "a": "{{ vars.b }}",
        "b": "{{ vars.c.d }}",
        "c": {"d": "{{ vars.a }}"},
        "own": "x{{ vars.own }}",
        "evil": "{{ facts.hostname }}",
    },
    facts={"hostname": "{{ vars.n }}", "os": {"name": "linux"}, "disks": [{"path": "/"}]},
    env={"HOME": "/root", "EVIL": "{{ vars.who }}"},
    target={"name": "web-1"},
)


def test_rendering_goes_through_lists_and_maps_but_not_keys() -> None:
    written = {"{{ vars.n }}": ["{{ vars.n }}", {"x": "{{ vars.who }}"}], "y": 1}
    assert render(written, SCOPE) == {"{{ vars.n }}": [5, {"x": "Bo"}], "y": 1}


@pytest.mark.parametrize(
    "text", ["{{ facts.hostname }}", "{{ vars.evil }}", "{{ env.EVIL }}", "x{{ env.EVIL }}"]
)
def test_text_from_a_target_is_never_rendered(text: str) -> None:
    assert "{{ vars." in cast("str", render(text, SCOPE))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{{ vars.nope }}", "vars.nope is not defined"),
        ("{{ facts.os.nam }}", "facts.os.nam is not defined; did you mean 'name'?"),
        ("{{ vars.nope.deep }}", "vars.nope.deep is not defined"),
        ("{{ env.NOPE }}", "env.NOPE is not defined: write env.NOPE | default('') where it may"),
        ("{{ foo }}", "vars.foo is not defined"),
        ("{{ item }}", "a loop's item only exists in a task with for_each"),
        ("{{ vars.n = 1 }}", "write == to compare"),
        ("{{ vars.n | uper }}", "unknown filter 'uper'; did you mean 'upper'?"),
        ("{{ vars.a }}", "circular variable reference: vars.a -> vars.b -> vars.c.d -> vars.a"),
        ("{{ vars.own }}", "circular variable reference: vars.own -> vars.own"),
        ("{{ vars.f ? 1 }}", "write CONDITION ? A : B"),
        ("{{ vars.f matches '^a' }}", "write A is search"),
        ("{{ vars.f && uper(vars.who) }}", "unknown function 'uper'"),
        ("{{ now() }}", "unknown function 'now'"),
        ("{{.Names}}", "for literal braces"),
        ("{{json .}}", "for literal braces"),
        ("{{ $labels.job }}", "for literal braces"),
        ("{{#if a}}", "for literal braces"),
        ("{{}}", "for literal braces"),
        ("a {{ b", "for literal braces"),
        ("a {{ b", "is not closed: add }}"),
        ("a {{ vars.n } {{ vars.n }}", "is not closed: add }}"),
        ("{{ }}", "xpected an expression"),
        ("{{ vars.n + 'a' }}", "unsupported operand"),
        ("{{ 'x' > 3 }}", "not supported between"),
        ("{{ vars.n / 0 }}", "division by zero"),
        ("{{ vars.items[9] }}", "item 9 of a list of 2 is not defined"),
        ("{{ vars.items[9].path }}", "'path' of item 9 of a list of 2 is not defined"),
        ("{{ vars.items | nosuch }}", "nosuch"),
        ("{{ vars.who.upper }}", "add () to call it"),
    ],
)
def test_render_errors_explain_the_cause(text: str, expected: str) -> None:
    with pytest.raises(PreflightError) as caught:
        render(text, SCOPE)
    assert caught.value.reason is Reason.TEMPLATE_ERROR
    assert expected in caught.value.message


@pytest.mark.parametrize(
    "text",
    [
        "{{ '\\ud800' }}",
        "x{{ '\\ud800' }}",
        "{{ ['\\ud800'] }}",
        "{{ {'\\ud800': 1} }}",
        "{{ vars.who if vars.who else '' }}{{ '\\ud800' }}",
    ],
)
def test_lone_surrogate_is_rejected(text: str) -> None:
    with pytest.raises(PreflightError, match="lone surrogate") as caught:
        render(text, SCOPE)
    assert caught.value.reason is Reason.TEMPLATE_ERROR


@pytest.mark.full_except(
    "{{ 10**(10**10) }}",
    "{{ '%9999999999d' % 1 }}",
    "{{ range(10**9) }}",
    "{{ [[1], [2]] | sum(start=[]) }}",
    "{{ vars.cfg.update({}) }}",
    "{{ '{0.__class__}'.format(1) }}",
    "{{ [0] * 10**9 }}",
    "{{ 1.5 | round(10**9, 'ceil') }}",
    "{{ 'x'.center(10**9) }}",
)
@pytest.mark.parametrize(
    "text",
    [
        "{{ ''.__class__ }}",
        "{{ ''['__class__'] }}",
        "{{ vars.__class__.__mro__ }}",
        "{{ [].__class__.__base__.__subclasses__() }}",
        "{{ vars.items.append(1) }}",
        "{{ vars.cfg.update({}) }}",
        "{{ self.__init__ }}",
        "{{ lipsum(1000000000) }}",
        "{{ cycler.__init__.__globals__ }}",
        "{{ '{0.__class__}'.format(1) }}",
        "{{ vars.items | attr('__class__') }}",
        "{{ vars.items | map(attribute='__class__') | list }}",
        "{{ range.__call__ }}",
        "{{ range(10**9) }}",
        "{{ range(100000) | map('string') | join | length * 10**9 }}x{{ 'x' * 10**9 }}",
        "{{ [0] * 10**9 }}",
        "{{ 1.5 | round(10**9, 'ceil') }}",
        "{{ [[1], [2]] | sum(start=[]) }}",
        "{{ range(99999) | map('replace', '1', 'x' * 99999) | join }}",
        "{{ range(99999) | map('replace', '1', 'x' * 99999) }}",
        "{{ vars.who * vars.items }}",
        "{{ 10**(10**10) }}",
        "{{ '%9999999999d' % 1 }}",
        "{{ 'x'.center(10**9) }}",
        "{{ 'x' | center(10**9) }}",
        "{{ 'x' | indent(10**9) }}",
        "{{ ('x' * 99999) | replace('x', 'y' * 99999) }}",
        "{{ " + "(" * 2000 + ")" * 2000 + " }}",
        "{{ " + "-" * 5000 + "1 }}",
    ],
)
def test_sandbox_rejects_unsafe_and_expensive_expressions(text: str) -> None:
    start = time.process_time()
    with pytest.raises(PreflightError):
        render(text, SCOPE)
    assert time.process_time() - start < 10


def test_exponential_variable_growth_is_limited() -> None:
    doubling: dict[str, object] = {
        f"v{level}": f"{{{{ vars.v{level + 1} }}}}{{{{ vars.v{level + 1} }}}}"
        for level in range(30)
    }
    with pytest.raises(PreflightError, match="characters"):
        render("{{ vars.v0 }}", Scope(vars={**doubling, "v30": "x" * 1000}))


def test_long_variable_chain_is_an_error() -> None:
    chain: dict[str, object] = {f"v{n}": f"{{{{ vars.v{n + 1} }}}}" for n in range(500)}
    with pytest.raises(PreflightError, match="deep"):
        render("{{ vars.v0 }}", Scope(vars={**chain, "v500": 1}))


def test_a_filter_cannot_change_the_vars() -> None:
    names: dict[str, object] = {"items": [3, 1, 2]}
    assert render("{{ vars.items | sort }}", Scope(vars=names)) == [1, 2, 3]
    assert names == {"items": [3, 1, 2]}


@pytest.mark.parametrize("when", ["", "vars.nope", "{{ vars.f }} and more", "vars.f }} {{ vars.f"])
def test_invalid_condition_is_an_error(when: str) -> None:
    with pytest.raises(PreflightError):
        evaluate_condition(when, SCOPE)


@pytest.mark.parametrize("end", ["\r\n", "\r", "\n"])
def test_line_endings_are_preserved(end: str) -> None:
    lines = f"a {{{{ vars.n }}}}{end}b{end}"
    assert render(lines, SCOPE) == f"a 5{end}b{end}"
    assert render(lines.replace("vars.n", "vars.n + 1"), SCOPE) == f"a 6{end}b{end}"
    block = f"{{% if vars.f %}}{end}{lines}{{% endif %}}{end}"
    assert render_text(block, SCOPE) == f"a 5{end}b{end}"


def test_loop_stops_at_the_output_limit() -> None:
    text = "{% for i in range(200) %}{{ 'x' * 100000 }}{% endfor %}{{ vars.nope }}"
    with pytest.raises(PreflightError, match="produces more than 16777216 characters"):
        render_text(text, SCOPE)  # the last name is never evaluated


def test_a_file_may_have_blocks_and_comments() -> None:
    text = "{# why #}\n{% for d in facts.disks %}\n- {{ d.path }}\n{% endfor %}\nend\n"
    assert render_text(text, SCOPE) == "- /\nend\n"
    assert render_text("{% if vars.no %}a{% else %}b{% endif %}", SCOPE) == "b"


@pytest.mark.parametrize(
    "text",
    [
        "{% for a in range(99999) %}{% for b in range(99999) %}{% endfor %}{% endfor %}",
        "{% macro f() %}{{ f() }}{% endmacro %}{{ f() }}",
        "{% include '/etc/passwd' %}",
        "{% import 'x' as y %}",
        "{% for a in vars.items recursive %}{{ loop(vars.items) }}{% endfor %}",
        "{% for a in vars.nope %}{% endfor %}",
        "{% if %}",
    ],
)
def test_limits_apply_to_template_files(text: str) -> None:
    with pytest.raises(PreflightError):
        render_text(text, SCOPE)


def test_loop_variables_are_available_but_not_rendered() -> None:
    scope = Scope(vars={"x": 1}, item={"item": {"n": "{{ vars.x }}"}, "index": 2})
    assert render("{{ item.n }}/{{ index }}", scope) == "{{ vars.x }}/2"
    assert render_text("{% if index == 2 %}{{ item.n }}{% endif %}", scope) == "{{ vars.x }}"
    assert evaluate_condition("index > 1", scope)
    with pytest.raises(PreflightError, match="item only exists"):
        render("{{ item }}", SCOPE)


def test_static_check_finds_syntax_errors_and_unknown_names() -> None:
    assert check_template("no braces && at all") == ""
    assert check_template("{{ vars.anything }}") == ""
    assert check_template("{{ index }}") == ""  # it may be a variable
    assert "one expression" in check_template("{{ vars.a }} x", condition=True)
    assert "write vars.a['my-own-x'] " in check_template("{{ vars.a.my-own-x }}")


def test_required_variables_are_listed() -> None:
    text = "{{ vars.a.b }} {{ vars['x'].y[0].z }} {{ vars.q | default(1) }} {{ facts.f }}"
    assert required_vars(text) == {("a", "b"), ("x", "y")}


@settings(max_examples=50, deadline=None)
@given(st.text("{}%# varsn.|'\"()+-*<>=!&abc0123456789[]", max_size=30))
def test_arbitrary_text_renders_or_raises_template_error(text: str) -> None:
    with contextlib.suppress(PreflightError):
        render("{{" + text + "}}", SCOPE)
    with contextlib.suppress(PreflightError):
        assert evaluate_condition(text, SCOPE) in (True, False)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{{ facts.os.famly }}", "facts.os.famly does not exist; did you mean 'family'?"),
        ("{{ 1 if target.nam == 'a' else 2 }}", "target.nam does not exist; did you mean 'name'?"),
        ("{{ facts['host'] }}", "facts.host does not exist; did you mean 'hostname'?"),
        ("{{ facts.gpu | default(0) }} {{ facts.gpu is defined }}", ""),
        ("{{ facts.disks[0].path }} {{ facts.env.HOME }} {{ facts.os.items() }}", ""),
    ],
)
def test_unknown_fact_is_found_statically(text: str, expected: str) -> None:
    assert check_template(text).endswith(expected)
    assert expected or not check_template(text)


def find_secret(name: str) -> str | None:
    return {"db": "p{{w}}", "my db": "odd"}.get(name)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("secret:db", "p{{w}}"),
        ("secret:my db", "odd"),
        ("secret:{{ vars.which }}", "p{{w}}"),
        ("{{ vars.whole }}", "p{{w}}"),
        ("{{ vars.within }}!", "user=p{{w}}!"),
        ("x{{ secret('db') }}", "xp{{w}}"),
        ('{{ secret("db") | upper }}', "P{{W}}"),
        ("secret: 42", "secret: 42"),
        ("secret:", "secret:"),
        ("x secret:db", "x secret:db"),
    ],
)
def test_secret_is_inserted_verbatim(text: str, value: str) -> None:
    names = {"which": "db", "whole": "secret:db", "within": "user={{ secret('db') }}"}
    scope = Scope(vars=names, secret=find_secret)
    assert render({"a": [text]}, scope) == {"a": [value]}


@pytest.mark.parametrize("text", ["secret:db", "{{ secret('db') }}", "{{ secret }}"])
def test_secrets_are_not_decrypted_outside_a_run(text: str) -> None:
    with pytest.raises(PreflightError, match="secret"):
        render(text, Scope())


def test_a_bare_name_is_the_variable_of_that_name() -> None:
    variables = {"who": "Bo", "list": [1, 2], "deep": {"a": "{{ who }}"}, "one": "outside"}
    names = Scope(vars=variables, item={"item": 3})
    assert render("{{ who }}", names) == "Bo"
    assert render("{{ deep.a }}: {{ list | length + item }}", names) == "Bo: 5"
    assert evaluate_condition("who == 'Bo' and list", names)
    assert not evaluate_condition("no", names)
    text = "{% for one in list %}{{ one }}{{ who }} {% endfor %}{{ one }}"
    assert render_text(text, names) == "1Bo 2Bo outside"
    with pytest.raises(PreflightError, match=r"vars.whi is not defined; did you mean 'who'\?"):
        render("{{ whi }}", names)


def test_concatenated_map_is_json() -> None:
    scope = Scope(vars={"map": {"k": "v"}, "maps": [{"k": "{{ vars.map.k }}"}]})
    assert render("{{ 'is ' ~ vars.map }}", scope) == 'is {"k": "v"}'
    assert render("{{ vars.maps | upper }}", scope) == '[{"K": "V"}]'


WORDS = Scope(
    vars={
        **{"lang": "no", "cec": "off", "volume": "0", "usual": "en", "loud": 70, "empty": ""},
        **{"flag": "false", "other": "true", "yes": True},
    }
)


@pytest.mark.parametrize(
    "when",
    ["cec or usual", "yes and (cec or lang or loud) and yes", "((cec or usual) if yes else 0)"],
)
def test_or_skips_a_false_word_in_a_condition(when):
    assert evaluate_condition(when, WORDS)
    assert render_text("{% if " + when + " %}x{% endif %}", WORDS) == "x"
