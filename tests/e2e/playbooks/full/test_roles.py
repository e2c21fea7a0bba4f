"""The expensive tests of ``../test_roles.py``."""

import itertools
import json
import shutil
import zipfile

import pytest

from tests.e2e.playbooks.test_roles import (
    apply_strictly,
    copies,
    guides_role,
    inventory_named_hosts,
    move_to_actions,
    written,
)
from tests.e2e.playbooks.test_roles import site as site
from tests.support.roles import ansible, ansible_inventory, renders, role, writes
from tests.support.site import Site, sh


def test_every_combination_of_places_and_the_guides_role_agree_with_ansible(site):
    paths = {
        "outer_defaults": "roles/outer/defaults/main.yml",
        "defaults": "roles/kiosk/defaults/main.yml",
        "group": "group_vars/all.yml",
        "host": "host_vars/here.yml",
        "outer_vars": "roles/outer/vars/main.yml",
        "vars": "roles/kiosk/vars/main.yml",
    }
    values = {place: {} for place in (*paths, "play", "extra")}
    lines = []
    for number, chosen in enumerate(itertools.product((False, True), repeat=len(values))):
        places = list(itertools.compress(values, chosen))
        for place in places:
            values[place][f"v{number}"] = place
        lines.append(f"{places} {{{{ v{number} | default('unset') }}}}")
        # The playbook's maps and -e are merged key by key, with or without a role.
        if len(places) == 2 and {"play", "extra"}.isdisjoint(places):
            for place in places:
                values[place][f"m{number}"] = {place: 1}
            lines.append(f"{places} {{{{ m{number} | join(',') }}}}")
    guides_role(site)  # it shares the run, since Ansible is slow to start
    values["host"]["signage_folder"] = str(site.folder / "signage")
    for place, path in paths.items():
        site.write(path, json.dumps(values[place]))
    site.write("roles/kiosk/templates/all.j2", "\n".join(lines) + "\n")
    template = {"template": {"src": "all.j2", "dest": str(site.folder / "theirs")}}
    site.write("roles/kiosk/tasks/main.yml", json.dumps([template]))
    site.write("roles/outer/tasks/main.yml", "[include_role: {name: kiosk}]")
    roles = ["outer", "signage"]
    play = {"hosts": "all", "gather_facts": False, "vars": values["play"], "roles": roles}
    site.write("play.yml", json.dumps([play]))
    role(site, renders(site, "all.j2"))
    role(site, {"uses": "kiosk"}, name="outer")
    site.playbook({"uses": "outer"}, {"uses": "signage"}, vars=values["play"])
    flags = [f"-e{name}={value}" for name, value in values["extra"].items()]

    ansible(site, "play.yml", "-e", json.dumps(values["extra"]))
    by_ansible = written(site.folder / "signage")
    shutil.rmtree(site.folder / "signage")
    site.apply(*flags)
    assert site.read("out").splitlines() == site.read("theirs").splitlines()
    assert written(site.folder / "signage") == by_ansible


def test_variable_file_with_a_mistake_stops_a_new_project(tmp_path):
    site = Site(tmp_path)
    (tmp_path / "preflight.yml").unlink()
    site.run("init")
    broken = "volume: 5\ntitle: Hall 2: Dinosaurs"
    role(site, writes(site, "{{ volume }}"), defaults="volume: 100", vars=broken)
    site.playbook({"uses": "kiosk"})
    assert "vars/main.yml:2" in site.run("validate", "site.yml", code=2)
    assert "vars/main.yml:2" in site.apply("-t", "local", code=2)
    assert site.read("out") is None


@pytest.mark.parametrize("place", ["roles", "actions"])
def test_order_of_the_search_is_the_same_in_a_run_and_in_a_bundle(site, tmp_path, place):
    folder = {"sync": {"src": "films", "dest": str(site.folder / "copy")}}
    tasks = renders(site, "both"), copies(site, "both"), copies(site, "templates/raw"), folder
    role(site, *tasks, copies(site, "old"), {"uses": "kiosk/part"})
    role(site, renders(site, "hosts", "hosts.out"), name="kiosk/part")
    names = "files/both templates/both templates/raw files/films/a files/old templates/hosts"
    for name in names.split():
        site.write(f"roles/kiosk/{name}", name)
    site.write("old", "project")
    site.write("hosts", "project")
    call = {"uses": "kiosk", "ignore_warnings": ["action_file_hidden"] * (place == "actions")}
    site.playbook(call, copies(site, "./hosts") | {"when": "facts.hostname == ''"})
    expected = {"out": "templates/both", "both.out": "files/both", "raw.out": "templates/raw"}
    expected |= {"copy/a": "files/films/a", "old.out": "files/old", "hosts.out": "templates/hosts"}
    if place == "actions":
        move_to_actions(site)
        expected |= {"old.out": "project", "hosts.out": "project"}
    apply_strictly(site)
    assert {name: site.read(name) for name in expected} == expected

    site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    with zipfile.ZipFile(bundle) as archive:
        assert (b"in_roles" in archive.read("plan.json")) == (place == "roles")
    for name in expected:
        site.write(name, "drifted")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert {name: site.read(name) for name in expected} == expected


def test_a_role_finds_each_file_where_ansible_does(site):
    ansible_inventory(site)
    names, ours, theirs = [], [], []
    for module, folder, task in (("copy", "files", copies), ("template", "templates", renders)):
        places = [f"roles/kiosk/{folder}", "roles/kiosk", f"roles/outer/{folder}", folder, "."]
        for first in range(len(places)):
            names.append(name := f"{module}{first}")
            for place in places[first:]:
                site.write(f"{place}/{name}", place)
            ours.append(
                copies(site, name) if task is copies else renders(site, name, f"{name}.out")
            )
            theirs.append({module: {"src": name, "dest": str(site.folder / f"{name}.theirs")}})
    role(site, *ours)
    role(site, {"uses": "kiosk"}, name="outer")
    site.write("roles/kiosk/tasks/main.yml", json.dumps(theirs))
    site.write("roles/outer/meta/main.yml", "dependencies: [kiosk]")
    site.write("play.yml", "[{hosts: all, gather_facts: false, roles: [outer]}]")
    site.playbook({"uses": "outer"})
    apply_strictly(site)
    ansible(site, "play.yml")
    assert {name: site.read(f"{name}.out") for name in names} == {
        name: site.read(f"{name}.theirs") for name in names
    }


def test_an_actions_own_file_wins_over_the_inventory(site, tmp_path):
    inventory_named_hosts(site)
    folder = {"sync": {"src": "group_vars", "dest": str(site.folder / "copy")}}
    first = sh("echo read") | {"register": "first", "read_only": True}
    explicit = {"file": {"src": "../../hosts", "dest": str(site.folder / "explicit")}}
    tasks = first, renders(site, "hosts"), copies(site, "preflight.yml"), folder, explicit
    role(site, *tasks)
    site.write("roles/kiosk/templates/hosts", "own {{ first.stdout }}")
    site.write("roles/kiosk/files/preflight.yml", "own")
    site.write("roles/kiosk/files/group_vars/all.yml", "own")
    move_to_actions(site)
    site.write("actions/backup/action.yml", json.dumps({"tasks": [copies(site, "hosts")]}))
    site.playbook({"uses": "kiosk"}, {"uses": "backup"})  # so the bundle has both files
    expected = {"out": "own read", "preflight.yml.out": "own", "copy/all.yml": "own"}
    expected |= dict.fromkeys(("hosts.out", "explicit"), site.read("hosts"))
    site.run("check", "site.yml", "--save", "seen.json")
    site.run("apply", "--reviewed", "seen.json")
    assert {name: site.read(name) for name in expected} == expected
    assert '"edited"' not in site.run("status", "--output", "json")
    site.edit("actions/kiosk/files/preflight.yml", "own", "later")
    assert '"edited"' in site.run("status", "--output", "json")
    expected["preflight.yml.out"] = "later"

    site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    for name in expected:
        site.write(name, "drifted")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert {name: site.read(name) for name in expected} == expected
