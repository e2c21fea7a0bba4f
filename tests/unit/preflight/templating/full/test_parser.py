"""The expensive tests of ``../ci/test_parser.py``."""

from __future__ import annotations

import contextlib

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from preflight.errors import PreflightError
from preflight.templating.dialect import Dialect
from preflight.templating.parser import VALUES, parse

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
