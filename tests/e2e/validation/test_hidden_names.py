"""Neither a true condition nor a role's default hides an undefined name from ``validate``."""

import json

from tests.support.site import Site

TEMPLATE = {"file": {"dest": "out", "content_template": "a.j2"}}
DEFAULTS = """
on1: true
virt: "{{ ansible_virtualization_type | default('none') }}"
label: "on {{ virt }}"
names: ["python{% if ansible_pkg_mgr == 'apt' %}3{% endif %}"]
manager: "{{ ansible_pkg_mgr }}"
"""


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


def test_flags_and_targets_decide_whether_the_variable_is_missing(tmp_path):
    site = role(tmp_path, TEMPLATE | {"when": "on1", "tags": ["t"]})
    assert "a.j2:2" in validate(site)
    for flags in (["-e", "typo=1"], ["-e", "on1=false"], ["--skip-tags", "t"]):
        validate(site, "--strict", *flags)
    variables = {"a": {"on1": False}, "b": {"typo": 1}, "c": {}}
    hosts = [{"name": name, "transport": "local", "vars": own} for name, own in variables.items()]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    assert "vars.typo is not defined on c:" in validate(site)


def test_an_error_about_a_default_is_not_repeated_as_a_warning(tmp_path):
    output = validate(role(tmp_path, write("{{ manager }}")), code=2)
    assert "ansible_pkg_mgr" in output
    assert "[undefined_name]" not in output
