"""A plugin that accepts only version 3 of the protocol, as those built for Preflight 2.0 do."""

import json
from datetime import UTC

from preflight.events import decode
from preflight_tui.views.logs.log import log_rows
from preflight_tui.views.plugins import capabilities, plugin_text
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.wire import wire_text
from tests.support.command import preflight
from tests.support.like_go import write_go_style_plugin


def test_the_console_shows_the_retry_as_no_failure(tmp_path):
    write_go_style_plugin(tmp_path / "plugins", version=3)
    task = {"module": "probe", "params": {"path": str(tmp_path / "made"), "text": "x"}}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [task]}))
    outcome = preflight(tmp_path, "apply", "site.yml", "--output", "json")
    assert (outcome.code, (tmp_path / "made").read_text()) == (0, "x")
    lines = outcome.out.encode().splitlines()
    store = Store(EngineClock())
    store.feed_all(lines)

    assert capabilities.title(store.plugins, "probe") == "probe 0.1.0 · protocol 3"
    details = plugin_text.detail_lines(store.plugins, "probe", zone=UTC)
    assert "history" not in map(text_of, details)  # it is for failures and restarts
    states = [wire_text.state(store.wire, frame)[0] for frame in store.wire.matching("initialize")]
    assert (states, store.wire.fault_count) == (["- retried", "✓ answered"], 0)
    rows = [row.text for line in lines for row in log_rows(decode(line))]
    assert "probe is ready: it needs protocol version 3, so it was started twice" in rows
