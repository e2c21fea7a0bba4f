"""The expensive tests of ``../ci/test_store.py``."""

from __future__ import annotations

import pytest

from tests.unit.preflight_tui.views.ci.test_store import SCENES, render_all, store_from


@pytest.mark.parametrize("name", sorted(SCENES))
def test_no_text_contains_a_control_character(name: str) -> None:
    for text in render_all(store_from(SCENES[name]().lines)):
        assert text.isprintable(), repr(text)
