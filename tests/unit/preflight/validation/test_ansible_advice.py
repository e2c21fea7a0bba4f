"""Advice for Ansible's settings agrees with what the user wrote, and ends once it is followed."""

import pytest

from preflight.engine.preparation import prepare
from preflight.modules import BUILTINS
from preflight.project.playbook.key_errors import param_violations
from preflight.request import Request

TASKS = "tasks: [{file: {dest: /a, content: x}}]"


def messages(module, params):
    return [each.message for each in param_violations(params, BUILTINS[module], params_key=module)]


def warnings(folder, playbook, variables=""):
    (folder / "hosts").write_text(f"pc ansible_host=127.0.0.1 {variables}")
    (folder / "preflight.yml").write_text("inventory: {hosts_file: hosts}")
    (folder / "site.yml").write_text(playbook)
    prepared = prepare(Request(playbook=folder / "site.yml", folder=folder))
    return [warning.message for warning in prepared.warnings()]


@pytest.mark.parametrize(
    ("state", "opposites"),
    [
        ("present", ["absent"]),
        ("latest", ["absent"]),
        ("absent", ["present", "remove it"]),
        ("{{ wanted }}", ["absent", "remove it"]),
    ],
)
def test_no_hint_for_state_suggests_the_opposite(state, opposites):
    for module in BUILTINS:
        for message in messages(module, {"state": state}):
            assert not any(word in message for word in opposites), (module, message)


def test_a_task_that_only_reloads_systemd_is_to_be_deleted():
    (message,) = messages("service", {"daemon_reload": True})
    assert "delete the task" in message


def test_a_folder_as_dest_is_no_conflict(tmp_path):
    task = "{for_each: [/a, /bin/, /bin/], file: {dest: '{{ item }}', content: '{{ index }}'}}"
    assert warnings(tmp_path, f"tasks: [{task}]") == []


@pytest.mark.parametrize(
    ("variables", "playbook", "advice"),
    [
        ("ansible_become=true", TASKS, "set become in the playbook, to true or to false"),
        ("ansible_become=true ansible_become_user=root", f"become: true\n{TASKS}", ""),
        ("ansible_become=true", "tasks: [{become: true, file: {dest: /a}}]", ""),
        ("ansible_become=false", TASKS, ""),
        ("ansible_become_user=a", f"become: true\n{TASKS}", "with that user in the playbook"),
        ("ansible_become_user=a", f"become: {{user: a}}\n{TASKS}", ""),
        ("ansible_become_pass=a", f"become: true\n{TASKS}", "set become_password"),
        ("ansible_become_pass=a become_password=a", f"become: true\n{TASKS}", ""),
    ],
)
def test_ansible_become_is_named_until_it_is_replaced(tmp_path, variables, playbook, advice):
    found = warnings(tmp_path, playbook, variables)
    assert [text.endswith(advice) for text in found] == ([True] if advice else [])
