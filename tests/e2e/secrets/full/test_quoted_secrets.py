"""The expensive tests of ``../test_quoted_secrets.py``."""

import sys

import pytest

from tests.e2e.secrets.test_quoted_secrets import SECRET, shown_by

LINES = {
    "noise": "{}",
    "unknown-id": '{"id":"{}"}',
    "bad-params": '{"jsonrpc":"2.0","method":"output","params":["{}"]}',
    "not-utf-8": '{"jsonrpc":"2.0","method":"other","params":["\udcff{}"]}',
}
PLUGIN = """
import json, sys
sys.stdout.reconfigure(encoding="utf-8", errors="surrogateescape", line_buffering=True)
for request in map(json.loads, sys.stdin):
    result = {"name": "noisy", "protocol_version": 2, "needs_change": False}
    if request.get("method") == "check":
        print(LINE.replace("{}", request["params"]["args"]["text"]))
    print(json.dumps({"jsonrpc": "2.0", "id": request.get("id"), "result": result}))
"""


@pytest.mark.parametrize("kind", LINES)
def test_a_plugins_violation_shows_no_part(tmp_path, kind):
    plugin = tmp_path / "plugins/preflight-plugin-noisy"
    plugin.parent.mkdir()
    plugin.write_text(f"#!{sys.executable}\nLINE = {LINES[kind]!r}{PLUGIN}")
    plugin.chmod(0o755)
    texts = ["_" * pad + "{{ key }} " * 12 for pad in (5, 16, 30)]
    shown = shown_by(tmp_path, [{"module": "noisy", "params": {"text": text}} for text in texts])
    assert '"plugin_warning"' in shown
    assert not set(SECRET) & set(shown)
