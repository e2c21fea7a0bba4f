"""The expensive tests of ``../test_shared_rendering.py``."""

from __future__ import annotations

import random
from collections import deque

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from preflight.templating.inventory import Memory
from tests.unit.preflight.plan.test_shared_rendering import observe, plans_of

VALUES = [
    *(1, 1.0, True, "1", None, "a", [1], [True], {"a": 1, "b": 2}, {"b": 2, "a": 1}),
    *("{{ target.name }}", {"a": "{{ target.name }}"}, [{"a": "{{ facts.hostname }}"}]),
    *("secret:db", {"a": "secret:db"}, "{{ env.HOME }}", "{{ found.rc }}", "{{ typo }}"),
    *("{{ hostvars[inventory_hostname].screen }}", "{{ hostvars[inventory_hostname].port }}"),
    *("{{ groups.all | map('extract', hostvars, 'port') | list }}", "{{ facts.os }}"),
]
READS = [
    *("x", "vars.x", "vars['y']", "x.a", "vars.y.a", "x.port", "x | upper", "vars.x | b64encode"),
    *("vars.y if vars.flag else 0", "vars.x is defined", "vars.get('x')", "vars['x' ~ '']"),
    *("'x' in vars", "target.name", "inventory_hostname", "vars.group_names", "facts.hostname"),
    *("ansible_hostname", "ansible_facts.hostname", "env.HOME", "found.rc", "vars.found.rc"),
    *("secret('db') | upper", "'x' | _uses_secret", "item", "hostvars[inventory_hostname].port"),
    *("99 | random(seed=inventory_hostname)", "groups.all | shuffle(seed=flag)", "ansible_managed"),
]


@pytest.mark.parametrize("seed", range(4))
def test_each_host_gets_what_it_would_get_alone(tmp_path, monkeypatch, seed):
    rng = random.Random(seed)
    values = VALUES[seed * 6 : seed * 6 + 6]  # neighbours are easy to mistake for each other
    host_vars = [
        {"x": x, "y": rng.choice(VALUES), "flag": rng.random() < 0.5, "screen": {"port": number}}
        for number, x in enumerate([*values, values[0]])
    ]
    plans = plans_of(tmp_path, [*host_vars, {"flag": True}])
    templates = [
        f"{{{{ hostvars.h0.port }}}} {{{{ ({read}) | default('none') }}}}{more}"
        for read in READS[:2] + READS[2 + seed :: 4]
        for more in [rng.choice(["", "", f" {{{{ {rng.choice(READS)} }}}}"])]
    ]
    together = [observe(plan, template) for template in templates for plan in plans]

    monkeypatch.setattr(Memory, "recent", lambda *_: deque())
    fresh = prepare(Request(playbook=tmp_path / "site.yml")).plans
    alone = [observe(plan, template) for template in templates for plan in fresh]

    assert together == alone
