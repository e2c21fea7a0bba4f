"""Neither a true condition nor a role's default hides an undefined name from ``validate``."""

import json

import pytest

from tests.support.site import Site, sh

TEMPLATE = {"file": {"dest": "out", "content_template": "a.j2"}}
DEFAULTS = """
on1: true
virt: "{{ ansible_virtualization_type | default('none') }}"
label: "on {{ virt }}"
names: ["python{% if ansible_pkg_mgr == 'apt' %}3{% endif %}"]
manager: "{{ ansible_pkg_mgr }}"
"""
VIRT = "vars.virt: ansible_virtualization_type is only defined in Ansible"


def write(content, **keys):
    return {"file": {"dest": "out", "content": content}, **keys}


def role(tmp_path, *tasks, template="\n{{ typo }}", call=None, **keys):
    site = Site(tmp_path)
    site.write("roles/r/defaults/main.yml", DEFAULTS)
    site.write("roles/r/templates/a.j2", template)
    site.write("roles/r/action.yml", json.dumps({"tasks": tasks}))
    site.playbook({"uses": "r", **(call or {})}, **keys)
    return site


def validate(site, *flags, code=0):
    return site.run("validate", "site.yml", *flags, code=code)


@pytest.mark.parametrize(
    ("task", "call"),
    [
        (TEMPLATE | {"when": "on1"}, {}),
        (TEMPLATE | {"when": "on1", "for_each": [1, 2]}, {}),
        (TEMPLATE, {"when": "target.name == 'here'"}),
        (write("{{ typo }}", when="on1"), {}),
        (write("x"), {"when": "1 == 1", "with": {"label": "{{ typo }}"}}),
        (sh("true") | {"when": "on1", "failed_when": "typo"}, {}),
        ({"assert": {"that": "typo"}, "when": "on1"}, {}),
    ],
    ids=str,
)
def test_a_true_condition_hides_no_undefined_variable(tmp_path, task, call):
    output = validate(role(tmp_path, task, call=call))
    assert output.count("vars.typo is not defined") == output.count("[undefined_name]") == 1


@pytest.mark.parametrize(
    "keys",
    [
        {"when": "not on1"},
        {"when": "typo is defined"},
        {"when": "on1 and facts.hostname == 'x'"},
        {"when": "on1", "for_each": []},
        {"when": "on1", "for_each": "{{ facts.hostname.split('-')[1:] }}"},
    ],
    ids=str,
)
def test_a_task_that_may_not_run_needs_no_variable(tmp_path, keys):
    validate(role(tmp_path, TEMPLATE | keys), "--strict")


def test_flags_and_targets_decide_whether_the_variable_is_missing(tmp_path):
    site = role(tmp_path, TEMPLATE | {"when": "on1", "tags": ["t"]})
    assert "a.j2:2" in validate(site)
    for flags in (["-e", "typo=1"], ["-e", "on1=false"], ["--skip-tags", "t"]):
        validate(site, "--strict", *flags)
    variables = {"a": {"on1": False}, "b": {"typo": 1}, "c": {}}
    hosts = [{"name": name, "transport": "local", "vars": own} for name, own in variables.items()]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    assert "vars.typo is not defined on c:" in validate(site)


@pytest.mark.parametrize(
    ("task", "warning"),
    [
        (write("{{ virt }}"), VIRT),
        (write("{{ label }}", when="facts.hostname != ''"), VIRT),
        (write("x", when="virt == 'kvm'"), VIRT),
        (write("x", when="on1 and virt == 'none'"), VIRT),
        (TEMPLATE, VIRT),
        (write("{{ names | join }}"), "vars.names: ansible_pkg_mgr is only"),
        (write("{{ manager }}", when="on1"), "vars.manager: ansible_pkg_mgr is only"),
    ],
    ids=str,
)
def test_a_default_that_a_task_reads_hides_no_name_of_ansible(tmp_path, task, warning):
    output = validate(role(tmp_path, task, template="{{ virt }}"))
    assert output.count(warning) == output.count("[undefined_name]") == 1


def test_a_default_that_no_running_task_reads_is_accepted(tmp_path):
    unread = write("{{ 1 if on1 else virt }}"), write("{{ virt }}", when="not on1")
    validate(role(tmp_path, *unread), "--strict")
    reader = write("{{ virt }}", when="virt", tags=["t"])
    validate(role(tmp_path, reader, call={"when": "1 == 2"}), "--strict")
    validate(role(tmp_path, reader, call={"with": {"virt": "kvm"}}), "--strict")
    for name in ("virt", "ansible_virtualization_type"):
        validate(role(tmp_path, reader, vars={name: "kvm"}), "--strict")
    for flags in (["-e", "virt=kvm"], ["--skip-tags", "t"]):
        validate(role(tmp_path, reader), "--strict", *flags)


def test_an_error_about_a_default_is_not_repeated_as_a_warning(tmp_path):
    output = validate(role(tmp_path, write("{{ manager }}")), code=2)
    assert "ansible_pkg_mgr" in output
    assert "[undefined_name]" not in output
