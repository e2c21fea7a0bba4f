"""Generated inventories have the hosts, groups and variables of ``ansible-inventory --list``."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path
from random import Random
from typing import Any

import pytest

from preflight.project.inventory.loader import find_project, merge_vars

DRIVER = Path(__file__).parents[5] / "support" / "ansible_inventory.py"


INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "12"))

# No group has the name of a host: Ansible would give that host's variables to the group.
GROUPS = ["lobby", "Cinema", "floor_1", "b-wing", "screens", "pc", "säle"]
PATTERNS = [
    *("pc1", "pc2", "pc[1:3]", "pc[08:11]", "pc[1:9:4]", "pc[:2]", "wall-[a:c].example"),
    *("r[1:2]-[x:z:2]", "pc2:2222", "pc[2:4]:2200", "127.0.0.[1:2]", "[::1]:2022", "::1", "größe"),
]
NAMES = ["page", "volume", "screen", "muted", "Room"]
INI_VALUES = [
    *("1", "-3", "1.10", "0644", "1e3", "0x1f", "1_000", "True", "true", "no", "None", ""),
    *("two words", "'quoted'", '"5"', "a=b", "a#b", "5 # five", "x ; y", "C:\\Users\\kiosk", "é"),
    *("[1, 'a']", "(1, 2)", "{'w': 1}", "{'h': {'a': None}}", "10:30", "127.0.0.1", "{{ page }}"),
]
YAML_VALUES = [
    *("1", "-3", "1.10", "1e3", "1.5e+3", "0x1f", "1_000", "+1", "true", "yes", "Off", "n", "~"),
    *("two words", "'yes'", '"5"', "10:30", "'C:\\Users'", "é", "2026-01-31", "'{{ page }}'"),
    *("[1, a, no]", "{w: 1}", "{h: {a: }}", "{h: {b: 2}, w: 3}", "{80: http}", "{}", "!!str 1"),
]
CONNECTIONS = {
    "ansible_user": ["kiosk", "admin"],
    "ansible_port": ["22", "2201"],
    "ansible_host": ["127.0.0.1", "localhost"],
    "ansible_password": ["first", "second"],
}


def variables(random: Random, values: list[str], *, priority: bool = False) -> dict[str, str]:
    chosen = {name: random.choice(values) for name in random.sample(NAMES, random.randint(0, 3))}
    for name, options in CONNECTIONS.items():
        if random.random() < 0.15:
            chosen[name] = random.choice(options)
    if priority and random.random() < 0.3:
        chosen["ansible_group_priority"] = random.choice(["0", "2", "10"])
    return chosen


def nesting(random: Random) -> dict[str, list[str]]:
    groups = random.sample(GROUPS, random.randint(2, len(GROUPS)))
    return {
        group: [child for child in groups[index + 1 :] if random.random() < 0.3]
        for index, group in enumerate(groups)
    }


def ini_inventory(random: Random, groups: dict[str, list[str]]) -> str:
    def hosts() -> list[str]:
        return [
            shlex.join(
                [pattern, *(f"{k}={v}" for k, v in variables(random, INI_VALUES).items())]
            ).replace(shlex.quote(pattern), pattern, 1)
            + random.choice(["", "  # a comment"])
            for pattern in random.sample(PATTERNS, random.randint(0, 3))
        ]

    sections: list[list[str]] = []
    for group in ["all", "ungrouped", *groups]:
        assigned = variables(random, INI_VALUES, priority=group in groups)
        equals = random.choice(["=", " = "])
        sections.append([f"[{group}:vars]", *(f"{k}{equals}{v}" for k, v in assigned.items())])
        sections += [
            [f"[{group}] # hosts", "; note", *hosts()] for _ in range(random.randint(1, 2))
        ]
        if groups.get(group):
            sections.append([f"[{group}:children]", *(f"  {child}" for child in groups[group])])
    random.shuffle(sections)
    return "\n".join([*hosts(), *(line for section in sections for line in [*section, ""])])


def flow(entries: dict[str, str]) -> str:
    return "{" + ", ".join(f"'{key}': {value}" for key, value in entries.items()) + "}"


def yaml_inventory(random: Random, groups: dict[str, list[str]]) -> str:
    def body(group: str, children: list[str], depth: int) -> str:
        patterns = random.sample(PATTERNS, random.randint(0, 2))
        parts = {
            "hosts": flow({name: flow(variables(random, YAML_VALUES)) for name in patterns}),
            "vars": flow(variables(random, YAML_VALUES, priority=group != "all")),
            "children": flow(
                {name: body(name, groups[name], 1) if not depth else "" for name in children}
            ),
        }
        return flow(dict(random.sample(list(parts.items()), 3)))

    tops = [f"{group}: {body(group, children, 0)}" for group, children in groups.items()]
    tops.append(f"all: {body('all', random.sample(list(groups), 2), 0)}")
    random.shuffle(tops)
    return "\n".join(tops)


def write_variable_files(random: Random, folder: Path, names: list[str]) -> None:
    folder.mkdir()
    for name in (name for name in names if random.random() < 0.5):
        forms = [[""], [".yml"], [".yaml"], [".yml", ".yaml"], ["/b.yml", "/a", "/c/d.yaml"]]
        for suffix in random.choice([*forms, ["/.hidden.yml", "/old.yml~", "/x.txt", "/y.yml"]]):
            path = folder / (name + suffix)
            path.parent.mkdir(parents=True, exist_ok=True)
            lines = [f"{key}: {value}\n" for key, value in variables(random, YAML_VALUES).items()]
            path.write_text("".join(["---\n", *lines]), encoding="utf-8")


def generate(seed: int, folder: Path) -> Path:
    random = Random(seed)
    groups = nesting(random)
    folder.mkdir()
    write, suffix = (ini_inventory, ".ini") if seed % 2 else (yaml_inventory, ".yml")
    file = folder / random.choice(["hosts", f"hosts{suffix}"])
    newline = random.choice(["\n", "\r\n"])
    file.write_text(write(random, groups), encoding="utf-8", newline=newline)
    write_variable_files(random, folder / "group_vars", ["all", "ungrouped", *groups])
    write_variable_files(random, folder / "host_vars", ["pc1", "pc2", "wall-a.example", "r1-x"])
    (folder / "preflight.yml").write_text(f"inventory: {{hosts_file: {file.name}, vars_dir: .}}")
    return file


def members(listing: dict[str, Any], group: str) -> set[str]:
    entry = listing.get(group, {})
    nested = (members(listing, child) for child in entry.get("children", ()))
    return set(entry.get("hosts", ())).union(*nested)


@pytest.mark.skipif(sys.platform == "win32", reason="Ansible does not run on Windows")
def test_generated_inventories(tmp_path: Path) -> None:
    files = [generate(seed, tmp_path / str(seed)) for seed in range(INPUTS)]
    environment = {
        "HOME": str(tmp_path),
        "LC_ALL": "C.UTF-8",
        "ANSIBLE_INVENTORY_ENABLED": "yaml,ini",
        "ANSIBLE_INVENTORY_UNPARSED_FAILED": "true",
    }
    subprocess.run(
        [sys.executable, "-P", DRIVER, *files],
        env=environment,
        cwd=tmp_path,
        input=b"",
        capture_output=True,
        check=True,
    )
    for file in files:
        assert Path(f"{file}.out").exists(), Path(f"{file}.err").read_text()
        listing = json.loads(Path(f"{file}.out").read_text(encoding="utf-8"))
        project = find_project(file.parent)
        assert {host.name for host in project.hosts} == members(listing, "all"), file
        groups = {child for entry in listing.values() for child in entry.get("children", ())}
        assert set(project.groups) == groups, file
        for group in groups:
            names = {host.name for host in project.hosts if group in host.groups}
            assert names == members(listing, group), (file, group)
        for host in project.hosts:
            expected = listing["_meta"]["hostvars"].get(host.name, {})
            assert (host.address, host.port, host.username, host.password) == (
                expected.get("ansible_host", host.name),
                expected.get("ansible_port", 0),
                expected.get("ansible_user", ""),
                expected.pop("ansible_password", ""),
            ), (file, host.name)
            actual = merge_vars(project, host, {}, ())
            del actual["preflight"]
            # As JSON, 1 differs from true and from 1.0.
            same = json.dumps(actual, sort_keys=True) == json.dumps(expected, sort_keys=True)
            assert (actual, same) == (expected, True), (file, host.name)
