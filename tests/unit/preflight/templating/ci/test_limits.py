"""A short template cannot use much memory."""

import tracemalloc

import pytest

from preflight.errors import PreflightError
from preflight.templating.template import Scope, render_text

NESTED: object = list(range(20_000))
for _ in range(100):
    NESTED = [NESTED]
SCOPE = Scope(
    vars={
        "big": "ж " * 1_000_001,
        "lines": "\n" * 1_000_001,
        "nested": NESTED,
        **{f"v{level}": [f"{{{{ v{level + 1} }}}}"] * 4 for level in range(20)},
        "v20": "x" * 1000,
    }
)
FOREVER = "{% for _ in range(99999) %}"


@pytest.mark.full_except(
    "{{ [1] | tojson(60000000) }}",
    "{{ big | b64encode('punycode') }}",
    "{{ range(99999) | map('replace', '1', big[:99999])",
)
@pytest.mark.parametrize(
    "template",
    [
        "{{ [1] | tojson(60000000) }}",
        "{{ [1] | tojson(big) }}",
        "{{ nested | tojson(1000) }}",
        "{{ nested | to_nice_json(16) }}",
        "{{ (" + " ~ ".join(["big"] * 100) + ") | length }}",
        "{{ (" + " + ".join(["big"] * 50) + ") | length }}",
        "{{ [" + ", ".join(["big"] * 100) + "] | sort | length }}",
        "{% set s = 'x' %}" + "{% set s = s ~ s %}" * 30,
        "{% set s = ['x' * 999] %}" + "{% set s = s + s %}" * 30,
        "{% set s = 'x' * 999 %}" + "{% set s = [s, s] %}" * 30 + "{{ s | upper }}",
        "{% set s %}" + FOREVER + "x" * 10_000 + "{% endfor %}{% endset %}",
        "{% filter length %}" + FOREVER + "{{ big }}{% endfor %}{% endfilter %}",
        "{{ range(99999) | map('replace', '1', big[:99999]) | list | length }}",
        "{{ v0 | upper }}",
        *(f"{{{{ big | {name} | length }}}}" for name in ("list", "sort", "title", "urlencode")),
        *(f"{{{{ lines | {name} }}}}" for name in ("comment", "from_json", "from_yaml")),
        "{{ [big] | map('list') | first | length }}",
        "{{ big.split() | length }}",
        "{{ big.split(sep=' ') | length }}",
        "{{ '%600000000d' is odd }}",
        "{{ 'a' | regex_replace('((a{999}){999}){99}') }}",
        "{{ big | b64encode('punycode') }}",
    ],
    ids=lambda template: template[:50],
)
def test_expensive_template_is_refused(template):
    render_text("{{ 1 }}", SCOPE)  # imports Jinja
    tracemalloc.start()
    try:
        with pytest.raises(PreflightError, match=r"more than|at most|needs a number|encoding"):
            render_text(template, SCOPE)
        assert tracemalloc.get_traced_memory()[1] < 160 * 2**20
    finally:
        tracemalloc.stop()


def test_blocks_collect_text_as_in_jinja():
    template = "{% set a | upper %}x{{ [1] }}{{ none }}{% endset %}"
    template += "{% filter trim %} {{ a }}{% endfilter %}"
    assert render_text(template, SCOPE) == "X[1]"
