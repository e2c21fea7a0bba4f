"""The expensive tests of ``../test_hostvars.py``."""

from __future__ import annotations

import json
import zipfile
from pathlib import Path

import pytest

from tests.e2e.playbooks.test_hostvars import (
    LISTED,
    PLAYERS,
    make_unrelated_edits,
    stage,
    write_list,
)
from tests.e2e.playbooks.test_hostvars import site as site
from tests.support.releases import Release
from tests.support.site import Site, sh

WITH_FACT = "{% if facts.hostname != '' %}" + PLAYERS + "{% endif %}"

each_template = pytest.mark.parametrize("template", [PLAYERS, WITH_FACT], ids=["plain", "fact"])


def member(bundle: Path, name: str) -> str:
    with zipfile.ZipFile(bundle) as archive:
        return archive.read(name).decode()


@each_template
def test_status_follows_only_what_is_read(site: Site, template: str) -> None:
    site.write("a.j2", template)
    site.apply()
    make_unrelated_edits(site)
    site.run("status", "desks", "--exit-code")
    site.edit("preflight.yml", "7001", "7002")
    site.run("status", "desks", "--exit-code", code=1)


def test_only_a_value_that_is_read_fixes_a_halted_change(site: Site) -> None:
    health = [sh("! grep -qs 666 {{ target.name }}.conf")]
    site.playbook(
        write_list(site), targets="desks", health=health, rollout={"waves": [1], "soak": 0}
    )
    site.apply()
    site.edit("preflight.yml", "7001", "666")
    site.apply(code=1)
    make_unrelated_edits(site)
    assert "A halt is open" in site.apply(code=1)
    assert site.read("spare.conf") == LISTED
    site.edit("preflight.yml", "666", "7002")
    site.apply()
    assert site.read("spare.conf") == "north:7000 south:7002 "


@each_template
def test_bundle_has_only_what_is_read(site: Site, template: str) -> None:
    site.write("a.j2", template)
    make_unrelated_edits(site)
    bundle = stage(site)
    for unread in ("cafe", "soup", "cellar", "spare"):
        assert unread not in member(bundle, "plan.json")
    site.run("apply", "--bundle", str(bundle), "-t", "desk")
    assert site.read("desk.conf") == LISTED


@each_template
def test_role_reads_the_inventory_in_a_run_and_in_a_bundle(site: Site, template: str) -> None:
    site.write("roles/show/templates/a.j2", template + "{{ first }} {{ room }}")
    site.write("roles/show/defaults/main.yml", "first: \"{{ groups['players'][0] }}\"")
    action = {"name": "show", "inputs": {"room": {}}, "tasks": [write_list(site)]}
    site.write("roles/show/action.yml", json.dumps(action))
    (site.folder / "a.j2").unlink()
    site.edit("preflight.yml", "port: 7001", "port: 7001, room: cellar")
    site.playbook({"uses": "show", "with": {"room": "{{ hostvars.north.room }}"}}, targets="desks")
    site.run("validate", "site.yml")
    site.apply("-t", "spare")
    site.run("apply", "--bundle", str(stage(site)), "-t", "desk")
    assert site.read("desk.conf") == site.read("spare.conf") == f"{LISTED}north attic"


def test_bundle_of_a_kiosk_has_only_its_own_server(site: Site) -> None:
    site.edit(
        "preflight.yml", "desk, transport", "desk, platform: {os: linux, arch: arm64}, transport"
    )
    url = "http://{{ hostvars.north.ansible_host }}:{{ hostvars.north.port }}"
    site.playbook({"uses": "preflight/linux-kiosk", "with": {"url": url}}, become=True)
    answers = json.loads(member(stage(site), "plan.json"))["inventory"]
    assert {question["path"][1] for question, _ in answers} == {"north"}


def test_own_variable_of_a_role_is_not_merged_with_the_inventory(site: Site) -> None:
    site.write("roles/user/defaults/main.yml", "groups: {extra: [video]}")
    action = {"name": "user", "tasks": [{"debug": {"msg": "in {{ groups.extra[0] }}"}}]}
    site.write("roles/user/action.yml", json.dumps(action))
    site.playbook({"uses": "user"}, targets="desks")
    assert "in video" in site.apply()


def test_release_0_16_refuses_a_new_bundle(
    site: Site, tmp_path_factory: pytest.TempPathFactory
) -> None:
    old = Release("0.16.0", tmp_path_factory.mktemp("release"))
    refused = old.preflight(site.folder, "apply", "--bundle", str(stage(site)), "-t", "desk")
    assert "bundle format 11 is not supported: upgrade preflight" in refused.out + refused.err


def test_fallback_for_the_bare_name_groups_reads_no_inventory(
    site: Site, tmp_path_factory: pytest.TempPathFactory
) -> None:
    old = Release("0.15.0", tmp_path_factory.mktemp("release"))
    site.write("a.j2", "{{ groups | default([]) }} {{ target.groups }}")
    bundle = stage(site)
    assert "inventory" not in json.loads(member(bundle, "plan.json"))
    assert old.preflight(site.folder, "apply", "site.yml").code == 0
    site.run("status", "desks", "--exit-code")  # the digests are those of that release
