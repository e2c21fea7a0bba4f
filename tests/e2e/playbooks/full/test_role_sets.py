"""Generated sets of two or three roles, with dependencies and parts, beside ansible-core.

Each set is one play there, and one playbook here. Ansible is slow to start, so all share one run.
"""

import itertools
import json
import os
import random

from tests.support.roles import ansible, ansible_inventory, renders, role
from tests.support.site import Site, sh

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "7"))
RENDERED = "{{ lookup('template', 'all.j2') | quote }}"  # far quicker than the module
SHAPES = [  # the roles of the play, and the dependencies of each role
    ("ab", {}),
    ("a", {"a": "b"}),
    ("abc", {}),
    ("ac", {"a": "b"}),
    ("ca", {"a": "b"}),
    ("a", {"a": "bc"}),
    ("a", {"a": "b", "b": "c"}),
]
BACKSLASHES = [
    r"""{{ "C:" + "\temp\new" }}""",
    r"""{{ '\\server\share' }}\n{{- '\x41é' -}}""",
    r"""{{ "ab" | regex_replace("(a)\w", "\1\1") }}""",
    r"""{{ "say \"hi\"" }} {{ 'it\'s' }}""",
    r"""{% set tab = "a\tb" %}{{ tab ~ "\t" }}""",
]


def callers(name, dependencies):
    direct = {role for role, needed in dependencies.items() if name in needed}
    return direct.union(*(callers(role, dependencies) for role in direct))


def write_set(site, number, rng):
    """Write the roles of one set for both tools, and return its play and its outputs."""
    listed, dependencies = SHAPES[number % len(SHAPES)]
    letters = sorted({*listed, *"".join(dependencies.values())})
    places = list(itertools.product(letters, ("defaults", "vars")))
    values = {place: {} for place in places}
    defined_in = {}
    for index, chosen in enumerate(itertools.product((False, True), repeat=len(places))):
        defined_in[f"v{index}"] = list(itertools.compress(places, chosen))
        for place in defined_in[f"v{index}"]:
            values[place][f"v{index}"] = " ".join(place)
    values[rng.choice(places)]["line"] = "{{ said.stdout }} and {{ v1 }}"
    for index, text in enumerate(BACKSLASHES):
        values[rng.choice(places)][f"path{index}"] = text

    outputs = []
    for letter in letters:
        name, own = f"{letter}{number}", {letter, *callers(letter, dependencies)}
        # A name that a role or its callers define keeps that value here, as the guide says.
        free = [n for n, where in defined_in.items() if own.isdisjoint(dict(where))]
        alone = [n for n, where in defined_in.items() if own.issuperset(dict(where))]
        read = [*free, *alone, "line", *(f"path{index}" for index in range(len(BACKSLASHES)))]
        template = "".join(f"{each}: {{{{ {each} | default('unset') }}}}\n" for each in read)
        site.write(f"roles/{name}/templates/all.j2", template)
        ours = [
            sh(f"printf {name}") | {"register": "said", "read_only": True},
            renders(site, "all.j2", f"{name}.ours"),
        ]
        theirs = [
            {"raw": f"printf {name}", "register": "said"},
            {"raw": f"printf %s {RENDERED} >{site.folder}/{name}.theirs"},
        ]
        if rng.random() < 0.6:
            role(site, *ours, name=f"{name}/part")
            site.write(f"roles/{name}/tasks/part.yml", json.dumps(theirs))
            ours, theirs = [{"uses": f"{name}/part"}], [{"include_tasks": "part.yml"}]
        needed = [f"{each}{number}" for each in dependencies.get(letter, "")]
        folders = {kind: json.dumps(values[letter, kind]) for kind in ("defaults", "vars")}
        role(site, *({"uses": each} for each in needed), *ours, name=name, **folders)
        site.write(f"roles/{name}/tasks/main.yml", json.dumps(theirs))
        site.write(f"roles/{name}/meta/main.yml", json.dumps({"dependencies": needed}))
        outputs.append(name)
    roles = [f"{letter}{number}" for letter in listed]
    site.write(f"{number}.yml", json.dumps({"tasks": [{"uses": name} for name in roles]}))
    return {"hosts": "all", "gather_facts": False, "roles": roles}, outputs


def test_generated_sets_of_roles_agree_with_ansible(tmp_path):
    site = Site(tmp_path)
    ansible_inventory(site)
    numbers = range(INPUTS)
    sets = [write_set(site, number, random.Random(number)) for number in numbers]
    site.write("play.yml", json.dumps([play for play, _ in sets]))
    site.playbook(**{"import": [f"{number}.yml" for number in numbers]})
    site.apply()
    ansible(site, "play.yml")
    for name in (name for _, outputs in sets for name in outputs):
        assert site.read(f"{name}.ours").split("\n") == site.read(f"{name}.theirs").split("\n"), (
            name
        )
