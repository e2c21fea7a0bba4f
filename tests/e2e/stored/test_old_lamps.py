"""Partial output lines, a loop's pending restart and wire traces from 0.15.0 are still read.

Commit a2cfbba wrote these files in a copy of PROJECT. Never regenerate them, and do not edit the
project.

- ``runs/slow``: ``apply slow.yml``, which prints two lines in pieces and then fails.
- ``runs/loop``: ``apply loop.yml``. Its first item needs a restart, and its second was cancelled.
- ``history.json``: written by ``status`` while that second item was running.
- ``mask.ndjson`` and ``forward.ndjson``: ``check --trace-wire`` of the playbooks with these names.
"""

import json
import os
import shutil
import sys
from pathlib import Path

import pytest

from preflight.events import TaskOutput, decode
from preflight.events.whole_lines import LineTail
from preflight.plugins.launch import plugin_environment
from preflight.plugins.verify.replay import read_recordings, replay
from tests.support.site import Site

STORED = Path(__file__).with_name("lamps_a2cfbba")
PROJECT = STORED / "project"
PLUGIN = PROJECT / "plugins/preflight-plugin-lamp"


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    shutil.copytree(PROJECT, tmp_path, dirs_exist_ok=True)
    shutil.copytree(STORED / "runs", tmp_path / ".preflight/runs")
    return site


def test_partial_lines_are_replayed_in_pieces(site):
    replayed = site.run("replay", "slow", code=1).splitlines()
    pieces = [line.partition("out    ")[2] for line in replayed if "out    " in line]
    assert pieces == ["lamp... ", "WORN", "reel 1", "reel 2"]


def test_partial_lines_are_joined_into_whole_lines():
    whole_lines = LineTail(limit=None)
    for stored_event in (STORED / "runs/slow/events.ndjson").read_bytes().splitlines():
        event = decode(stored_event)
        if isinstance(event, TaskOutput):
            whole_lines.extend(event.lines)
    assert list(whole_lines) == ["lamp... WORN", "reel 2"]


def test_pending_restart_of_a_loop_outlasts_the_upgrade(site):
    history = (STORED / "history.json").read_text()
    assert '"loops_to_restart":{"firmware":"loop"}' in history
    site.write(".preflight/targets/history.json", history)
    # A rebuilt history must not learn of the restart from the record. The length stays the same.
    site.edit(".preflight/runs/loop/events.ndjson", '"needs_restart":true', '"needs_restart":null')
    (status,) = json.loads(site.run("status", "--output", "json"))
    assert status["restart_due"]["task"] == "Firmware"


def first_difference(trace):
    (recording,) = read_recordings(STORED / trace, "lamp")
    return replay([sys.executable, str(PLUGIN)], plugin_environment(os.environ), recording)


def test_trace_with_a_mask_replays():
    assert '"method":"mask"' in (STORED / "mask.ndjson").read_text()
    assert first_difference("mask.ndjson") is None


def test_trace_with_a_forward_replays_until_the_forward_is_refused():
    """As in 0.15.0, a replay opens no forward, so the plugin never gets to close it."""
    difference = first_difference("forward.ndjson")
    assert difference.summary.endswith("after a forward, which a replay refuses")
    assert json.loads(difference.then)["method"] == "close_forward"
