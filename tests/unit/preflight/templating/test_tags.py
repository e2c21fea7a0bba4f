"""Block tags work in a task's strings and in variables, and other braces stay as written."""

import json

import pytest

from preflight.errors import PreflightError
from preflight.templating.tags import as_literal, from_literal
from preflight.templating.template import Scope, mentioned_vars, render, required_vars
from tests.support.command import preflight

SCOPE = Scope(
    vars={"on": True, "films": ["a", "b"], "flag": "{% if on %}-m{% endif %}"},
    facts={"hostname": "{% if on %}x{% endif %}"},
)
PAGE = "{% if open %}Welcome{% endif %} {% for %}"


@pytest.mark.parametrize(
    ("text", "result"),
    [
        ("{% for f in films %}\n{{ loop.index }}{{ f }}\n{% endfor %}\n", "1a\n2b\n"),
        ("${#x} {%Y} {% if on %}{#a#} {%s%}{% endif %}", "${#x} {%Y} {#a#} {%s%}"),
        ("{% set on = not on %}{{ on }} {% set n = 1 %}{{ n }}", "false 1"),
        ("{% if '%}' != '{%' %}a{% endif %}", "a"),
        ("{% raw %}{{ .Name }}{% if a %}{% endraw %}", "{{ .Name }}{% if a %}"),
        ("{{ '{% if a %}' }} {% block b %}", "{% if a %} {% block b %}"),
        ("{# ask {{ first }} #}\na\n  {# two\nlines #}\nb {#- c -#} c\n", "a\nbc\n"),
        ("${# } ${#} p{#menu{a:b} #} {# open", "${# } ${#} p{#menu{a:b} #} {# open"),
        ("{# {% if %} #}{% raw %}{# a #}{% endraw %}{{ '{# b #}' }}", "{# a #}{# b #}"),
        ("play {{ flag }}", "play -m"),
        ("{% if on %}{{ facts.hostname }}{% endif %}", "{% if on %}x{% endif %}"),
    ],
)
def test_rendering(text, result):
    assert render(text, SCOPE) == result
    assert render(as_literal(text), SCOPE) == from_literal(as_literal(text)) == text


@pytest.mark.parametrize("text", ["{% if on %}a", "a{% endfor %}", "{% include 'a' %}"])
def test_invalid_block_is_an_error(text):
    with pytest.raises(PreflightError):
        render(text, SCOPE)


def test_variables_in_tags_are_found():
    text = "{% for f in films %}{{ f }}{{ a.b }}{% endfor %}"
    assert (required_vars(text), mentioned_vars(text)) == ({("films",)}, {("films",), ("a", "b")})


def _project(folder, content, *, task=None, warnings=None):
    hosts = [{"name": "pc", "transport": "local", "vars": {"page": PAGE}}]
    config = {"inventory": {"hosts": hosts}, "warnings": warnings or {}}
    tasks = [
        {"file": {"dest": str(folder / "first"), "content": "a"}},
        {"file": {"dest": str(folder / "out"), "content": content}, **(task or {})},
    ]
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))


def test_unclosed_block_is_refused_before_any_change(tmp_path):
    _project(tmp_path, "{% if true %}a")
    outcome = preflight(tmp_path, "apply", "site.yml")
    assert (outcome.code, "endif" in outcome.err) == (2, True)
    assert not (tmp_path / "first").exists()


def test_fact_that_only_a_tag_reads_is_gathered(tmp_path):
    _project(tmp_path, "{% if facts.os.family and ansible_system %}known{% endif %}")
    assert preflight(tmp_path, "apply", "site.yml").code == 0
    assert (tmp_path / "out").read_text() == "known"


@pytest.mark.parametrize("place", ["task", "project", "run"])
def test_ignoring_the_name_keeps_tags_as_text(tmp_path, place):
    name = "inline_template_tag"
    task = {"ignore_warnings": [name]} if place == "task" else None
    warnings = {name: "ignore"} if place == "project" else None
    _project(tmp_path, PAGE + "{{ target.name }}{{ page }}", task=task, warnings=warnings)
    flags = ["--ignore-warning", name] if place == "run" else []
    outcome = preflight(tmp_path, "apply", "site.yml", *flags)
    assert outcome.code == 0, outcome
    assert (tmp_path / "out").read_text() == f"{PAGE}pc{PAGE}"


def test_review_of_the_tags_as_text_does_not_approve_the_rendered_task(tmp_path):
    """Release 0.16.0 bound the tags as text, as a check does that ignores the name."""
    _project(tmp_path, "{% if true %}a{% endif %}")
    flags = ["--save", "review.json", "--ignore-warning", "inline_template_tag"]
    assert preflight(tmp_path, "check", "site.yml", *flags).code == 0
    review = tmp_path / "review.json"
    review.write_text(review.read_text().replace('"inline_template_tag"', '"from_script"'))
    outcome = preflight(tmp_path, "apply", "--reviewed", "review.json")
    assert (outcome.code != 0, "refused" in outcome.out) == (True, True), outcome
    assert not (tmp_path / "first").exists()


FINAL_NEWLINES = {
    "a {% if on %}-m{% endif %}\n": "a -m\n",
    "a {% if not on %}-m{% endif %}\n\n": "a \n\n",
    "a\n{% if on %}\nb\n{% endif %}\n": "a\nb\n",
    "{% if on %}a{% endif %}\nb\n": "ab\n",
    "{% if on %}a{% endif %}": "a",
    "{% if not on %}\na\n{% endif %}\n": "",
}


def test_final_newline_after_a_tag_is_kept():
    assert {text: render(text, SCOPE) for text in FINAL_NEWLINES} == FINAL_NEWLINES
