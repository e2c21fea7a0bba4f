"""The expensive tests of ``../ci/test_like_ansible.py``."""

import json
import os
import random
import re
import subprocess
import sys

import pytest

from preflight.templating.template import Scope, render, render_text
from tests.support import ansible_templates
from tests.unit.preflight.templating.ci.test_like_ansible import (
    GUIDE,
    ROLE_VARIABLES,
    VARIABLES,
    here,
    in_role,
)
from tests.unit.preflight.templating.ci.test_like_ansible import pytestmark as pytestmark

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "300")) // 4  # each has about ten parts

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


@pytest.mark.parametrize(("text", "released", "ansible", "advice", "advised"), DIFFERENCES)
def test_listed_difference(in_ansible, text, released, ansible, advice, advised):
    assert (here(text), in_ansible[text], here(advised)) == (released, ansible, ansible)
    assert advice in GUIDE.read_text(encoding="utf-8")
