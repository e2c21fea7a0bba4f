"""What the manual's Node plugin, which has no SDK, gets from preflight."""

import json
import shutil
import subprocess

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import run

pytestmark = pytest.mark.skipif(shutil.which("node") is None, reason="node is not installed")
HANDLERS = """{
  check: async () => ({needs_change: true}),
  apply: async (args, call) => call.interrupted ? {} : {error: 'no'},
}"""


def test_handlers_get_the_flag_and_a_schema_needs_its_capability(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "site.yml").write_text("tasks: [{name: Page, module: page}]")
    assert preflight(tmp_path, "plugin", "new", "page", "--language", "node").code == 0
    plugin = tmp_path / "plugins/preflight-plugin-page"
    text = plugin.read_text().replace("{check, apply}", HANDLERS)
    text = text.replace("name: 'page'", "params_schema: {type: 'object'}, name: 'page'")
    plugin.write_text(text)
    first = run(tmp_path)
    assert (first.code, "to the capabilities" in first.out) == (1, True), first.out
    plugin.write_text(text.replace("ties: []", "ties: ['preflight-tui/params-schema']"))
    second = run(tmp_path)
    assert (second.code, "to the capabilities" in second.out) == (0, False), second.out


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
