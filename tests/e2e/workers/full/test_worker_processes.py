"""The expensive tests of ``../test_worker_processes.py``."""

from __future__ import annotations

import shutil
from collections import Counter
from pathlib import Path

from tests.e2e.workers.test_worker_processes import write_project
from tests.support.command import PLUGINS, RunningCommand
from tests.support.fleet import by_target

BY_THE_CLOCK = ("wire_frame", "plugin_usage", "plugin_command")  # their place and number vary
EVERYTHING = [
    {"name": "say {{ target.name }}", "shell": {"cmd": "echo", "args": ["{{ vars.word }} here"]}},
    {"name": "fail", "shell": {"cmd": "sh", "args": ["-c", "exit 3"]}, "ignore_errors": True},
    {
        "name": "meet",
        "barrier": True,
        "directory": {"path": "{{ vars.folder }}/made/{{ target.name }}"},
    },
    {
        "name": "mark",
        "module": "marker_file",
        "params": {"path": "{{ vars.folder }}/made/mark-{{ target.name }}"},
    },
    {
        "name": "hang",
        "shell": {"cmd": "sleep", "args": ["60"]},
        "timeout": "100ms",
        "ignore_errors": True,
    },
    {"name": "only a", "shell": {"cmd": "true"}, "when": "target.name == 'a'"},
    {
        "name": "break",
        "shell": {"cmd": "sh", "args": ["-c", "exit 4"]},
        "when": "target.name == 'c'",
    },
    {"name": "last", "shell": {"cmd": "true"}},
]


def plugin_activity(events) -> Counter:
    """Count each target's kept frames and its uses of capabilities."""
    counts = Counter()
    for event in events:
        if event["type"] == "wire_frame":
            counts[event["target"], event["dir"], event["kind"]] += 1
        elif event["type"] == "plugin_usage":
            counts.update({(event["target"], name): n for name, n in event["used"].items()})
    assert counts
    return counts


def test_record_matches_a_single_process_run(tmp_path: Path) -> None:
    write_project(tmp_path, EVERYTHING)
    (tmp_path / "word").write_text("hunter2-long")
    args = ["--secret-var", "word=@word", "--plugin-dir", str(PLUGINS)]
    observed = []
    for count in ("1", "2"):
        (tmp_path / "made").mkdir()
        with RunningCommand(
            tmp_path,
            ["apply", "site.yml", "--processes", count, "--run-id", count, *args],
            events=True,
        ) as command:
            assert command.finish() == 1
        record = tmp_path / ".preflight" / "runs" / count / "events.ndjson"
        assert b"hunter2" not in record.read_bytes()
        # The timeout may expire before there is a process to kill.
        events = [event for event in command.events if event["type"] != "target_op_cancelled"]
        in_order = [event for event in events if event["type"] not in BY_THE_CLOCK]
        observed.append((by_target(in_order), plugin_activity(events)))
        shutil.rmtree(tmp_path / "made")
        shutil.rmtree(tmp_path / "home/.cache")  # a plugin with a cached handshake starts later
    assert observed[0] == observed[1]
