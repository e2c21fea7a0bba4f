"""The ``group``, ``hostname`` and ``timezone`` modules on Windows."""

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.module import RunEnvironment
from tests.support.windows.machine import CONTROL_KEY
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_group(bench, machine):
    initial = machine["groups"]
    for _ in ("create", "repair"):
        machine["groups"] = initial
        assert await bench.converge("group", name="Gäste 1") == ["Gäste 1: None -> a group"]
    await bench.converge("group", name="gäste 1", ensure="absent")
    assert machine["groups"] == initial
    assert not (await bench.check("group", name="Administrators")).needs_change
    with pytest.raises(ModuleError, match="built-in group"):
        await bench.check("group", name="Benutzer", ensure="absent")


async def test_hostname_waits_for_a_restart(bench, machine):
    assert await bench.converge("hostname", name="foyer") == ["host name: PC -> foyer"]
    assert "restart" in (await bench.check("hostname", name="foyer")).message
    with machine.edit("registry") as registry:
        registry[rf"{CONTROL_KEY}\ComputerName\ComputerName"]["ComputerName"][1] = "OTHER"
    assert await bench.converge("hostname", name="foyer") == ["host name: OTHER -> foyer"]
    with pytest.raises(ModuleError, match="at most 15 characters"):
        await bench.check("hostname", name="a" * 16)


async def test_timezone(bench, machine):
    for _ in ("set", "repair"):
        machine["timezone"] = {"id": "UTC"}
        changes = await bench.converge("timezone", name="tokyo standard time")
        assert changes == ["time zone: UTC -> Tokyo Standard Time"]
    for name in ("Asia/Tokyo", "Tokio Standard Time"):
        with pytest.raises(ModuleError, match="tzutil /l"):
            await bench.check("timezone", name=name)


@pytest.mark.parametrize(("ports", "is_refused"), [("", True), ("any", False), (22, False)])
async def test_new_firewall_rule_without_limits_is_refused(bench, ports, is_refused):
    bench.change_context(run=RunEnvironment())
    await bench.check("firewall_rule", name="OpenSSH", ports=ports)
    error = bench.ctx.run.warning_gate.remaining_error(bench.ctx.target.name)
    assert (error and error.name) == ("firewall_wide_open" if is_refused else None)
