"""The files that a loop's items name are checked as they would be without a loop."""

import json

import pytest

from tests.support.site import Site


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


def test_a_target_renders_each_file_before_its_first_change(site):
    site.write("b.j2", "{{ colur }}")
    site.playbook({"file": {"dest": "first", "content": "x"}}, loop(when="facts.hostname != '-'"))
    assert "colur" in site.apply(code=1)
    assert site.read("first") is None
