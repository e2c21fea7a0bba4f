"""A run gathers only those of Ansible's facts that its templates may read."""

import pytest

from preflight.plan.ansible_facts import wanted_facts
from preflight.templating.ansible_names import FACTS
from tests.unit.preflight.plan.test_planner import make_playbook, plans, task


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{{ inventory_hostname }} {{ facts.hostname }} {{ ansible_facts.env }}", []),
        ("{{ ansible_facts['system'] }} {{ ansible_hostname }}", ["system", "hostname"]),
        ("{{ ansible_facts.get('system') }} {{ ansible_facts.lsb.id }}", ["system", "lsb"]),
        ("{{ ansible_facts['sys' ~ 'tem'] }}", FACTS),
        ("{{ ansible_facts.items() }}", FACTS),
        ("{{ vars['ansible_' ~ 'system'] }}", FACTS),
    ],
)
def test_facts_are_found_wherever_they_are_read(tmp_path, text, expected):
    (tmp_path / "a.j2").write_text(text)
    computed = {"content_template": f"{tmp_path}/{{{{ item }}}}.j2"}
    for playbook in (
        make_playbook(task("a", params={"cmd": text})),
        make_playbook(task("a", when=text)),
        make_playbook(task("a"), title=text),
        make_playbook(task("a", params={"content_template": f"{tmp_path}/a.j2"})),
        make_playbook(task("a", params=computed, for_each=["a"])),
    ):
        assert wanted_facts(plans(playbook)[0], playbook.path) == set(expected)


def test_skipped_tasks_plain_text_and_own_variables_need_none():
    playbook = make_playbook(
        task("a", when="ansible_lsb", params={"content_template": "a.j2"}, tags=["later"]),
        task("b", when="ansible_hostname", params={"cmd": "ansible_fqdn"}),
        ansible_hostname="pc",
    )
    assert wanted_facts(plans(playbook, skip=["later"])[0], playbook.path) == set()
