"""The files that a loop's items name are checked as they would be without a loop."""

import json

import pytest

from tests.support.site import Site

FAULTS = {
    "{{ colur }}": "vars.colur is not defined",
    "{{ lookup('env', 'A') }}": "lookup",
    "{% if %}": "b.j2:1",
}


def loop(items=("a.j2", "b.j2"), param="content_template", name="item", **keys):
    params = {param: f"{{{{ {name} }}}}", "dest": "out/{{ index }}"}
    return {"name": "Files", "for_each": items, "file": params, **keys}


def use_ssh(site):
    hosts = [{"name": "pc", "address": "127.0.0.1"}]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.write("a.j2", "a")
    return site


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


@pytest.mark.parametrize(
    ("keys", "text", "warning"),
    [
        ({"ignore_errors": True}, "{{ colur }}", "vars.colur is not defined"),
        ({"ignore_errors": True}, "{% if %}", "b.j2:1"),
        ({"ignore_errors": True}, None, "'b.j2' was not found"),
        ({"when": "index == 0 or facts.hostname == '-'"}, "{% if %}", "b.j2:1"),
    ],
)
def test_a_file_that_the_run_can_do_without_only_warns(site, keys, text, warning):
    if text:
        site.write("b.j2", text)
    site.playbook(loop(**keys))
    site.apply()
    assert site.read("out/0") == "a"
    use_ssh(site)
    assert warning in site.run("validate", "site.yml")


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


def test_a_target_renders_each_file_before_its_first_change(site):
    site.write("b.j2", "{{ colur }}")
    site.playbook({"file": {"dest": "first", "content": "x"}}, loop(when="facts.hostname != '-'"))
    assert "colur" in site.apply(code=1)
    assert site.read("first") is None
