"""The expensive tests of ``../ci/test_short_forms.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.templating.template import Scope, evaluate_condition
from tests.unit.preflight.project.playbook.ci.test_short_forms import load


@pytest.mark.parametrize("key", ["when", "changed_when", "failed_when"])
@pytest.mark.parametrize(
    ("conditions", "expected"),
    [
        (["one == 1", "one < 2"], True),
        (["one or zero", "zero"], False),
        (["zero", "one if one else one"], False),
        (["missing is defined", "missing > 1"], False),
        (["word", "one"], False),
        (["{{ one }}", " {{ one == 1 }}\n", True, "yes"], True),
        (["one", "off"], False),
        (["one == 1 && zero == 0", "one > 0"], True),
        ([False], False),
    ],
)
def test_all_conditions_must_hold(
    tmp_path: Path, key: str, conditions: list[object], expected: bool
) -> None:
    condition = getattr(load(tmp_path, **{key: conditions}), key)
    scope = Scope(vars={"one": 1, "zero": 0, "word": "no"})
    assert evaluate_condition(condition, scope) is expected
