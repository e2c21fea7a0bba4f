from __future__ import annotations

import contextlib

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from preflight.errors import PreflightError
from preflight.templating.dialect import Dialect
from preflight.templating.parser import VALUES, check_template_file, parse

_PIECES = st.sampled_from(
    [
        *(
            "{",
            "}",
            " ",
            "\n",
            "a.b",
            "{{",
            "}}",
            "{{ vars.who }}",
            "{{item}}",
            "{{\nfacts . os }}",
        ),
        *("{{ vars.if.not_.A1 }}", "{{- vars.x -}}", "{{ vars.a.0 }}", "{{ true }}", "{{ env.é }}"),
    ]
)


@settings(max_examples=300, deadline=None)
@given(st.lists(_PIECES, max_size=5))
def test_fast_path_builds_the_same_tree_as_jinja(pieces: list[str]) -> None:
    text = "".join(pieces)
    with contextlib.suppress(PreflightError):  # invalid syntax or an unknown name
        assert parse(text, condition=False, names=("item",)) == VALUES.parse(text)


@pytest.mark.parametrize("word", ["folder", "a.b", "if_.not", "android", "item", "item.name"])
def test_bare_variable_uses_the_fast_path(word: str, monkeypatch: pytest.MonkeyPatch) -> None:
    jinja_tree = parse(f"{{{{ ({word}) }}}}/x", condition=False, names=("item",))
    monkeypatch.setattr(Dialect, "parse", lambda *_: pytest.fail("the fast path was not used"))
    assert parse(f"{{{{ {word} }}}}/x", condition=False, names=("item",)) == jinja_tree


@pytest.mark.parametrize("word", ["true", "None"])
def test_keywords_are_not_variables(word: str) -> None:
    assert parse(f"{{{{ {word} }}}}", condition=False) == VALUES.parse(f"{{{{ {word} }}}}")


@pytest.mark.parametrize("word", ["item", "index"])
def test_loop_names_are_variables_outside_a_loop(word: str) -> None:
    assert parse(f"{{{{ {word} }}}}", condition=False) == VALUES.parse(f"{{{{ vars.{word} }}}}")


def test_constant_expression_error_has_a_line_number() -> None:
    assert check_template_file("{{ 'x'.a or 1 }}", ()) == (1, "'a' of a string is not defined")
