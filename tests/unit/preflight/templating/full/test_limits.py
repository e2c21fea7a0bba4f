"""The expensive tests of ``../ci/test_limits.py``."""

from preflight.templating.template import render, render_text
from tests.unit.preflight.templating.ci.test_limits import SCOPE


def test_large_values_within_the_limits_work():
    assert render("{{ (big ~ big) | upper | replace(' ', '') | length }}", SCOPE) == 2_000_002
    assert render_text("{% for _ in range(99) %}{{ big | d | length }}{% endfor %}", SCOPE)
