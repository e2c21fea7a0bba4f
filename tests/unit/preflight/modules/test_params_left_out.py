"""A template leaves an optional param out by giving ``none``."""

import msgspec
import pytest

from preflight.errors import ModuleError
from preflight.module_support.params import bind
from preflight.modules import BUILTINS
from preflight.modules.user import bind_user
from tests.support.site import Site

NEEDED = {
    "user": {"name": "anna"},
    "file": {"dest": "/a", "content": "a"},
    "directory": {"path": "/a"},
    "cron": {"name": "a", "schedule": "@daily", "job": "a"},
    "service": {"name": "a", "state": "running"},
    "authorized_key": {"user": "anna", "key": "ssh-ed25519 AAAA"},
}


def others(module):
    names = BUILTINS[module].params.__struct_encode_fields__
    safeguards = "access", "create_only", "run_as"
    return [name for name in names if name not in (*NEEDED[module], *safeguards)]


@pytest.mark.parametrize("module", NEEDED)
def test_none_counts_as_left_out(module):
    kind, needed = BUILTINS[module].params, NEEDED[module]
    for name in others(module):
        advice = f"if {name} must not treat none as left out, add it to safeguards in {__file__}"
        try:
            bound = bind({**needed, name: None}, kind)
        except ModuleError as error:
            pytest.fail(f"{error}: {advice}")
        assert bound == msgspec.convert(needed, kind), advice


def test_task_may_leave_out_params_that_exclude_each_other(tmp_path):
    needed = {
        "user": NEEDED["user"],
        "file": {"dest": f"{tmp_path}/folder/a", "content": "a"},
        "directory": {"path": f"{tmp_path}/folder"},
    }
    user, file, directory = (
        {module: dict.fromkeys(others(module), "{{ x | default(none) }}") | params}
        for module, params in needed.items()
    )
    site = Site(tmp_path)
    site.playbook(user | {"become": True})
    site.run("validate", "site.yml", "--strict")
    site.playbook(directory, file)
    site.apply()
    assert (tmp_path / "folder/a").read_text() == "a"


def test_groups_of_none_never_remove_the_account_from_a_group():
    assert not bind_user({"name": "anna", "groups": None, "only_groups": True}).only_groups
    assert bind_user({"name": "anna", "groups": [], "only_groups": True}).only_groups


@pytest.mark.parametrize(
    ("module", "args"),
    [
        ("sync", {"src": "a", "dest": "/a", "delete": True, "keep": None}),
        ("sync", {"src": "a", "dest": "/a", "exclude": None}),
        ("file", {"dest": "/a", "content": "a", "create_only": None}),
        ("firewall_rule", {"name": "a", "ports": 80, "action": None}),
        ("firewall_rule", {"name": "a", "ports": None}),
        ("directory", {"path": "C:/a", "only_access": True, "access": None}),
        ("service", {"name": "a", "run_as": None}),
        ("automatic_logon", {"username": "a", "password": None}),
        ("registry", {"path": "HKLM:\\SOFTWARE\\A", "ensure": "absent", "values": None}),
    ],
)
def test_blank_variable_does_not_remove_a_safeguard(module, args):
    with pytest.raises(ModuleError, match=f"{list(args)[-1]} must be"):
        bind(args, BUILTINS[module].params)
