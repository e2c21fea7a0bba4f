"""Loop rendering matches plain rendering, and renders shared params only once."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TypeVar

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from preflight.errors import PreflightError, Reason
from preflight.templating.template import Scope, evaluate_condition, loop, render
from tests.support.nested import nested

T = TypeVar("T")
SCOPE = Scope(
    vars={"root": "/srv", "who": "{{ facts.name }}", "list": ["{{ vars.root }}", 1], "one": 1},
    facts={"name": "{{ item }}"},
)
NAMES = ("item", "index")
_TEXTS = [
    *("plain", "", "{{ item }}", "{{ vars.root }}/{{ item.n }}", "{{ vars.list }}"),
    *("{{ vars.who }}", "{{ index + vars.one }}", "{{ vars.nope }}", "x{{ item.nope }}"),
    *("{{ vars.list | join(',') }}", "{{ 'item' }}", "{{ item.n | default(index) }}"),
]
_VALUES = nested([None, True, False, -9, 5, *_TEXTS], "ab", most=2)
_ITEMS = st.lists(st.one_of(st.text(max_size=3), st.fixed_dictionaries({"n": st.integers()})))
_WHENS = st.sampled_from(
    [None, True, False, "vars.one", "index > 0", "item == 'a'", "vars.nope", "item.nope == 1"]
)


@given(st.dictionaries(st.sampled_from("pqr"), _VALUES), _WHENS, _ITEMS)
def test_loop_matches_plain_rendering(
    params: dict[str, object], when: str | bool | None, items: list[object]
) -> None:
    compiled = loop(params, when, scope=SCOPE, names=NAMES)
    for index, item in enumerate(items):
        loop_vars: dict[str, object] = {"item": item, "index": index}
        item_scope = msgspec.structs.replace(SCOPE, item=loop_vars)
        assert _outcome(compiled.is_enabled, loop_vars) == _outcome(
            partial(evaluate_condition, when), item_scope
        )
        assert _outcome(compiled.params, loop_vars) == _outcome(partial(render, params), item_scope)


def _outcome(function: Callable[[T], object], value: T) -> tuple[str, object]:
    try:
        return "value", function(value)
    except PreflightError as exc:
        return "error", exc.message


def test_item_independent_params_are_rendered_once() -> None:
    params: dict[str, object] = {
        "same": ["{{ vars.list }}"],
        "fixed": {"a": 1},
        "word": "{{ 'item' }} and item",
        "own": {"deep": ["{{ item }}"]},
        "place": "{{ index }}",
    }
    compiled = loop(params, None, scope=SCOPE, names=NAMES)
    assert compiled.shared == {"same", "fixed", "word"}
    first, second = (compiled.params({"item": item, "index": 0}) for item in "ab")
    assert first["same"] is second["same"]
    assert (first["own"], second["own"]) == ({"deep": ["a"]}, {"deep": ["b"]})


@pytest.mark.parametrize("name", ["item", "index"])
def test_variables_cannot_refer_to_the_loop_item(name: str) -> None:
    """Playbook validation does not see command-line variables."""
    scope = Scope(vars={"x": f"{{{{ {name} }}}}"})
    compiled = loop({"p": "{{ vars.x }}"}, None, scope=scope, names=NAMES)
    for index, item in enumerate("ab"):
        with pytest.raises(PreflightError, match=f"a loop's {name} only exists") as caught:
            compiled.params({"item": item, "index": index})
        assert caught.value.reason is Reason.TEMPLATE_ERROR
