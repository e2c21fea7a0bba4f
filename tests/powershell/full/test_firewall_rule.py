"""The expensive tests of ``../test_firewall_rule.py``."""

import pytest

from preflight.errors import TargetError
from tests.powershell.test_firewall_rule import RULE
from tests.powershell.test_firewall_rule import pytestmark as pytestmark


async def test_creates_changes_and_removes_a_rule(bench, machine):
    args = {"name": "Web", "protocol": "tcp", "ports": [80, "8000-8010, 443"]}
    changes = await bench.converge("firewall_rule", **args)
    assert changes == ["Web: None -> allow inbound tcp, ports 443,80,8000-8010"]
    changes = await bench.converge("firewall_rule", **{**args, "ports": 80, "action": "block"})
    assert changes == ["Web (action): allow -> block", "Web (ports): 443,80,8000-8010 -> 80"]
    await bench.converge("firewall_rule", name="Web", ensure="absent")
    await bench.converge("firewall_rule", name="All", direction="outbound")
    assert machine["firewall"]["rules"][0]["Protocol"] == 256


async def test_rules_of_the_same_name_keep_their_scope(bench, machine):
    rules = [RULE, {**RULE, "Name": "web", "Profiles": 4}]
    machine["firewall"] = {"rules": [{**rule, "Enabled": False} for rule in rules]}
    changes = await bench.converge("firewall_rule", name="Web", ports=445)
    assert machine["firewall"]["rules"] == rules
    assert changes == ["Web #1 (enabled): no -> yes", "Web #2 (enabled): no -> yes"]


async def test_rule_for_one_program_keeps_its_scope(bench, machine):
    rule = {**RULE, "ApplicationName": r"C:\player.exe", "Direction": 2}
    machine["firewall"] = {"rules": [{**rule, "Action": 0}]}
    changes = await bench.converge("firewall_rule", name="Web", action="allow")
    assert machine["firewall"]["rules"] == [rule]
    assert changes == ["Web (action): block -> allow"]
    assert not (await bench.check("firewall_rule", name="Web", ports="")).needs_change


async def test_protocol_selects_among_rules_of_the_same_name(bench, machine):
    udp = {**RULE, "Protocol": 17}
    machine["firewall"] = {"rules": [RULE, udp]}
    await bench.converge("firewall_rule", name="Web", protocol="udp", ports=53)
    assert machine["firewall"]["rules"] == [RULE, {**udp, "LocalPorts": "53"}]


async def test_sets_program_profiles_and_remote_side(bench, machine):
    machine["firewall"] = {"rules": [RULE]}
    args = {
        "program": "C:/player.exe",
        "profiles": ["domain", "private"],
        "remote_addresses": ["192.0.2.0/24", "198.51.100.7"],
        "remote_ports": 443,
    }
    assert await bench.converge("firewall_rule", name="Web", **args) == [
        r"Web (program): any -> C:\player.exe",
        "Web (profiles): private -> domain,private",
        "Web (remote_addresses): LocalSubnet -> 192.0.2.0/24,198.51.100.7",
        "Web (remote_ports): all -> 443",
    ]
    (created,) = await bench.converge("firewall_rule", name="New", **args)
    assert all(name in created for name in args)
    assert len(await bench.converge("firewall_rule", name="Web", protocol="any")) == 3
    await bench.converge("firewall_rule", name="Web", ports=80)


PING_RULE = {**RULE, "Protocol": 1, "LocalPorts": "", "IcmpTypesAndCodes": "8:*"}


@pytest.mark.parametrize("protocol", [1, 58])
async def test_icmp_rule_becomes_a_tcp_rule_without_opening_all_ports(bench, machine, protocol):
    machine["firewall"] = {"rules": [{**PING_RULE, "Protocol": protocol}]}
    changes = await bench.converge("firewall_rule", name="Web", ports=445)
    assert changes == [f"Web (protocol): {protocol} -> tcp", "Web (ports): all -> 445"]
    enabled = [rule for rule in machine["firewall_history"]["rules"] if rule["Enabled"]]
    assert enabled == machine["firewall"]["rules"] == [{**RULE, "IcmpTypesAndCodes": "*"}]


async def test_icmp_rule_keeps_its_types_unless_the_protocol_changes(bench, machine):
    machine["firewall"] = {"rules": [PING_RULE]}
    machine["faults"] = {"firewall": "LocalPorts"}
    with pytest.raises(TargetError, match="expected range"):
        await bench.apply("firewall_rule", name="Web", ports=445)
    assert machine["firewall"]["rules"] == [PING_RULE]
    await bench.converge("firewall_rule", name="Web", action="block")
    assert machine["firewall"]["rules"] == [{**PING_RULE, "Action": 0}]
