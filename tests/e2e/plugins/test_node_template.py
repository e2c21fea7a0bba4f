"""What the manual's Node plugin, which has no SDK, gets from preflight."""

import json
import shutil
import subprocess

import pytest

from tests.support.command import preflight

pytestmark = pytest.mark.skipif(shutil.which("node") is None, reason="node is not installed")


def test_accepts_the_offer_of_each_host(tmp_path):
    assert preflight(tmp_path, "plugin", "new", "page", "--language", "node").code == 0

    def response_to(**offer):
        request = {"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": offer}
        plugin = tmp_path / "plugins/preflight-plugin-page"
        return json.loads(subprocess.check_output([plugin], input=json.dumps(request), text=True))

    preflight_1 = response_to(protocol_version=2, min_protocol_version=2)["result"]
    assert (preflight_1["protocol_version"], preflight_1["min_protocol_version"]) == (2, 2)
    assert response_to(protocol_version=3)["result"]["protocol_version"] == 3  # Preflight 2.0
    assert response_to(protocol_version=4)["error"]["code"] == -32010
