"""The expensive tests of ``../test_loop_files.py``."""

import json
from zipfile import ZipFile

import pytest

from tests.e2e.validation.test_loop_files import loop, use_ssh
from tests.e2e.validation.test_loop_files import site as site

FAULTS = {
    "{{ colur }}": "vars.colur is not defined",
    "{{ lookup('env', 'A') }}": "lookup",
    "{% if %}": "b.j2:1",
}


def test_state_status_reviews_and_bundles_cover_the_templates(site):
    site.write("b.j2", "{{ colour }} {{ ansible_system }}")
    site.playbook(loop(), vars={"colour": "red"})
    site.apply()
    assert site.read("out/1") in ("red Linux", "red Darwin")
    assert site.state_diff() == {}
    assert "up to date" in site.run("status")
    site.run("stage", "site.yml")
    with ZipFile(next(site.folder.rglob("*.zip"))) as bundle:
        assert any(name.endswith("b.j2") for name in bundle.namelist())
    site.edit("site.yml", "red", "blue")
    assert [*site.state_diff().values()] == [("changed", ["content_template"])]
    site.run("check", "site.yml", "--save", "review.json")
    site.edit("b.j2", "colour }}", "colour }}!")
    site.run("apply", "--reviewed", "review.json", code=3)
    assert site.read("out/1").startswith("red")


@pytest.mark.parametrize("text", FAULTS)
def test_a_fault_in_a_later_template_is_an_error(site, text):
    site.write("b.j2", text)
    site.playbook(loop(), vars={"colour": "red"})
    assert FAULTS[text] in site.run("validate", "site.yml", code=2)
    site.apply(code=2)
    assert site.read("out/0") is None


def test_items_may_be_maps_from_a_roles_defaults(site):
    site.write("roles/r/defaults/main.yml", "files: [{src: a.j2}, {src: b.j2}, {src: b.j2}]")
    site.write("roles/r/templates/b.j2", "{{ item.src }}\n{% if %}")
    site.write("roles/r/action.yml", json.dumps({"tasks": [loop("{{ files }}", name="item.src")]}))
    site.playbook({"uses": "r"})
    assert site.run("validate", "site.yml", code=2).count("b.j2:2") == 1


@pytest.mark.parametrize("param", ["src", "content_template"])
def test_a_missing_later_file_is_reported_once(site, param):
    site.playbook(loop(["a.j2", "gone", "gone"], param))
    assert "'gone' was not found" in site.run("validate", "site.yml")  # an item may create it
    use_ssh(site)
    assert site.run("validate", "site.yml", code=2).count("'gone' was not found") == 1
    site.playbook(loop(["a.j2", "gone"], param, when="index == 1"))
    assert "'gone' was not found" in site.run("validate", "site.yml", code=2)
    assert "'gone' was not found" in site.apply(code=2)


def test_a_skipped_or_absent_item_needs_no_file(site):
    site.write("b.j2", "{% if %}")
    removing = loop(["a.j2", "b.j2", "gone"]) | {"name": "Remove"}
    removing["file"]["ensure"] = "{{ 'absent' if index else 'present' }}"
    site.playbook(loop(["a.j2", "b.j2", "gone"], when="index == 0"), removing)
    site.apply()
    use_ssh(site)
    site.run("validate", "site.yml", "--strict")


def test_an_earlier_task_may_generate_the_template(site):
    site.playbook({"file": {"dest": "b.j2", "content": "b"}}, loop())
    site.run("validate", "site.yml", "--strict")
    site.apply()
    assert site.read("out/1") == "b"
