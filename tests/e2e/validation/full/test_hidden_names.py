"""The expensive tests of ``../test_hidden_names.py``."""

import pytest

from tests.e2e.validation.test_hidden_names import TEMPLATE, role, validate, write
from tests.support.site import sh

VIRT = "vars.virt: ansible_virtualization_type is only defined in Ansible"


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
