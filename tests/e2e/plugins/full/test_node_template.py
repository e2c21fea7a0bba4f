"""The expensive tests of ``../test_node_template.py``."""

from tests.e2e.plugins.test_node_template import pytestmark as pytestmark
from tests.support.command import preflight
from tests.support.probe_plugin import run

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
