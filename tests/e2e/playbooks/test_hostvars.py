"""``groups`` and ``hostvars`` in runs, ``validate``, status, reviews, halts and bundles."""

from __future__ import annotations

from pathlib import Path

import pytest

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
LISTED = "north:7000 south:7001 "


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
