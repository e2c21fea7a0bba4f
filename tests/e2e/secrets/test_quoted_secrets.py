"""A message quotes the start of a long text, with a secret at each position around the cut."""

import json
import sys

import pytest

from tests.support.command import preflight

SECRET = "ЖЗИЛПФЦЧШЩЫЭЮЯБГДЪЬЙ"  # no other text has these letters, so even one of them is noticed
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


def shown_by(folder, tasks):
    (folder / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (folder / "p.yml").write_text(json.dumps({"tasks": tasks}))
    done = preflight(folder, "apply", "p.yml", "-v", f"--secret-var=key={SECRET}")
    (record,) = folder.glob(".preflight/runs/*/events.ndjson")
    return done.out + done.err + record.read_text()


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


def test_an_error_and_the_label_of_an_item_show_no_part(tmp_path):
    task = {
        "shell": {"script": 'echo "$TEXT" >&2; exit 1', "env": {"TEXT": "{{ item }}"}},
        "ignore_errors": True,
    }
    pads = [*range(75, 80), *range(195, 200)]
    shown = shown_by(tmp_path, [{**task, "for_each": ["_" * pad + "{{ key }}"]} for pad in pads])
    assert shown.count("ended with exit code 1") >= len(pads)
    assert not set(SECRET) & set(shown)
