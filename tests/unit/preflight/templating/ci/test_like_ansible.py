"""Template files render as in ansible-core: in a role exactly, elsewhere as the manual lists."""

import copy
import json
import os
import random
import re
import subprocess
import sys
from pathlib import Path

import pytest

from preflight.errors import PreflightError
from preflight.templating.scope import WITH_TAGS
from preflight.templating.template import (
    Scope,
    render,
    render_text,
    required_vars,
)
from tests.support import ansible_templates

pytestmark = pytest.mark.xdist_group("like-ansible")  # run Ansible once

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "300")) // 4  # each has about ten parts
GUIDE = Path(__file__).parents[5] / "docs/reference/limits.md"
VARIABLES = {
    "name": "Größe <1> & it's",
    "lines": "one\n\ntwo",
    "volume": 70,
    "on": True,
    "off": False,
    "nothing": None,
    "word": "no",
    "films": ["day.mp4", "night.mp4"],
    "numbers": [3, 1, 2],
    "screens": [{"id": 1, "mode": "4k", "main": True}, {"id": 2, "mode": "hd", "main": False}],
    "player": {"url": "https://a.example:81/x?y=1", "keys": ["ä", "yes"], "ui": {"zoom": 1.5}},
}
VALUES = [
    *("name", "lines", "volume", "nothing", "player.ui.zoom", "typo | default('x')"),
    *(
        f"lines | comment({arguments})"
        for arguments in ("", "'c'", "'cblock'", "'xml'", "'erlang'")
    ),
    "name | comment(decoration='; ')",
    r"name | comment('plain', prefix='#####\n#', postfix='#\n#####')",
    "name | comment(prefix='', postfix_count=0)",
    "name | comment(beginning='<#', end='#>', decoration='  ', prefix_count=0, postfix_count=2)",
    *(f"{value} | to_yaml" for value in ("player", "screens", "name", "volume", "{1: none}")),
    "player | to_yaml(indent=4, default_flow_style=false, sort_keys=false)",
    "[name * 9] | ansible.builtin.to_yaml(width=30, explicit_start=true) | indent(2)",
    "player | to_nice_yaml(indent=2, width=1000) | trim",
    *("player | to_json", "player | to_json(indent=2, sort_keys=true, ensure_ascii=false)"),
    *("screens | to_nice_json", "films | to_json(separators=(',', ':'))"),
    *(f"name | {name}" for name in ("e", "safe", "md5", "sha1", "checksum", "to_uuid", "quote")),
    *("name | center(30)", "name | wordwrap(6)", "name | regex_escape", "2 | pow(3)"),
    r"player.url | regex_findall('(\\w)=(\\d)') | to_json",
    r"player.url | regex_findall('\\d') | join",
    *("player.url | urlsplit('port')", "player.url | urlsplit | to_json(sort_keys=true)"),
    *("films[0] | splitext | last", "['/srv', 'a', films[0]] | path_join"),
    *(rf"'C:\\Temp\\new\\a.msi' | win_{name}" for name in ("basename", "dirname")),
    *(
        f"numbers | {name}([2, 5]) | sort | join"
        for name in ("union", "intersect", "difference", "symmetric_difference")
    ),
    *(f"numbers | {call} | to_json" for call in ("zip(films)", "product(films)", "batch(2, 0)")),
    *("numbers | slice(2) | to_json", "[1, 0] | map('extract', screens, 'mode') | join"),
    *("60 | random(seed=name)", "60 | random(9, 5, seed=1)", "films | random(seed=name)"),
    "range(9) | shuffle(seed=name) | join",
    "screens | items2dict(key_name='mode', value_name='id') | to_json",
    *(
        f"{{'a': [1, 2]}} | combine({{'a': [2, 3]}}, list_merge='{how}') | to_json"
        for how in ("replace", "keep", "append", "prepend", "append_rp", "prepend_rp")
    ),
    *("screens | selectattr('main') | length", "(screens | map(attribute='id'))[1]"),
    *("numbers | unique | last", "(numbers | reverse + [9]) | join"),
    *("'%s:%03d' % (name, volume)", "'%(mode)s' % screens[0]", "'%s' % films"),
    *("'{}-{:>5}'.format(on, volume)", "'{a}{0:.2f}'.format(1, a=films)", "', '.join(films)"),
    *("name.replace('&', 'and')", "name.ljust(20, '.')", "'7'.zfill(3)", "name.partition(' ')[0]"),
    *("dict(a=1, **player.ui) | to_json", "dict(films | zip(numbers)) | to_json"),
    "'a' if off",
]
CONDITIONS = [
    *("on", "off", "not nothing", "typo is defined", "volume > 50 and films", "'a' in films"),
    *("numbers | select('gt', 5)", "2 in numbers | select('even')", "name is regex('<.>')"),
    *("[on, off] is any", "[on, off] is all", "films is contains('day.mp4')"),
    *(
        "[1] is subset(numbers)",
        "[1] is superset(numbers)",
        "'1.10' is version_compare('1.9', '>')",
    ),
]
STATEMENTS = [
    "{# why #}",
    "{% raw %}{{ x }}{% endraw %}",
    "{% set ns = namespace(n=0) %}{% for n in numbers %}{% set ns.n = ns.n + n %}{% endfor %}"
    "{{ ns.n }}",
    "{% set all = [] %}{% for s in screens %}{{ all.append(s.mode) }}{% endfor %}{{ all | join }}",
    "{% set m = player.ui.copy() %}{% set _ = m.update({'a': 1}) %}{{ m | to_json }}",
    "{% set all = films | list %}{% set _ = all.extend(['x']) %}{{ all.pop(0) }}{{ all | join }}",
    "{% for f in films %}{{ loop.cycle('a', 'b') }}{{ ',' if not loop.last }}{% endfor %}",
    "{% set odd = numbers | select('odd') %}{{ odd | join }}/{{ odd | join }}",
    "{% macro down(n) %}{{ n }} {{ down(n - 1) if n }}{% endmacro %}{{ down(3) }}",
]
TEXTS = ["a", "key = ", " ", "\t", "\n", "\n", "\n\n", "\n  ", "# \\n ${x} %\n"]
AS_IN_ANSIBLE = "#jinja2: lstrip_blocks: False\n"
# A template, its result here and in Ansible, the guide's advice, and the template that follows it.
DIFFERENCES = [
    ("={{ on }}", "=true", "=True", "'%s' % x", "={{ '%s' % on }}"),
    ("={{ ['a'] }}", '=["a"]', "=['a']", "'%s' % x", "={{ '%s' % ['a'] }}"),
    ("{% if on %}a{% endif %}\n", "a", "a\n", "{% endif +%}", "{% if on %}a{% endif +%}\n"),
    ("{{ [1] | to_nice_yaml }}\n", "- 1\n\n", "- 1\n", "-}}", "{{ [1] | to_nice_yaml -}}\n"),
    (
        " {% if on %}\na{% endif %}",
        "a",
        " a",
        AS_IN_ANSIBLE.strip(),
        AS_IN_ANSIBLE + " {% if on %}\na{% endif %}",
    ),
    (
        "{{ 1 }}\r\n2\r\n",
        "1\r\n2\r\n",
        "1\n2\n",
        r"#jinja2: newline_sequence: '\n'",
        "#jinja2: newline_sequence: '\\n'\r\n{{ 1 }}\r\n2\r\n",
    ),
    (
        "{{ 1 if '70' == 70 else 2 }}",
        "1",
        "2",
        "x is number and x == 70",
        "{{ 1 if '70' is number and '70' == 70 else 2 }}",
    ),
    (
        r"{{ 'a\n' | comment }}",
        "#\n# a\n#",
        "#\n# a\n# \n#",
        r"comment(postfix='# \n#')",
        r"{{ 'a\n' | comment(postfix='# \n#') }}",
    ),
    ("{{ 1 if word else 2 }}", "2", "1", "x != ''", "{{ 1 if word != '' else 2 }}"),
    (
        "{{ ['ä'] | to_nice_json(0) }}",
        '[\n"ä"\n]',
        '[\n"\\u00e4"\n]',
        "ensure_ascii=true",
        "{{ ['ä'] | to_nice_json(0, ensure_ascii=true) }}",
    ),
    (
        "{{ {'b': 1, 'a': 2} | tojson }}",
        '{"b": 1, "a": 2}',
        '{"a": 2, "b": 1}',
        "to_json(sort_keys=true)",
        "{{ {'b': 1, 'a': 2} | to_json(sort_keys=true) }}",
    ),
    (
        "{{ {1: 2} | to_nice_yaml }}",
        "'1': 2\n",
        "1: 2\n",
        "to_yaml(indent=4, default_flow_style=false)",
        "{{ {1: 2} | to_yaml(indent=4, default_flow_style=false) }}",
    ),
]

# Only the templates of a role get these right.
ROLE_VARIABLES = {
    "option": "debug={{ on }} {{ films }}{{ nothing }}",
    "folded": "{{ off }}\n",
    "block": "{{ player | to_nice_yaml }}\n",
    "two_lines": "{{ on }}\r\n{{ off }}\r\n",
    "fallback": "{{ word or true }}",
    "tagged": "  {% if word %}{{ on }}{% endif %}\n",
    "collected": "{% set all = [] %}{% set _ = all.append(off) %}{{ all }}",
}
ANY_TYPE = ("on", "nothing", "films", "player", "screens", "1.0", "{1: none}", "word")
TO_TEXT = (
    *("string", "upper", "lower", "trim", "title", "capitalize", "quote", "hash", "b64encode"),
    *("replace('e', off)", "regex_replace('e', 'x')", "regex_search('[A-Z].*')", "format"),
    *("tojson", "tojson(2)", "to_nice_json", "to_nice_yaml", "bool", "ternary(1, 2)"),
)
ROLE_VALUES = [
    *ANY_TYPE,
    *ROLE_VARIABLES,
    *(f"{value} | {name}" for value in ANY_TYPE for name in TO_TEXT),
    *(f"{value} ~ ('' if on) ~ ('' if off)" for value in ANY_TYPE),
    *(f"[{value}, 1] | join(',')" for value in ANY_TYPE),
    *(
        "word or 'x'",
        "word and off",
        "off or word",
        "not word",
        "'70' == volume",
        "on is match('T')",
    ),
    *("name | tojson", "name | to_nice_json", "'ON' | bool", "'maybe' | bool", "2 | bool"),
    *("block | comment", "'' | comment", "lines | comment(decoration='  ')", "collected[0]"),
    *("screens | map('string') | join", "screens | join(attribute='main')", "player | dictsort"),
    *("films | zip(numbers)", "player.ui.items() | list", "player.ui.keys()", "range(2) | list"),
]
ROLE_CONDITIONS = ["word", "'0'", "not 'false'", "volume == '70'", "folded", "word and nothing"]
ROLE_STATEMENTS = [
    "{% macro flag() %}{{ off }}{% endmacro %}{{ 1 if flag() else 2 }}",
    "{% set text %}{{ on }}{{ nothing }}{{ films }}{% endset %}{{ text }}",
    "{% for s in screens if s.mode %}{{ s }}{% endfor %}",
]


def here(text):
    return render_text(text, Scope(vars=VARIABLES))


def in_role(text):
    marked = {name: WITH_TAGS * ("{%" in text) + text for name, text in ROLE_VARIABLES.items()}
    return render_text(text, Scope(vars=VARIABLES | marked, in_roles=True))


def generate(rng, depth=0, *, role=False):
    values = VALUES + ROLE_VALUES * role
    conditions = CONDITIONS + ROLE_CONDITIONS * role

    def inner():
        return generate(rng, depth + 1, role=role)

    def tag(words):
        return f"{{%{rng.choice(['', '', '-', '+'])} {words} {rng.choice(['', '', '-', '+'])}%}}"

    def block(opening, closing):
        return tag(opening) + inner() + tag(closing)

    def piece():
        match rng.randrange(4 if depth == 2 else 9):
            case 0 | 1:
                return rng.choice(TEXTS + ["\r\n"] * role)
            case 2:
                return f"{{{{{rng.choice(['', '-'])} {rng.choice(values)} }}}}"
            case 3:
                return rng.choice(STATEMENTS + ROLE_STATEMENTS * role)
            case 4:
                return block(f"if {rng.choice(conditions)}", "else") + "no" + tag("endif")
            case 5:
                return block(f"for each in {rng.choice(['films', 'player.ui', '[]'])}", "endfor")
            case 6:
                return tag("filter upper") + "a" + inner() + "z" + tag("endfilter")
            case 7:
                opening = tag("macro part(a, b=2)") + "{{ a }}:{{ b }}"
                return opening + inner() + tag("endmacro") + "{{ part(1) }}"
            case _:
                return block(f"if {rng.choice(conditions)}", "endif") + "\n"

    return "".join(piece() for _ in range(rng.randint(1, 4)))


def generated_templates():
    rng = random.Random(1)
    endings = ["end", "end\n", "end\n\n", "{{ volume }}\n", "{{ player | to_yaml }}\n"]
    return [
        *(f"={{{{ {value} }}}}\n" for value in VALUES),
        *(f"{{% if {condition} %}}yes{{% endif %}}.\n" for condition in CONDITIONS),
        *(f"{statement}.\n" for statement in STATEMENTS),
        *(AS_IN_ANSIBLE + "=" + generate(rng) + rng.choice(endings) for _ in range(INPUTS)),
    ]


def in_tasks():
    """Return strings without the listed differences: comments, indented tags and a final tag."""
    rng = random.Random(3)
    texts = ("={% if on %}" + generate(rng) + "{% endif %}end" for _ in range(INPUTS))
    return [text for text in texts if not re.search(r"\{#|\n[ \t]+\{%", text)]


def role_templates():
    rng = random.Random(2)
    endings = ["", "\n", "\n\n", "\r\n", "{{ block }}\n", "{% if on %}a{% endif %}\n"]
    headers = ["lstrip_blocks: True", "trim_blocks: False", "keep_trailing_newline: True"]
    return [
        *(f"={{{{ {value} }}}}\n" for value in VALUES + ROLE_VALUES),
        *(f"{{{{ {value} }}}}\n" for value in ANY_TYPE),
        *(f"{{% if {condition} %}}yes{{% endif %}}\n" for condition in ROLE_CONDITIONS),
        *(f"{statement}\n" for statement in STATEMENTS + ROLE_STATEMENTS),
        *(f"#jinja2: {header}\n {{% if on %}}\na{{% endif %}}\n" for header in headers),
        *(row[0] for row in DIFFERENCES),
        *("", "no tag\r\n"),
        *(generate(rng, role=True) + rng.choice(endings) for _ in range(INPUTS)),
    ]


@pytest.fixture(scope="module")
def in_ansible():
    """Ansible's result for each template of this file."""
    pytest.importorskip("ansible")
    templates = list(dict.fromkeys([*generated_templates(), *role_templates(), *in_tasks()]))
    job = json.dumps({"vars": VARIABLES | ROLE_VARIABLES, "templates": templates})
    output = subprocess.check_output(
        [sys.executable, ansible_templates.__file__], input=job, text=True
    )
    return dict(zip(templates, json.loads(output), strict=True))


def test_generated_templates_render_as_in_ansible(in_ansible):
    results = {text: (here(text), in_ansible[text]) for text in generated_templates()}
    assert {text: pair for text, pair in results.items() if pair[0] != pair[1]} == {}


def test_templates_of_a_role_render_exactly_as_in_ansible(in_ansible):
    results = {text: (in_role(text), in_ansible[text]) for text in role_templates()}
    assert {text: pair for text, pair in results.items() if pair[0] != pair[1]} == {}


def test_tags_in_a_task_render_as_in_ansible(in_ansible):
    results = {text: (render(text, Scope(vars=VARIABLES)), in_ansible[text]) for text in in_tasks()}
    assert {text: pair for text, pair in results.items() if pair[0] != pair[1]} == {}


def test_tags_in_an_inventory_variable_render_as_in_ansible(in_ansible):
    scope = Scope(vars=VARIABLES | ROLE_VARIABLES, in_roles=True)
    for text in ("={{ tagged }}\n", "={{ collected }}\n", "={{ collected[0] }}\n"):
        assert render_text(text, scope) == in_ansible[text]


def test_a_role_keeps_the_usual_rules_outside_its_template_files():
    scope = Scope(vars=VARIABLES | ROLE_VARIABLES, in_roles=True)
    assert (
        render("{{ option }} {{ not word }}", scope) == 'debug=true ["day.mp4", "night.mp4"] true'
    )


def test_header_gives_a_role_windows_line_endings():
    assert in_role("#jinja2: newline_sequence: '\\r\\n'\n{{ on }}\nb\n") == "True\r\nb\r\n"


@pytest.mark.parametrize(("text", "released", "ansible", "advice", "advised"), DIFFERENCES)
def test_listed_difference(in_ansible, text, released, ansible, advice, advised):
    assert (here(text), in_ansible[text], here(advised)) == (released, ansible, ansible)
    assert advice in GUIDE.read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("{{ lookup('file', 'a') }}", "send a file with 'src'"),
        ("{{ q('env', 'A') }}", "others may have no equivalent"),
        ("{% include 'a.j2' %}", "put the text of that file here"),
        ("{% from 'a.j2' import b %}", "import is not supported in templates: put the macros"),
        ("{{ name | ansible.utils.ipaddr }}", r"split\('/'\)"),
        ("{{ 60 | random }}", r"write random\(seed=target.name\)"),
        ("{{ typo }}", "typo is not defined"),
        ("{{ [typo] | join }}{{ 1 }}", "typo is not defined"),
        ("{{ typo | bool }}", "typo is not defined"),
        ("{{ 1 | to_nice_yaml(typo=1) }}", "to_nice_yaml has no argument 'typo': it takes indent"),
        ("{{ 'a' | comment(typo=1) }}", "comment has no argument 'typo': it takes style"),
        ("{% for _ in range(999) %}{{ 'a' * 99999 }}{% endfor %}", "more than"),
        ("{{ '7' % 2 }}", r"add \| int"),
        ("{{ typo.replace('a', 'b') }}", "typo is not defined"),
        ("{{ volume.replace('a', 'b') }}", r"no method replace\(\)"),
        ("{{ '{} {}'.format(1) }}", "no value for"),
        ("{{ '{:9999999999}'.format(1) }}", "at most 999 wide"),
        ("{{ namespace(a=1).b }}", "'b' of the namespace is not defined"),
        ("{{ namespace().__class__ }}", "not defined"),
        ("{{ screens | selectattr('typo') | length }}", "typo is not defined"),
        ("{{ range(999) | product(range(999)) }}", "more than"),
        ("{{ [1] | batch(10**9, 0) }}", "more than"),
        ("{% set a = [1] %}{% for _ in range(99) %}{{ a.extend(a) }}{% endfor %}", "more than"),
    ],
)
@pytest.mark.parametrize("rendered", [here, in_role])
def test_refusal_says_why(rendered, text, message):
    with pytest.raises(PreflightError, match=message):
        rendered(text)


def test_macro_calls_count_against_the_loop_limit(monkeypatch):
    monkeypatch.setattr("preflight.templating.limits._MAX_LOOPS", 100)
    with pytest.raises(PreflightError, match="limit of 100"):
        here("{% macro f(n) %}{{ f(n - 1) ~ f(n - 1) if n }}{% endmacro %}{{ f(9) }}")


@pytest.mark.parametrize(
    "call", ["films.append(1)", "facts.disks.pop()", "player.update(a=1)", "[item.a][0].pop()"]
)
def test_a_template_never_changes_a_variable(call):
    scope = Scope(vars=VARIABLES, facts={"disks": [1]}, item={"item": {"a": [1]}})
    before = copy.deepcopy((scope.vars, scope.facts, scope.item))
    with pytest.raises(PreflightError, match=r"cannot change a variable: .*copy\(\)"):
        render_text("{{ " + call + " }}", scope)
    assert (scope.vars, scope.facts, scope.item) == before


def test_names_of_functions_and_methods_stay_free_for_variables_and_keys():
    text = "{{ namespace }} {{ namespace(a=dict).a }} {{ app.update | default('never') }}"
    scope = Scope(vars={"namespace": "kiosk", "dict": "de", "app": {}})
    assert render_text(text, scope) == "kiosk de never"


def test_an_error_in_an_item_that_is_never_read_does_not_matter():
    scope = Scope(vars={"rows": [{"a": 1}, {}]})
    assert render("{{ rows | selectattr('a') | first }}", scope) == {"a": 1}
    assert render("{{ true | ternary(1, typo | map('upper')) }}", scope) == 1


def test_macros_and_calls_require_only_variables():
    text = "{% macro m(a) %}{{ a }}{% endmacro %}{{ m(dict(a=b.replace('x', c))) }}"
    assert required_vars(text, file=True) == {("b",), ("c",)}
