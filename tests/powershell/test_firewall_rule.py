"""The ``firewall_rule`` module on Windows."""

import pytest

from preflight.errors import ModuleError, TargetError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


RULE = {
    **{"Name": "Web", "Direction": 1, "Action": 1, "Protocol": 6, "LocalPorts": "445"},
    **{"Profiles": 2, "RemoteAddresses": "LocalSubnet", "Enabled": True},
}


async def test_refused_edit_restores_the_rule(bench, machine):
    machine["firewall"] = {"rules": [RULE]}
    machine["faults"] = {"firewall": "Protocol"}
    with pytest.raises(TargetError, match="expected range"):
        await bench.apply("firewall_rule", name="Web", protocol="any")
    assert machine["firewall"]["rules"] == [RULE]


@pytest.mark.parametrize("addresses", [[], "", "example.org", "192.0.2.9-192.0.2.1", "::1-1.1.1.1"])
async def test_rejects_invalid_addresses(bench, addresses):
    with pytest.raises(ModuleError, match="remote_addresses"):
        await bench.check("firewall_rule", name="Web", remote_addresses=addresses)


@pytest.mark.parametrize("ports", ["80x", "10-5", 70000, "1-70000"])
async def test_rejects_invalid_ports(bench, ports):
    with pytest.raises(ModuleError, match="port"):
        await bench.check("firewall_rule", name="Web", ports=ports)
