"""The filters that are named as in Ansible."""

import shutil
import subprocess

import pytest
from jinja2 import Environment

from preflight.errors import PreflightError
from preflight.templating.filters import FILTERS
from preflight.templating.template import Scope, render

AWKWARD = 'it\'s $(echo x) `y` "z" \\\n*'
SCOPE = Scope(vars={"a": {"n": {"x": 1}}, "b": {"n": {"y": 2}}, "awkward": AWKWARD})
ARGUMENTS = {
    **dict.fromkeys(("difference", "intersect", "symmetric_difference", "union"), "([])"),
    **dict.fromkeys(("batch", "pow", "slice"), "(2)"),
    **dict.fromkeys(("random", "shuffle"), "(seed=1)"),
    "extract": "(a)",
    "regex_findall": "('a')",
    "regex_replace": "('a')",
    "regex_search": "('a')",
    "replace": "('a', 'b')",
    "ternary": "(1, 2)",
}


def evaluate(expression):
    return render("{{ " + expression + " }}", SCOPE)


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        (r"'V1.2' | regex_replace('^v(.*)', '\\1', ignorecase=true)", "1.2"),
        ("'pc-{id}' | regex_replace('{id}', '7')", "pc-7"),
        ("['aa'] | map('regex_replace', 'a', 'b', count=1) | list", ["ba"]),
        (r"'a=1' | regex_replace('(a=).*', '\\1' ~ 100)", "a=100"),
        ("2.56 | round(precision=1)", 2.6),
        ("[1, 2] | join(d='-')", "1-2"),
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
        ("'%1000s' | format(1)", "at most 999 wide"),
        ("'%*s' | format(99999999, 1)", "at most 999 wide"),
        ("'a' | indent(99999999, true)", "produces more than"),
        ("'a' | hash('crc')", "expects one of"),
        ("'ab' | flatten", "expects a list"),
        ("'1' is version('2', 'newer')", "expects one of"),
        ("'v16.20.2' is version('18', '>=')", "cannot compare 'v16.20.2' with '18'"),
        ("'18' is version('v16', '>=')", "cannot compare"),
        ("'not found' is version('Chromium 130', '>=')", "cannot compare"),
        ("'1.2-rc1' is version('1.2.3', '>=')", "cannot compare"),
        ("'1:9.2p1' is version('8', '>=')", "cannot compare"),
        ("'1' is version('2', strict=true)", "no argument 'strict': it takes other, operator"),
        ("a | to_nice_yaml(wide=9)", "no argument 'wide': it takes indent, sort_keys"),
        ("'a' | basename(1)", "basename has wrong arguments: it takes none"),
        ("'a' | replace('a')", "replace has wrong arguments: it takes old, new, count"),
        ("[1] | sort(key=1)", "sort has no argument 'key': it takes reverse"),
        ("'a' is match('(')", "match: missing"),
        ("typo | mandatory('set it for each host')", "not defined: set it for each host"),
        *((f"typo | {name}{ARGUMENTS.get(name, '')}", "not defined") for name in FILTERS),
    ],
)
def test_bad_input(expression, message):
    with pytest.raises(PreflightError, match=message):
        evaluate(expression)


def test_regex_replace_has_a_time_limit(monkeypatch):
    monkeypatch.setattr("preflight.templating.filters.REGEX_TIMEOUT_S", 0.05)
    with pytest.raises(PreflightError, match="simplify the pattern"):
        evaluate("('a' * 80 ~ '!') | regex_replace('^(a|aa)+$')")


@pytest.mark.skipif(not shutil.which("sh"), reason="needs a POSIX shell")
def test_quoted_text_survives_a_shell():
    script = f"printf %s {evaluate('awkward | quote')}"
    assert subprocess.check_output(["sh", "-c", script], text=True) == AWKWARD


@pytest.fixture(scope="module")
def ansible():
    """Jinja with Ansible's own filters and tests."""
    filters = pytest.importorskip("ansible.plugins.filter.core").FilterModule().filters()
    tests = pytest.importorskip("ansible.plugins.test.core").TestModule().tests()
    environment = Environment()
    environment.filters.update({name: filters[name] for name in FILTERS if name in filters})
    environment.tests.update({name: tests[name] for name in ("match", "search", "version")})
    return environment


@pytest.mark.parametrize(
    "expression",
    [
        "['/srv/films/day.mp4', 'a/', 'a'] | map('basename') | list",
        "['/srv/films/day.mp4', 'a/', 'a'] | map('dirname') | list",
        "['a, b,,c' | split(','), ' a  b ' | split, 'a=b=c' | split('=', 1)]",
        "[[1, [2, none, [3]]] | flatten, [1, [2, [3]]] | flatten(1)]",
        "[true | ternary(1, 2), [] | ternary(1, 2), none | ternary(1, 2, 3)]",
        r"['v1.2' | regex_search('[0-9.]+'), 'a' | regex_search('b')]",
        r"'v1.2' | regex_search('V(\\d).(\\d)', '\\2', '\\1', ignorecase=true)",
        r"['a\n\nb' | indent(2), 'a\nb' | indent('# ', true)]",
        "['%s-%03d, 5%%' | format('pc', 7), '%(n).1f' | format(n=2.25)]",
        "{'b': 1, 'a': [2]} | dict2items",
        "{'b': 1, 'a': {'c': [2, 'ä']}} | to_nice_yaml",
        "['ä' | hash, 'a' | hash('sha256'), 0 | mandatory]",
        "['ab' is match('b'), 'ab' is search('b'), 'AB' is match('a', ignorecase=true)]",
        "['v16.2' is version('v18', '<'), '9.2p1' is version('10', '<')]",
        "['1.10' is version('1.9', '>'), '12' is version('12.0'), '2.1a' is version('2.1', 'ge')]",
    ],
)
def test_result_is_that_of_ansible(ansible, expression):
    assert evaluate(expression) == ansible.compile_expression(expression)()


def test_version_ignores_the_space_around_a_command_s_output():
    assert evaluate(r"' 1.2\n' is version('1.2')") is True


def test_difference_keeps_the_order():
    assert evaluate("[3, 1, {'a': 1}, 3, 2] | difference([{'a': 1}, 1])") == [3, 2]
