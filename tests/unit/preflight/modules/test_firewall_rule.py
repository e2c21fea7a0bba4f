"""The lockout guard and the order of changes of ``firewall_rule`` on Linux."""

import pytest

from preflight.errors import ModuleError
from preflight.modules.firewall_rule import FirewallState, LinuxFirewallRule
from preflight.modules.firewalls.entries import InboundSsh
from preflight.modules.firewalls.firewalld import Firewalld
from preflight.modules.firewalls.ufw import Ufw

MODULE = LinuxFirewallRule()
OWN = f"allow tcp 22 0.0.0.0/0 any 0.0.0.0/0 in comment={b'preflight: ssh'.hex()}"
OPEN = "limit tcp 22 0.0.0.0/0 any 0.0.0.0/0 OpenSSH - in"
POLICY = """pf-7f5a55cf3f88 (active)
  priority: -10
  target: CONTINUE
  ingress-zones: ANY
  egress-zones: HOST
  rich rules:
\trule family="ipv4" source address="0.0.0.0/0" port port="22" protocol="tcp" accept
"""


def ufw(*rules, name="ssh"):
    return Ufw(name, "".join(f"rule={rule}\n" for rule in rules))


def firewalld(policy, saved="", running=""):
    zones = [f"public\n  services: {services}\n" for services in (saved, running)]
    return Firewalld("ssh", "---\n".join(["", policy, policy, *zones, "public\n"]))


def diff(firewall, **args):
    state = FirewallState(firewall, [InboundSsh("::ffff:192.0.2.1", "50000", "192.0.2.9", "22")])
    return MODULE.diff(MODULE.bind({"name": "ssh", **args}), state)


@pytest.mark.parametrize("firewall", [ufw(OWN), firewalld(POLICY)])
@pytest.mark.parametrize(
    "args",
    [
        {"ensure": "absent"},
        {"ports": 2222},
        {"protocol": "udp"},
        {"direction": "outbound"},
        {"remote_addresses": "192.0.2.2-192.0.2.8"},
        {"remote_ports": 50000},
        {"action": "block", "ports": "1-1024"},
    ],
)
def test_refuses_to_change_the_only_permission(firewall, args):
    with pytest.raises(ModuleError, match="lock out SSH"):
        diff(firewall, **args)


@pytest.mark.parametrize("firewall", [ufw(OWN, OPEN), firewalld(POLICY, "ssh", "ssh")])
def test_another_permission_allows_removal_but_no_block(firewall):
    assert diff(firewall, ensure="absent").changes
    with pytest.raises(ModuleError, match="would lock out"):
        diff(firewall, action="block")


@pytest.mark.parametrize("others", [[f"{OPEN}_wg0"], [OPEN.replace("limit", "deny"), OPEN]])
def test_uncertain_or_shadowed_permission_does_not_count(others):
    with pytest.raises(ModuleError, match="could lock out"):
        diff(ufw(OWN, *others), ensure="absent")


def script(firewall, **args):
    return firewall.change_script(MODULE.bind({"name": "ssh", **args}).entries)


def test_reload_for_a_new_rule_restores_the_runtime_rules():
    firewall = firewalld("", "mdns", "ssh http\n  masquerade: yes\n  interfaces: eth0")
    assert diff(firewall, ports=80).changes  # the connection keeps its unsaved permission
    after_reload = script(firewall, ports=80).partition("--reload")[2]
    assert [line for line in after_reload.splitlines() if "--zone" in line] == [
        "firewall-cmd --zone=public --remove-service=mdns || code=1",
        "firewall-cmd --zone=public --add-masquerade || code=1",
        "firewall-cmd --zone=public --add-service=http --add-service=ssh || code=1",
    ]


def test_existing_rule_changes_without_a_reload():
    commands = script(firewalld(POLICY), ports=2222, remote_addresses="192.0.2.1").splitlines()
    assert [("--permanent" in each, "--add" in each) for each in commands] == [
        (True, True),
        (True, False),
        (False, True),
        (False, False),
    ]
    assert "--reload" not in script(firewalld(POLICY), ensure="absent")


def test_two_ufw_rules_cannot_share_an_entry():
    with pytest.raises(ModuleError, match="rule ssh matches the same traffic"):
        diff(ufw(OWN, name="admin"), name="admin", ports=22)


def test_ufw_adds_before_it_deletes():
    rule = MODULE.bind({"name": "ssh", "ports": 22, "remote_addresses": "192.0.2.1"})
    commands = ufw(OWN).change_script(rule.entries).splitlines()
    assert [command.split()[1] for command in commands] == ["allow", "delete"]


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        ({}, True),
        ({"ports": [], "protocol": "any"}, True),
        ({"ports": "any"}, False),
        ({"remote_addresses": "192.0.2.0/24"}, False),
        ({"action": "block"}, False),
        ({"direction": "outbound"}, False),
    ],
)
def test_rule_that_opens_everything_by_omission_is_recognised(args, expected):
    assert MODULE.bind({"name": "OpenSSH", **args}).opens_everything == expected
