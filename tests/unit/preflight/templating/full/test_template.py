"""The expensive tests of ``../ci/test_template.py``."""

from __future__ import annotations

import pytest

from preflight.errors import PreflightError
from preflight.templating.template import Scope, render


def test_lists_that_share_their_items_are_bounded() -> None:
    levels = range(12)
    shared: dict[str, object] = {f"v{n}": [f"{{{{ vars.v{n + 1} }}}}"] * 10 for n in levels}
    for text in ("{{ vars.v0 }}", "x{{ vars.v0 }}", "{{ vars.v0 | string }}"):
        with pytest.raises(PreflightError, match="characters"):
            render(text, Scope(vars={**shared, f"v{len(levels)}": "x"}))
