"""An empty value is refused only where it is printed, and ``nein`` only as a truth value."""

import json
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request

VARS = """\
vars:
  proxy: #optional
  alias: "{{ proxy }}"
  circle: "{{ circle.a }}{{ proxy or 1 }}"
  users:
    - name: ada
      shell: #optional
  theme:
    colour: #ff0000
  is_loud: "{{ ton }}"
"""
ACTION = {
    "inputs": {"printed": {"default": "a"}, "optional": {"default": "a"}, "flag": {"default": 1}},
    "tasks": [{"when": "flag", "debug": {"msg": "{{ printed }} {{ optional or 'none' }}"}}],
}


def is_refused(folder: Path, task: dict[str, object], template: str = "") -> bool:
    (folder / "preflight.yml").write_text("inventory: {hosts_file: hosts.csv}")
    (folder / "hosts.csv").write_text("name,transport,ton\npc1,local,nein\npc2,local,ja\n")
    (folder / "actions/own").mkdir(parents=True, exist_ok=True)
    (folder / "actions/own/action.yml").write_text(json.dumps(ACTION))
    (folder / "t.j2").write_text(template)
    (folder / "site.yml").write_text(f"{VARS}tasks: [{json.dumps(task)}]")
    prepared = prepare(Request(playbook=folder / "site.yml"))
    names = {
        each.name for each in prepared.warning_policy.refusal([], prepared.warnings()).problems
    }
    assert names <= {"misread_value"}
    return bool(names)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a={{ proxy }}", True),
        ("{{ alias | upper }}", True),
        ("{{ proxy | default('none') }}", True),  # null is defined
        ("{{ proxy or 'none' }} {{ proxy }}", True),
        ("{% if proxy is defined %}{{ proxy }}{% endif %}", True),
        ("{% if facts.cpus > 1 %}{{ theme['colour'] }}{% endif %}", True),
        ("{% set t = theme %}{{ t.colour }}", True),
        ("{{ theme | tojson }}", True),
        ("{% for k, v in theme.items() %}{{ v }}{% endfor %}", True),
        ("{% for u in users | sort(attribute='name') %}{{ u.shell }}{% endfor %}", True),
        ("{{ proxy or 'none' }}{{ alias | default('none', true) }}{{ proxy | d('') }}", False),
        ("{% if proxy %}{{ alias }}{% endif %}{{ proxy if proxy is not none else 1 }}", False),
        ("{% for k, v in theme.items() if v %}{{ k }}={{ v }}{% endfor %}", False),
        ("{% for u in users %}{{ u.name }} {{ u.shell or 'sh' }}{% endfor %}", False),
        ("{{ users | map(attribute='name') | join(',') }} {{ users | length }}", False),
        ("{{ ['a', proxy] | select | join(',') }}", False),
        ("{% macro m(proxy) %}{{ proxy or 1 }}{% endmacro %}{{ m(proxy) }}", False),
        ("{% if ton %}a{% endif %}", True),
        ("{{ 'a' if not is_loud else 'b' }}", True),
        ("{{ ton | default(true) | bool }}", True),
        ("{{ ton | ternary(1, 0) }}", True),
        ("{{ ton == true }}", True),
        ("{{ ton }} {{ ton or 'ja' }} {{ ton | lower in ['nein', 'no'] }}", False),
        ("{% if ton and ton != 'nein' %}a{% endif %}", False),
    ],
)
def test_text_is_judged_by_its_use(tmp_path, text, expected):
    assert is_refused(tmp_path, {"file": {"dest": "out", "content": text}}) is expected
    in_file = {"file": {"dest": "out", "content_template": "t.j2"}}
    assert is_refused(tmp_path, in_file, text) is expected


@pytest.mark.parametrize(
    ("task", "expected"),
    [
        ({"when": "proxy", "debug": {"msg": "{{ proxy }}"}}, False),
        ({"when": "facts.cpus > 1 and ton", "debug": {"msg": "a"}}, True),
        ({"when": "ton == 'nein'", "debug": {"msg": "a"}}, False),
        ({"assert": {"that": "ton"}}, True),
        ({"for_each": "{{ users }}", "debug": {"msg": "{{ item.shell }}"}}, True),
        ({"for_each": "{{ users }}", "debug": {"msg": "{{ item.name }}"}}, False),
        ({"for_each": "{{ theme | dict2items }}", "debug": {"msg": "{{ item.value }}"}}, True),
        ({"uses": "own", "with": {"printed": "{{ proxy }}"}}, True),
        ({"uses": "own", "with": {"printed": "{{ proxy }}"}, "when": "proxy"}, False),
        ({"uses": "own", "with": {"optional": "{{ proxy }}", "printed": "{{ ton }}"}}, False),
        ({"uses": "own", "with": {"flag": "{{ ton }}"}}, True),
        ({"debug": {"msg": "{{ circle }}"}}, False),
    ],
)
def test_task_is_judged_by_its_use(tmp_path, task, expected):
    assert is_refused(tmp_path, task) is expected
