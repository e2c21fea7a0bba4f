"""The filters that are named as in Ansible."""

import subprocess

import pytest

from preflight.errors import PreflightError
from preflight.project.templating.filters import FILTERS
from preflight.project.templating.template import Scope, render

AWKWARD = 'it\'s $(echo x) `y` "z" \\\n*'
SCOPE = Scope(vars={"a": {"n": {"x": 1}}, "b": {"n": {"y": 2}}, "awkward": AWKWARD})


def evaluate(expression):
    return render("{{ " + expression + " }}", SCOPE)


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        (r"'V1.2' | regex_replace('^v(.*)', '\\1', ignorecase=true)", "1.2"),
        ("'pc-{id}' | regex_replace('{id}', '7')", "pc-7"),
        ("['aa'] | map('regex_replace', 'a', 'b', count=1) | list", ["ba"]),
        (r"'a=1' | regex_replace('(a=).*', '\\1' ~ 100)", "a=100"),
        ("2.56 | round(digits=1)", 2.6),
        ("[1, 2] | join(separator='-')", "1-2"),
        ("{1: 'a'}[1]", "a"),
        ("a | combine(b)", {"n": {"y": 2}}),
        ("[a, b] | combine(recursive=true)", {"n": {"x": 1, "y": 2}}),
        (r"'a\nb' | comment", "#\n# a\n# b\n#"),
        ("'a' | comment('cblock')", "/*\n *\n * a\n *\n */"),
        ("'ä' | b64encode", "w6Q="),
        ("'YQA=' | b64decode(encoding='utf-16-le')", "a"),
        ("'[1, null]' | from_json", [1, None]),
        ("('a: [1, x]' | from_yaml).a", [1, "x"]),
        ("{'b': 1, 'a': 2} | to_nice_json", '{\n    "a": 2,\n    "b": 1\n}'),
    ],
)
def test_result(expression, expected):
    assert evaluate(expression) == expected


@pytest.mark.parametrize(
    ("expression", "message"),
    [
        ("'a' | regex_replace('(')", "regex_replace: missing"),
        (r"'a' | regex_replace('a', '\\2')", "regex_replace: .*group"),
        (r"'a' | regex_replace('a', '\\g<name>')", "regex_replace: .*group"),
        (r"'a' | regex_replace('(a)', '\1')", "two backslashes"),
        ("('a' * 999) | regex_replace('a', 'b' * 99999)", "produces more than"),
        (r"'a' | regex_replace('\ba')", "backspace"),
        ("[1] | tojson(60000000)", "at most 1000"),
        ("typo | items", "not defined"),
        ("a | combine(1)", "expects maps"),
        ("'-->' | comment('xml')", "would end it"),
        ("'!' | b64decode", "not base64"),
        ("'[' | from_json", "not JSON"),
        ("'!!python/name:os.getcwd x' | from_yaml", "invalid YAML"),
        ("a is changed", "registered result"),
        ("typo | replace('a', 'b')", "not defined"),
        ("typo | regex_replace('a')", "not defined"),
        *((f"typo | {name}", "not defined") for name in FILTERS if "replace" not in name),
    ],
)
def test_bad_input(expression, message):
    with pytest.raises(PreflightError, match=message):
        evaluate(expression)


def test_regex_replace_has_a_time_limit(monkeypatch):
    monkeypatch.setattr("preflight.project.templating.filters.REGEX_TIMEOUT_S", 0.05)
    with pytest.raises(PreflightError, match="simplify the pattern"):
        evaluate("('a' * 80 ~ '!') | regex_replace('^(a|aa)+$')")


def test_quoted_text_survives_a_shell():
    script = f"printf %s {evaluate('awkward | quote')}"
    assert subprocess.check_output(["sh", "-c", script], text=True) == AWKWARD
