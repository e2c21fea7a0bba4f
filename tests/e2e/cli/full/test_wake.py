"""The expensive tests of ``../test_wake.py``."""

import pytest

from preflight.records.last_seen import read_last_seen
from tests.support.command import RunningCommand
from tests.support.sshd import accounts_skip_reason


def test_a_run_learns_the_mac_address_of_the_default_route(tmp_path):
    if why := accounts_skip_reason():
        pytest.skip(why)
    network = """
        mount -t sysfs sysfs /sys
        ip link add e0 address 02:00:00:00:00:0a type veth peer name e1 address 02:00:00:00:00:0b
        ip link set e0 up; ip address add 192.0.2.1/24 dev e0
        ip link set e1 up; ip route add default dev e1
        exec "$0" "$@"
    """
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    isolated = ["unshare", "--net", "--mount", "sh", "-ec", network]
    with RunningCommand(tmp_path, ["exec", "-t", "a", "--", "true"], before=isolated) as run:
        outcome = run.end()
    assert outcome.code == 0, outcome.err
    assert read_last_seen(tmp_path)["a"].mac == "02:00:00:00:00:0b"
