"""The expensive tests of ``../test_inventory_refusals.py``."""

import pytest

from tests.e2e.validation.test_inventory_refusals import (
    _ANSIBLE,
    _CSV,
    _SITE,
    _VAULT,
    _inventory,
    _run,
)

_REFUSED = {
    "vars_file_ignored: letter case": {"group_vars/Lobby.yml": "colour: red\n"},
    "vars_file_ignored: typo": {"group_vars/lobyy.yml": "colour: red\n"},
    "vars_file_ignored: typo in a folder": {"group_vars/lobbby/all.yml": "colour: red\n"},
    "vars_file_ignored: second file": {
        "host_vars/pc1.yml": "a: 1\n",
        "host_vars/pc1.yaml": "colour: red\n",
    },
    "vars_file_ignored: saved as text": {"host_vars/pc1.yml.txt": "colour: red\n"},
    "vars_file_ignored: no vars_dir": {
        "preflight.yml": _inventory().replace("vars_dir: ., ", ""),
        "group_vars/lobby.yml": "colour: red\n",
    },
    "ansible_vault: whole file": {"group_vars/lobby/vault.yml": _VAULT},
    "ansible_setting_lost: become": {
        "preflight.yml": _ANSIBLE,
        "hosts": "pc1 ansible_connection=local ansible_become=true\n",
    },
    "misread_value: comment": {"group_vars/lobby.yml": "colour: #ff0000\n"},
    "misread_value: through a variable": {
        "host_vars/pc1.yml": "theme:\n  text: #ff0000 # red\ncolour: '{{ theme.text }}'\n"
    },
    "misread_value: Ansible's YAML": {
        "preflight.yml": "inventory: {hosts_file: hosts.yml}\n",
        "hosts.yml": "all:\n  hosts:\n    pc1:\n      ansible_connection: local\n      open: #1\n",
    },
    "misread_value: Ansible's INI": {
        "preflight.yml": _ANSIBLE,
        "hosts": "pc1 ansible_connection=local open=#ff0000\n",
    },
    "misread_value: nein": {
        "preflight.yml": _CSV,
        "hosts.csv": "name,transport,open\npc1,local,nein\npc2,local,ja\n",
        "site.yml": _SITE + "    when: open\n",
    },
    "template_not_rendered: field": {"preflight.yml": _inventory(", username: '{{ user }}'")},
}


@pytest.mark.parametrize("case", _REFUSED)
def test_apply_is_refused_before_any_change(tmp_path, case):
    outcome = _run(tmp_path, _REFUSED[case])
    assert outcome.code == 2, outcome
    assert f"--ignore-warning {case.partition(':')[0]}" in " ".join(outcome.err.split())
    assert not (tmp_path / "page.txt").exists()


def test_leftovers_next_to_a_good_file_are_skipped_silently(tmp_path):
    files = {f"group_vars/all.yml{end}": f"colour: red{end}\n" for end in ("", ".orig", ".example")}
    outcome = _run(tmp_path, files, "validate", "--strict", "site.yml")
    assert outcome.code == 0, outcome


@pytest.mark.parametrize("command", [("apply",), ("stage",), ("check", "--save", "review.json")])
def test_empty_tags_are_refused_where_they_would_change_machines(tmp_path, command):
    refused = _run(tmp_path, {}, *command, "site.yml", "--tags", "")
    assert (refused.code, "--tags all" in refused.err) == (2, True), refused
    assert not (tmp_path / "page.txt").exists()
