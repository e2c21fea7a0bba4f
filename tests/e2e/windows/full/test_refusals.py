"""The expensive tests of ``../test_refusals.py``."""

import pytest

from tests.e2e.windows.test_refusals import apply

OUTBOUND = {"direction": "outbound", "action": "block"}


@pytest.mark.parametrize(
    ("name", "code", "wrong", "right"),
    [
        ("firewall_wide_open", 1, {}, {"ports": "any"}),
        ("outbound_local_ports", 2, OUTBOUND | {"ports": 443}, OUTBOUND | {"remote_ports": 443}),
    ],
)
def test_wrong_firewall_rule_is_not_added(server, tmp_path, name, code, wrong, right):
    before = server.machine["firewall"]
    output = apply(tmp_path, server, {"firewall_rule": {"name": "Show", **wrong}}, code=code)
    assert f"--ignore-warning {name}" in output
    assert server.machine["firewall"] == before
    apply(tmp_path, server, {"firewall_rule": {"name": "Show", **right}})
    assert "Show" in [rule["Name"] for rule in server.machine["firewall"]["rules"]]
