"""Wire traces from earlier releases replay against the unchanged plugin on today's SDK.

Each trace in ``released/`` was written by ``apply --trace-wire`` at the commit that it is named
after. They cover a single task, a batch, a cancel and the SDK's error messages.
Never edit or re-record one.
"""

import os
import sys
from pathlib import Path

from preflight.plugins.launch import plugin_environment
from preflight.plugins.verify.replay import read_recordings, replay

RELEASED = Path(__file__).with_name("released")
PLUGIN = RELEASED / "preflight-plugin-motd"


def first_difference(trace, plugin=PLUGIN):
    (recording,) = read_recordings(trace, plugin.name.removeprefix("preflight-plugin-"))
    difference = replay([sys.executable, str(plugin)], plugin_environment(os.environ), recording)
    return difference and difference.summary.removeprefix("the frame differs at ")


def test_changed_plugin_differs(tmp_path):
    plugin = tmp_path / PLUGIN.name
    plugin.write_text(PLUGIN.read_text().replace("echo writing", "echo other"))
    assert first_difference(RELEASED / "c227aec.ndjson", plugin) == "/params/script"
