"""``groups`` and ``hostvars``: their values, and which of them a task is found to read."""

from __future__ import annotations

import json
import re
from pathlib import Path
from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from preflight.engine.preparation import Prepared, prepare
from preflight.engine.workers.plans import PlanReader, PlanWriter
from preflight.errors import PreflightError
from preflight.plan.inventory import BundledInventory
from preflight.plan.inventory_reads import InventoryReads
from preflight.request import Request
from preflight.templating.scope import Scope
from preflight.templating.template import render_text

PROJECT = """
vars: {url: "http://{{ inventory_hostname }}:{{ port | default(80) }}"}
inventory:
  groups: {show: {children: [players]}, players: {vars: {port: 7000}}, empty: {}}
  hosts:
    - {name: desk, transport: local}
    - name: south
      address: 127.0.0.1
      password: south-login
      groups: [players]
      vars:
        port: 7001
        db: {name: cues, password: "secret:db"}
        become_password: south-sudo
        screens: [{id: 1, size: big}]
        model: "{{ facts.hostname }}"
        home: "{{ env.HOME }}"
        title: "{{ of_playbook }}"
        peer: "{{ hostvars.north.url }}"
        ring: "{{ hostvars.north.ring }}"
    - name: north
      address: 127.0.0.1
      groups: [players]
      vars: {ring: "{{ hostvars.south.ring }}"}
    - {name: cafe, address: 127.0.0.1, vars: {menu: soup}}
"""


def prepared(folder: Path, template: str, *overrides: str, **keys: object) -> Prepared:
    task = {"file": {"dest": "/srv/a", "content_template": "a.j2"}, **keys}
    variables = {"of_playbook": 1, "server": "{{ hostvars[groups.players[0]] }}"}
    (folder / "preflight.yml").write_text(PROJECT)
    (folder / "a.j2").write_text(template)
    (folder / "site.yml").write_text(json.dumps({"vars": variables, "tasks": [task]}))
    return prepare(Request(playbook=folder / "site.yml", targets=("desk",), overrides=overrides))


def render(folder: Path, template: str, *overrides: str) -> str:
    plan = prepared(folder, template, *overrides).plans[0]
    return render_text(template, Scope(vars=plan.vars, target=plan.names()))


def reads_of(folder: Path, template: str, **keys: object) -> InventoryReads:
    plan = prepared(folder, template, **keys).plans[0]
    reads = InventoryReads(plan.vars, plan.names())
    reads.add_task(plan.tasks[0], {"a.j2": template})
    return reads


VALUES = {
    "groups.all": '["desk", "south", "north", "cafe"]',
    "groups.ungrouped + groups.empty": '["desk", "cafe"]',
    "groups['show']": '["south", "north"]',
    "groups.players[-1] ~ groups.players | first": "northsouth",
    "groups.players[5] | default('none') ~ groups.empty | first | default('none')": "nonenone",
    "['north' in groups.players, 'north' not in groups.players]": "[true, false]",
    "groups.players | map('extract', hostvars, 'port') | list": "[7001, 7000]",
    "groups.players | map('extract', hostvars) | map(attribute='port')": "[7001, 7000]",
    "hostvars.north.url": "http://north:7000",
    "hostvars.south.peer": "http://north:7000",
    "hostvars.south.db.name": "cues",
    "hostvars.south.screens[0].id": "1",
    "hostvars.south.group_names": '["players", "show"]',
    "hostvars.north.get('menu', 'none')": "none",
    "hostvars.south.env | default('none')": "none",
    "hostvars.desk.ansible_host | default('none')": "desk",
    "hostvars.desk.of_playbook is defined": "false",
    "hostvars | list": '["desk", "south", "north", "cafe"]',
    "server.port": "7001",
    "[groups | default([]), hostvars | d(1), groups is defined]": "[[], 1, false]",
    "['groups' in vars, vars.get('groups', 1), vars.groups is undefined]": "[false, 1, true]",
    "groups['players'] | default([]) | length ~ groups['other'] | default([])": "2[]",
}


@pytest.mark.parametrize("expression", VALUES)
def test_value(tmp_path: Path, expression: str) -> None:
    assert render(tmp_path, f"{{{{ {expression} }}}}") == VALUES[expression]


@pytest.mark.parametrize("fact", ["", "{{ facts.hostname }}"])
@pytest.mark.parametrize("expression", VALUES)
def test_recorded_answers_give_the_same_value(tmp_path: Path, expression: str, fact: str) -> None:
    template = f"{fact}{{{{ {expression} }}}}"
    reads, plan = reads_of(tmp_path, template), prepared(tmp_path, template).plans[0]
    target = plan.names()
    target.inventory = BundledInventory(reads.answers(), ())
    scope = Scope(vars=plan.vars, target=target, facts={"hostname": ""})
    assert render_text(template, scope) == VALUES[expression]
    assert not reads.computed
    assert "soup" not in str(reads.answers()) or "menu" in expression


@pytest.mark.parametrize(
    ("expression", "message"),
    [
        ("hostvars.south.db.password | default('')", "cannot be read through hostvars"),
        ("hostvars.south.become_password | default('')", "cannot be read through hostvars"),
        ("hostvars.south.ansible_ssh_pass | default('')", "cannot be read through hostvars"),
        ("hostvars.south.ansible_default_ipv4 is defined", "variable in the inventory"),
        ("hostvars.south.get('ansible_eth0', 1)", "variable in the inventory"),
        ("'ansible_kernel' in hostvars.south", "variable in the inventory"),
        ("hostvars.south.facts.hostname | default('')", "variable in the inventory"),
        ("hostvars.south.model | default('')", "no other machine is contacted"),
        ("hostvars.south.home == ''", "no other machine is contacted"),
        ("hostvars.desk.ansible_facts.hostname", "no other machine is contacted"),
        ("hostvars.south.title", "no playbook variables"),
        ("hostvars.desk.of_playbook", "no playbook variables"),
        ("hostvars.nort.port", "no such host.*north"),
        ("groups.player[0]", "no such group.*players"),
        ("hostvars.south.ring", "circular variable reference"),
    ],
)
def test_error(tmp_path: Path, expression: str, message: str) -> None:
    with pytest.raises(PreflightError, match=message):
        render(tmp_path, f"{{{{ {expression} }}}}")


def test_overrides_count_and_own_variables_win(tmp_path: Path) -> None:
    assert render(tmp_path, "{{ hostvars.north.url }}", "port=1") == "http://north:1"
    assert render(tmp_path, "{{ groups.a[0] }} {{ 'y' in groups.a }}", "groups.a=xy") == "x true"


@pytest.mark.parametrize(
    ("template", "read", "unread"),
    [
        ("{{ hostvars.south.screens[0].id }}", "'id'", "big"),
        ("{{ groups.all[0] }}", "desk", "cafe"),
        ("{{ 'north' in groups.all }}", "north", "cafe"),
        ("{% if facts.cpus == 1 %}{{ hostvars.north.port }}{% endif %}", "7001", "cafe"),
        ("{% if env.A == 1 %}{% set h = hostvars[a] %}{{ h.menu }}{% endif %}", "soup", "7001"),
        ("{{ groups[facts.hostname] }}", "empty", "soup"),
    ],
)
def test_only_what_is_read_counts(tmp_path: Path, template: str, read: str, unread: str) -> None:
    reads = reads_of(tmp_path, template)
    assert read in str(reads.values())
    assert unread not in str(reads.values())
    assert not reads.computed


def test_skipped_task_reads_nothing(tmp_path: Path) -> None:
    assert not reads_of(tmp_path, "{{ groups.all }}", when="target.name == 'cafe'").values()


def test_loop_over_a_fact_counts_every_host(tmp_path: Path) -> None:
    reads = reads_of(tmp_path, "{{ hostvars[item].port }}", for_each="{{ facts.network }}")
    assert "7000" in str(reads.values())


def test_computed_name_counts_only_with_a_fact(tmp_path: Path) -> None:
    assert not reads_of(tmp_path, "{{ hostvars.north['po' ~ 'rt'] }}").computed
    assert reads_of(tmp_path, "{{ hostvars.north[facts.hostname] }}").computed


@pytest.mark.parametrize(
    ("override", "expression", "result"),
    [("port=1", "port", "1"), ("port=1", "url", None), ("other=1", "url", "http://north:7000")],
)
def test_override_of_a_bundle(
    tmp_path: Path, override: str, expression: str, result: str | None
) -> None:
    template = f"{{{{ hostvars.north.{expression} | default('') }}}}"
    target = prepared(tmp_path, template).plans[0].names()
    target.inventory = BundledInventory(reads_of(tmp_path, template).answers(), [override])
    if result is None:
        with pytest.raises(PreflightError, match="stage it again"):
            render_text(template, Scope(target=target))
    else:
        assert render_text(template, Scope(target=target)) == result


def test_worker_gets_only_its_plan_and_asks_once_for_what_it_reads(tmp_path: Path) -> None:
    (plan, *_) = prepared(tmp_path, "{{ hostvars.north.url }}").plans
    writer, ask = PlanWriter(), Mock(side_effect=plan.inventory.answer)
    messages = [writer.message(replace(plan, vars={"n": n})) for n in (1, 2)]
    assert not re.search(b"south|soup", messages[0].pickled)

    first, second = map(PlanReader(ask).plan, messages)
    assert (first.vars, second.vars) == ({"n": 1}, {"n": 2})
    assert first.tasks is second.tasks
    for each in (first, second):
        scope = Scope(target=each.names())
        assert render_text("{{ hostvars.north.url }}", scope) == "http://north:7000"
    assert ask.call_count == len({call.args for call in ask.call_args_list})
