"""The mistakes in an inventory that refuse an apply by default, and the near misses that run."""

from pathlib import Path

import pytest

from tests.support.command import Outcome, preflight

_SITE = """\
tasks:
  - name: page
    file: {dest: page.txt, content: '{{ colour | default(1) }} {{ open | default(1) }}'}
"""
_VAULT = "$ANSIBLE_VAULT;1.1;AES256\n3031\n"
_ANSIBLE = "inventory: {hosts_file: hosts}\n"
_CSV = "inventory: {hosts_file: hosts.csv}\n"


def _inventory(pc1: str = "", other: str = "name: pc2, transport: local", more: str = "") -> str:
    hosts = f"[{{name: pc1, transport: local, groups: [lobby]{pc1}}}, {{{other}}}]"
    return f"inventory: {{vars_dir: ., groups: {{lobby: {{}}}}, hosts: {hosts}}}\n{more}"


def _run(folder: Path, files: dict[str, str], *args: str) -> Outcome:
    defaults = {"preflight.yml": _inventory(), "site.yml": _SITE}
    for name, text in {**defaults, **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return preflight(folder, *(args or ("apply", "site.yml", "-t", "pc1")))


_RUNS = {
    "file of another host": {"host_vars/PC2.yml": "colour: red\n"},
    "file of a short near name": {"group_vars/loby.yml": "colour: red\n"},
    "file with another digit": {"host_vars/pc3.yml": "colour: red\n"},
    "near name without values": {"group_vars/hobby.yml": "# nothing yet\n"},
    "near name of a group with a file elsewhere": {
        "preflight.yml": _inventory().replace("vars_dir: .", "vars_dir: [., site]"),
        "group_vars/hobby.yml": "colour: red\n",
        "site/group_vars/lobby.yml": "colour: blue\n",
    },
    "file without values": {"group_vars/Lobby.yml": "# nothing yet\n"},
    "second file with the same values": {"host_vars/pc1.yml": "a: 1", "host_vars/pc1.yaml": "a: 1"},
    "file that is switched off": {"host_vars/pc1.yml.off": "colour: red\n"},
    "vault of another host": {"host_vars/pc2.yml": _VAULT},
    "single encrypted value": {"host_vars/pc1.yml": f"key: !vault |\n  {_VAULT.split()[0]}\n"},
    "become of another host": {
        "preflight.yml": _ANSIBLE,
        "hosts": "pc1 ansible_connection=local\npc2 ansible_connection=local ansible_become=true\n",
    },
    "become that is answered": {
        "preflight.yml": _ANSIBLE,
        "hosts": "pc1 ansible_connection=local ansible_become=true ansible_become_user=app\n",
        "site.yml": f"become: false\n{_SITE}",
    },
    "login variable of a local host": {"host_vars/pc1.yml": "ansible_user: pi\n"},
    "comment of several words": {"host_vars/pc1.yml": "open: #none yet\n"},
    "value that no task reads": {"host_vars/pc1.yml": "border: #ff0000\n"},
    "value that is overridden": {
        "group_vars/lobby.yml": "colour: #ff0000\n",
        "host_vars/pc1.yml": "colour: red\n",
    },
    "value of another host": {"host_vars/pc2.yml": "open: #1\n", "host_vars/pc1.yml": "open:\n"},
    "curly quotes in a variable": {"preflight.yml": _inventory(", vars: {colour: “red”}")},
    "curly quotes in a task's name": {"site.yml": _SITE.replace("name: page", "name: “Page”")},
    "nein among other words": {
        "preflight.yml": _CSV,
        "hosts.csv": "name,transport,open\npc1,local,nein\npc2,local,mittags\n",
    },
    "field of another host": {
        "preflight.yml": _inventory(other="name: pc2, transport: local, username: '{{ user }}'")
    },
    "single braces": {"site.yml": _SITE.replace("content: '", "content: '{target.name} ")},
}


@pytest.mark.full_except("value that no task reads")
@pytest.mark.parametrize("case", _RUNS)
def test_near_miss_runs(tmp_path, case):
    outcome = _run(tmp_path, _RUNS[case])
    assert (outcome.code, (tmp_path / "page.txt").exists()) == (0, True), outcome


@pytest.mark.parametrize(
    ("variable", "field", "code"),
    [
        ("ansible_host: 127.0.0.1", "", 2),
        ("ansible_port: 2222", "", 2),
        ("Ansible_User: pi", "", 2),
        ("ansible_port: 22", "", 0),
        ("ansible_user: pi", ", username: pi", 0),
        ("ansible_timeout: 5", "", 0),
    ],
)
def test_login_variable_is_an_error_if_the_host_has_no_such_field(tmp_path, variable, field, code):
    project = f"inventory: {{vars_dir: ., hosts: [{{name: pc1{field}}}]}}\n"
    files = {"preflight.yml": project, "host_vars/pc1.yml": variable}
    outcome = _run(tmp_path, files, "validate", "site.yml")
    assert (outcome.code, "[ansible_setting_lost]" in outcome.err) == (code, True), outcome


def test_ambiguous_name_is_refused_only_in_the_target_flag(tmp_path):
    files = {"preflight.yml": _inventory(other="name: lobby, transport: local")}
    for args in (("apply", "site.yml", "-t", "lobby"), ("exec", "-t", "!lobby", "--", "true")):
        refused = _run(tmp_path, files, *args)
        assert (refused.code, "-t host:lobby" in refused.err) == (2, True), refused
    assert not (tmp_path / "page.txt").exists()
    assert _run(tmp_path, files, "apply", "site.yml", "-t", "host:lobby").code == 0
    assert _run(tmp_path, files, "validate", "site.yml").code == 0


def test_duplicate_address_refuses_only_an_apply_or_a_review_of_both_hosts(tmp_path):
    never_contacted = "transport: none, address: pc.invalid"
    hosts = f"[{{name: a, {never_contacted}}}, {{name: b, {never_contacted}}}]"
    files = {"preflight.yml": f"inventory: {{hosts: {hosts}}}\n", "site.yml": "tasks: []\n"}
    for command in (("apply",), ("check", "--save", "review.json")):
        refused = _run(tmp_path, files, *command, "site.yml")
        assert (refused.code, "[duplicate_address]" in refused.err) == (2, True), refused
    for command in (("apply", "-t", "a"), ("check",)):
        outcome = _run(tmp_path, files, *command, "site.yml")
        assert outcome.code == 0, outcome


def test_tag_all_selects_every_task_and_a_check_only_warns_of_empty_tags(tmp_path):
    checked = _run(tmp_path, {}, "check", "site.yml", "--tags", "")
    assert (checked.code, "[empty_tags]" in checked.out + checked.err) == (0, True), checked
    applied = _run(tmp_path, {}, "apply", "site.yml", "-t", "pc1", "--tags=all", "--skip-tags=")
    assert (applied.code, (tmp_path / "page.txt").exists()) == (0, True), applied
