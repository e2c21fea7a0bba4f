"""The names of Ansible that come from the inventory."""

import pytest

from preflight.project.inventory.hosts import Host
from preflight.templating.template import Scope, render


@pytest.mark.parametrize(
    ("fields", "port"),
    [
        ({"transport": "ssh"}, "unset"),
        ({"transport": "ssh", "port": 2201}, 2201),
        ({"transport": "winrm"}, 5985),
        ({"transport": "winrm", "https": True}, 5986),
    ],
)
def test_port_is_undefined_only_for_ssh_without_one(fields, port):
    scope = Scope(target=Host(name="pc", address="127.0.0.1", **fields).names())
    assert render("{{ ansible_port | default('unset') }}", scope) == port
