"""The expensive tests of ``../test_downtime_causes.py``."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from preflight.watch.history import NOT_KNOWN
from tests.e2e.status.test_downtime_causes import verdicts
from tests.support.site import Site

DISPLAY = ":583"


def test_no_network_for_every_address_is_not_known(tmp_path):
    if subprocess.call(["unshare", "-rnm", "true"]):
        pytest.skip("cannot make a network namespace")
    site = Site(tmp_path)
    site.write("hosts", "127.0.0.1 some\n192.0.2.1 some none\n192.0.2.2 none\n")
    cases = {"192.0.2.1": NOT_KNOWN, "none": NOT_KNOWN, "some": "offline", "127.0.0.1": "offline"}
    login = {"username": "u", "password": "long-enough"}
    hosts = [
        {"name": f"{transport}-{address}", "transport": transport, "address": address, **login}
        for transport in ("ssh", "winrm")
        for address in cases
    ]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    site.playbook({"debug": {"msg": "hi"}}, targets=["all"])
    script = 'ip link set lo up && mount --bind hosts /etc/hosts && "$0" watch --output json'
    command = ["unshare", "-rnm", "sh", "-c", script, Path(sys.executable).with_name("preflight")]
    result = subprocess.run(command, cwd=site.folder, stdout=subprocess.PIPE, check=False)
    assert {target["status"] for target in json.loads(result.stdout)["targets"]} == {"offline"}
    assert verdicts(site) == {host["name"]: cases[host["address"]] for host in hosts}


@pytest.mark.parametrize("keys", [{}, {"for_each": [1]}], ids=["plain", "loop"])
def test_absent_display_is_down_but_its_health_stays_unknown(tmp_path, keys):
    site = Site(tmp_path)
    site.targets("a")
    check = {"screen": {"display": DISPLAY}, **keys}
    site.playbook({"debug": {"msg": "hi"}}, health=[check], targets=["all"])
    (target,) = json.loads(site.run("watch", "--output", "json", code=1))["targets"]
    assert target["status"] == "unknown"
    assert verdicts(site) == {"a": "display absent, off or frozen"}
