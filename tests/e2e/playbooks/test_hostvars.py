"""``groups`` and ``hostvars`` in runs, ``validate``, status, reviews, halts and bundles."""

from __future__ import annotations

import json
import zipfile
from pathlib import Path

import pytest

from tests.support.releases import Release
from tests.support.site import Site, sh

INVENTORY = """\
inventory:
  groups: {desks: {}, players: {vars: {port: 7000}}}
  hosts:
    - {name: desk, transport: local, groups: [desks]}
    - {name: spare, transport: local, groups: [desks]}
    - {name: north, address: 127.0.0.1, groups: [players], vars: {room: attic}}
    - {name: south, address: 127.0.0.1, groups: [players], vars: {port: 7001}}
"""
UNRELATED_HOST = "    - {name: cafe, address: 127.0.0.1, vars: {menu: soup}}\n"
PLAYERS = "{% for name in groups.players %}{{ name }}:{{ hostvars[name].port }} {% endfor %}"
WITH_FACT = "{% if facts.hostname != '' %}" + PLAYERS + "{% endif %}"
LISTED = "north:7000 south:7001 "

each_template = pytest.mark.parametrize("template", [PLAYERS, WITH_FACT], ids=["plain", "fact"])


@pytest.fixture
def site(tmp_path: Path) -> Site:
    site = Site(tmp_path)
    site.write("preflight.yml", INVENTORY)
    site.write("a.j2", PLAYERS)
    site.playbook(write_list(site), targets="desks")
    return site


def write_list(site: Site, **keys: object) -> dict[str, object]:
    dest = f"{site.folder}/{{{{ target.name }}}}.conf"
    return {"file": {"dest": dest, "content_template": "a.j2"}, **keys}


def make_unrelated_edits(site: Site) -> None:
    site.edit("preflight.yml", "attic", "cellar")
    site.write("preflight.yml", f"{site.read('preflight.yml')}{UNRELATED_HOST}")


def stage(site: Site) -> Path:
    site.run("stage", "site.yml", "-t", "desk")
    (bundle,) = site.folder.glob("dist/bundles/*.zip")
    return bundle


def member(bundle: Path, name: str) -> str:
    with zipfile.ZipFile(bundle) as archive:
        return archive.read(name).decode()


def test_workers_read_conditions_variables_and_files(site: Site) -> None:
    once = {
        "when": "inventory_hostname == groups['desks'][0]",
        "for_each": "{{ groups.players }}",
        "file": {"dest": f"{site.folder}/{{{{ target.name ~ item }}}}", "content": "{{ room }}"},
    }
    variables = {"room": "{{ hostvars.north.room }}"}
    site.playbook(write_list(site), once, targets="desks", vars=variables)
    site.run("validate", "site.yml", "--strict")
    site.run("plan", "site.yml")
    site.apply("--processes=2")
    assert site.read("desk.conf") == site.read("spare.conf") == LISTED
    assert (site.read("desksouth"), site.read("sparesouth")) == ("attic", None)


@pytest.mark.parametrize(
    ("expression", "message"),
    [
        ("groups['player']", "no such group"),
        ("hostvars.nort.port", "no such host"),
        ("hostvars.north.ansible_hostname", "no other machine is contacted"),
        ("hostvars.north.key", "cannot be read through hostvars"),
    ],
)
def test_validate_explains(site: Site, expression: str, message: str) -> None:
    site.edit("preflight.yml", "room: attic", "key: 'secret:key'")
    site.playbook({"debug": {"msg": f"{{{{ {expression} }}}}"}}, targets="desks")
    assert message in site.run("validate", "site.yml", code=2)


@each_template
def test_status_follows_only_what_is_read(site: Site, template: str) -> None:
    site.write("a.j2", template)
    site.apply()
    make_unrelated_edits(site)
    site.run("status", "desks", "--exit-code")
    site.edit("preflight.yml", "7001", "7002")
    site.run("status", "desks", "--exit-code", code=1)


def test_retry_is_refused_only_after_a_value_that_was_read_has_changed(site: Site) -> None:
    site.playbook(write_list(site), sh("test -e ready"), targets="desks")
    site.apply(code=1)
    site.write("ready", "")
    site.edit("preflight.yml", "7001", "7002")
    assert "has changed since" in site.run("retry", code=3)
    site.edit("preflight.yml", "7002", "7001")
    make_unrelated_edits(site)
    site.run("retry")


def test_review_binds_what_a_waiting_task_reads(site: Site) -> None:
    site.write("a.j2", "{{ made.stdout }}" + PLAYERS)
    site.playbook({**sh("true"), "register": "made"}, write_list(site), targets="desks")
    site.run("check", "site.yml", "--save", "review.json")
    site.edit("preflight.yml", "7001", "7002")
    assert "groups or hostvars" in site.run("apply", "--reviewed", "review.json", code=3)
    site.edit("preflight.yml", "7002", "7001")
    make_unrelated_edits(site)
    site.run("apply", "--reviewed", "review.json")
    assert site.read("desk.conf") == LISTED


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


def test_bundle_does_not_take_a_default_for_what_it_lacks(site: Site) -> None:
    site.write("a.j2", "{{ groups.players | default([]) }}")
    site.playbook(write_list(site, when="wanted | default(false)"))
    arguments = ("apply", "--bundle", str(stage(site)), "-t", "desk", "-e", "wanted=true")
    assert "stage it again" in site.run(*arguments, code=1)


@pytest.mark.parametrize("variable", ["room", "ansible_default_ipv4.address"])
def test_stage_warns_of_a_value_that_a_host_does_not_have(site: Site, variable: str) -> None:
    assert "bundle_incomplete" not in site.run("stage", "site.yml", "-t", "desk")
    site.write("a.j2", PLAYERS.replace("port", variable))
    output = site.run("stage", "site.yml", "-t", "desk")
    assert "bundle_incomplete" in output
    assert f"{variable.partition('.')[0]} is not defined" in output


def test_stage_refuses_a_computed_variable_next_to_a_fact(site: Site) -> None:
    site.write("a.j2", "{{ hostvars.north[facts.hostname] }}")
    assert "write each variable's name" in site.run("stage", "site.yml", "-t", "desk", code=2)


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
