"""Wake-on-LAN, always sent to a loopback socket of the test."""

import json
import socket

import pytest

from preflight.events import TargetInfo
from preflight.project.inventory.loader import find_project
from preflight.records.last_seen import LastSeenRecorder
from preflight.wake import parse_broadcast
from tests.support.command import preflight
from tests.support.waiting import TIMEOUT_S


@pytest.mark.parametrize("column", ["mac", "MAC Address"])
async def test_wakes_configured_and_last_seen_addresses(tmp_path, column):
    (tmp_path / "hosts.csv").write_text(
        f"name,address,{column}\ncsv,127.0.0.1,02-00-00-00-00-0B\nseen,127.0.0.1,\n"
        "new,127.0.0.1,\ntypo,127.0.0.1,n/a\n"
    )
    recorder = LastSeenRecorder(tmp_path)
    for name in ("csv", "seen"):
        recorder.record_success(name, TargetInfo(), "02:00:00:00:00:0c")
    recorder.save()
    with socket.socket(type=socket.SOCK_DGRAM) as card:
        card.bind(("127.0.0.1", 0))
        card.settimeout(TIMEOUT_S)
        (tmp_path / "preflight.yml").write_text(f"""
inventory:
  vars: {{wake_broadcast: "127.0.0.1:{card.getsockname()[1]}"}}
  hosts_file: hosts.csv
  hosts:
    - {{name: yaml, address: 127.0.0.1, mac: 12:00:00:00:00:10}}
""")
        outcome = preflight(tmp_path, "wake", "--output", "json")
        results = {result["target"]: result for result in json.loads(outcome.out)}
        packets = {card.recv(200) for _ in range(9)}
    macs = ("120000000010", "02000000000b", "02000000000c")
    assert packets == {bytes.fromhex("ff" * 6 + mac * 16) for mac in macs}
    assert (outcome.code, results["seen"]["source"]) == (1, "last seen")
    assert "no MAC address is known" in results["new"]["error"]
    assert "'n/a' is not a MAC address" in results["typo"]["error"]
    assert find_project(tmp_path).hosts[1].vars == {column: "02-00-00-00-00-0B"}


@pytest.mark.parametrize("text", ["", "localhost", "127.0.0.1:", "127.0.0.1:70000", "127.0.0.0/8"])
def test_rejects_invalid_broadcast_address(text):
    with pytest.raises(ValueError, match="is not a broadcast address"):
        parse_broadcast(text)
