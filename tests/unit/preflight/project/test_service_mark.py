"""Every inventory format reads ``out_of_service`` alike."""

import pytest

from preflight.errors import ConfigError
from preflight.project.inventory.loader import find_project

FORMATS = {
    "preflight.yml": "inventory:\n  hosts:\n    - name: a\n      out_of_service: {}\n",
    "hosts.csv": "name,Out of service\na,{}\n",
    "hyphens.csv": "name,Out-of-service\na,{}\n",
    "hosts.ini": "a\n[all:vars]\nout_of_service={}\n",
    "hosts.yml": "all:\n  hosts:\n    a:\n      out_of_service: {}\n",
}
REASONS = {
    "new disk": "new disk",
    "4711": "4711",
    "2027-03-01": "2027-03-01",
    **dict.fromkeys(["true", "yes", "x", "WAHR"], "no reason given"),
    **dict.fromkeys(["", "false", "False", "no", "0", "FALSCH", "nein", "N", "n/a", "None"], ""),
    "In service": "",
}


def load(folder, name, text):
    (folder / "preflight.yml").write_text(f"inventory: {{hosts_file: {name}}}")
    (folder / name).write_text(text)
    return find_project(folder)


@pytest.mark.parametrize("name", FORMATS)
@pytest.mark.parametrize(("value", "reason"), REASONS.items())
def test_the_value_gives_the_reason(tmp_path, name, value, reason):
    project = load(tmp_path, name, FORMATS[name].format(value))
    assert project.hosts[0].out_of_service == reason
    assert list(project.warnings) == []


def test_a_template_in_an_ansible_inventory_is_never_taken_for_a_reason(tmp_path):
    hosts = 'all: {hosts: {a: {away: false, out_of_service: "{{ away%s }}"}}}'
    with pytest.raises(ConfigError, match=r"out_of_service: .*write its value"):
        load(tmp_path, "hosts.yml", hosts % " | bool")
    assert load(tmp_path, "hosts.yml", hosts % "").hosts[0].out_of_service == ""


@pytest.mark.parametrize(
    ("inventory", "host", "file", "reason"),
    [
        ("vars: {out_of_service: repair},", "", "", "repair"),
        ("", "vars: {out_of_service: repair}", "", "repair"),
        ("", "", "host_vars/a.yml", "repair"),
        ("", "", "group_vars/all.yml", "repair"),
        ("", "", "group_vars/building.yml", "repair"),
        ("", "out_of_service: false", "host_vars/a.yml", "repair"),
        ("", "out_of_service: disk", "group_vars/hall.yml", "disk"),
        ("", "out_of_service: '-'", "group_vars/hall.yml", ""),
        ("", "vars: {out_of_service: false}", "group_vars/hall.yml", ""),
        ("vars: {out_of_service: '{{ away }}'},", "vars: {away: false}", "", ""),
    ],
)
def test_the_mark_counts_as_a_variable(tmp_path, inventory, host, file, reason):
    if file:
        (tmp_path / file).parent.mkdir()
        (tmp_path / file).write_text("out_of_service: repair")
    groups = "vars_dir: ., groups: {building: {children: [hall]}, hall: {}}"
    text = f"inventory: {{{inventory} {groups}, hosts: [{{name: a, groups: [hall], {host}}}]}}"
    assert load(tmp_path, "preflight.yml", text).hosts[0].out_of_service == reason


def test_a_list_of_machines_is_no_mark(tmp_path):
    text = "inventory: {vars: {out_of_service: [b]}, hosts: [{name: a}, {name: b}]}"
    with pytest.raises(ConfigError, match="set it for each machine or group"):
        load(tmp_path, "preflight.yml", text)
