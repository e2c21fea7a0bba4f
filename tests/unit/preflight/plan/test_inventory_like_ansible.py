"""Generated inventories give templates the ``groups`` and ``hostvars`` of ansible-core."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from random import Random

import pytest

from preflight.plan.inventory import inventory_of
from preflight.project.inventory.hosts import LOCALHOST
from preflight.project.inventory.loader import find_project
from preflight.templating.scope import Scope
from preflight.templating.template import render

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "24"))
DRIVER = Path(__file__).parents[3] / "support" / "ansible_hostvars.py"
HOSTS = [f"pc{number}.example" for number in range(9)]
VALUES = {
    "port": [7000, 7001, "{{ inventory_hostname | length }}"],
    "url": ["http://{{ ansible_host }}:{{ port }}", "{{ inventory_hostname_short }}/{{ port }}"],
    "screen": [{"title": "{{ url }}", "size": 1}, ["{{ group_names | join('+') }}", {"a": 1}]],
    "peers": ["{{ groups['all'] | length }}", "{{ groups['site'] | sort }}"],
    "ansible_host": ["127.0.0.1", "localhost"],
}
NAMES = [*VALUES, "inventory_hostname", "inventory_hostname_short", "group_names"]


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
    file.write_text(text)
    (folder / "preflight.yml").write_text(f"inventory: {{hosts_file: {file.name}, vars_dir: .}}")
    return file


@pytest.mark.tier("ci")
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
        target.inventory = inventory_of(find_project(file.parent), ())
        scope = Scope(target=target)
        assert render("{{ groups }}", scope) == expected["groups"], file
        assert render("{{ groups | list }}", scope) == list(expected["groups"]), file
        assert render("{{ hostvars | list }}", scope) == list(expected["hostvars"]), file
        for host, variables in expected["hostvars"].items():
            templates = {name: f"{{{{ hostvars['{host}'].{name} }}}}" for name in NAMES}
            assert render(templates, scope) == variables, (file, host)
