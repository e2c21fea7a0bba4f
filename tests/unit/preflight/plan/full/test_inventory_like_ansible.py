"""The expensive tests of ``../test_inventory_like_ansible.py``."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from random import Random

import pytest
import yaml

from preflight.bundles.plan_file import BundledPlan, decode_plan, encode_plan
from preflight.plan.inventory import inventory_of
from preflight.project.inventory.hosts import LOCALHOST
from preflight.project.inventory.loader import find_project, merge_vars
from preflight.templating.scope import Scope
from preflight.templating.template import render, render_text

DRIVER = Path(__file__).parents[4] / "support" / "ansible_hostvars.py"


INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "24"))

HOSTS = [f"pc{number}.example" for number in range(9)]
VALUES = {
    "port": [7000, 7001, "{{ inventory_hostname | length }}"],
    "url": [
        "http://{{ ansible_host | d('x') }}:{{ port }}",
        "{{ inventory_hostname_short }}/{{ port }}",
    ],
    "screen": [{"title": "{{ url }}", "size": 1}, ["{{ group_names | join('+') }}", {"a": 1}]],
    "peers": ["{{ groups['all'] | length }}", "{{ groups['site'] | sort }}"],
    "ansible_host": ["127.0.0.1", "localhost"],
}
NAMES = [*VALUES, "inventory_hostname", "inventory_hostname_short", "group_names"]
EXPRESSIONS = [
    *("m[2] | default('none')", "m.get(5, 'none')", "100 in m", "m.2 is defined", "m | list"),
    *("m | dictsort", "m | sort", "m | max", "m | dict2items", "m | to_json", "m | to_nice_yaml"),
    *("m", "m | combine({5: 'new'}) | dictsort", "m | dict2items | items2dict | dictsort"),
    *("[m] | flatten | map('dictsort') | list", "deep[0].m | dictsort", "m.keys() | sum"),
    *("[2, 5] | select('in', m) | map('extract', m) | list", "quoted[2] | default('none')"),
    *("quoted | dictsort", "hostvars[last].m | dictsort", "hostvars[last].m[2] | default('none')"),
    *("shares | unique", "['a', 'A', 'b'] | unique", "['a', 'A', [1], [1]] | unique"),
    *("shares | unique(attribute='n')", "m | difference([2]) | sort", "m | unique"),
    *(
        f"shares | {name}([{{'n': 1}}, {{'n': 9}}]) | sort(attribute='n')"
        for name in ("union", "intersect", "difference", "symmetric_difference")
    ),
    *("groups is defined", "hostvars is undefined", "groups | default({}) | length"),
    *(f"hostvars[last].{name} is defined" for name in ("ansible_host", "ansible_port", "typo")),
    *("hostvars[last].ansible_host | default('none')", "'ansible_host' in hostvars[last]"),
    *("hostvars[last].get('ansible_host', 'none')", "hostvars[last].guarded"),
    "hostvars.values() | selectattr('ansible_host', 'defined') | list | length",
    "hostvars.values() | map(attribute='ansible_host', default='none') | list",
]


def write_maps(random: Random, folder: Path) -> None:
    """Add variables with numeric keys and repeated maps, and the templates that read them."""

    def numbered() -> dict[int, str]:
        return {key: random.choice("abc") for key in random.sample([-1, 2, 5, 30, 100], 3)}

    variables = {
        "m": numbered(),
        "deep": [{"m": numbered()}],
        "quoted": {str(key): value for key, value in numbered().items()},
        "shares": [{"n": random.randrange(3)} for _ in range(4)],
        "last": "{{ groups.all | sort | last }}",
        "guarded": "{{ ansible_host | default('none') }}",
    }
    shared = folder / "group_vars/all.yml"
    common = json.loads(shared.read_text())
    if random.random() < 0.5:  # some hosts then have no ansible_host
        del common["ansible_host"]
    shared.write_text(yaml.safe_dump(common | variables, sort_keys=False))
    templates = [f"={{{{ {expression} }}}}" for expression in random.sample(EXPRESSIONS, 20)]
    (folder / "templates.json").write_text(json.dumps(templates))


def nesting(random: Random) -> dict[str, list[str]]:
    """Return each group's children. Only one group on each level has any.

    Ansible keeps the groups of a level in a set, so the order of their children would be random.
    """
    lower = random.sample(["lobby", "cinema", "wall", "cafe", "attic"], 5)
    groups = {name: [] for name in [*lower, "alone"]} | {"site": lower[:3], lower[1]: lower[3:]}
    return dict(random.sample(list(groups.items()), len(groups)))


def write_inventory(seed: int, folder: Path) -> Path:
    random = Random(seed)
    children = {"ungrouped": [], **nesting(random), "all": []}
    hosts = {group: random.sample(HOSTS, random.randint(0, 3)) for group in children}
    if seed % 2:
        sections = [f"[{group}]\n" + "\n".join(names) for group, names in hosts.items()]
        sections += [
            f"[{group}:children]\n" + "\n".join(names) for group, names in children.items() if names
        ]
        random.shuffle(sections)
        file, text = folder / "hosts.ini", "\n".join(sections)
    else:
        bodies = {
            group: {"hosts": dict.fromkeys(hosts[group]), "children": dict.fromkeys(names)}
            for group, names in children.items()
        }
        file, text = folder / "hosts.yml", json.dumps(bodies)
    for kind, owners in (("group_vars", list(children)), ("host_vars", HOSTS)):
        (folder / kind).mkdir(parents=True)
        for owner in owners:
            names = VALUES if owner == "all" else random.sample(list(VALUES), random.randint(0, 2))
            variables = {name: random.choice(VALUES[name]) for name in names}
            (folder / kind / f"{owner}.yml").write_text(json.dumps(variables))
    write_maps(random, folder)
    file.write_text(text)
    (folder / "preflight.yml").write_text(f"inventory: {{hosts_file: {file.name}, vars_dir: .}}")
    return file


@pytest.mark.skipif(sys.platform == "win32", reason="Ansible does not run on Windows")
def test_generated_inventories(tmp_path: Path) -> None:
    files = [write_inventory(seed, tmp_path / str(seed)) for seed in range(INPUTS)]
    run = subprocess.run(
        [sys.executable, "-P", DRIVER, json.dumps(NAMES), *files],
        env={"HOME": str(tmp_path), "LC_ALL": "C.UTF-8"},
        cwd=tmp_path,
        input="",
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.returncode == 0, run.stderr
    for file, expected in zip(files, json.loads(run.stdout), strict=True):
        target = LOCALHOST.names()
        project = find_project(file.parent)
        target.inventory = inventory_of(project, ())
        scope = Scope(target=target)
        assert render("{{ groups }}", scope) == expected["groups"], file
        assert render("{{ groups | list }}", scope) == list(expected["groups"]), file
        assert render("{{ hostvars | list }}", scope) == list(expected["hostvars"]), file
        for host, variables in expected["hostvars"].items():
            templates = {name: f"{{{{ hostvars['{host}'].{name} }}}}" for name in variables}
            assert render(templates, scope) == variables, (file, host)
            assert render(f"{{{{ {NAMES} | select('in', hostvars['{host}']) }}}}", scope) == [
                *variables
            ]

        first = next(host for host in project.hosts if host.name in [*expected["hostvars"]][:1])
        own = merge_vars(project, first, {}, ())
        plan = BundledPlan(name="", playbook="", start="", vars=own, tasks=[])
        for variables in (own, decode_plan(encode_plan(plan)).vars):
            role = Scope(vars=variables, target=target, in_roles=True)
            rendered = {text: render_text(text, role) for text in expected["rendered"]}
            assert rendered == expected["rendered"], file
