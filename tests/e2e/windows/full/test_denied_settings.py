"""Built-in actions on a PC that denies a setting."""

import json

from tests.support.command import preflight
from tests.support.windows.targets import write_project

QUIET = {"name": "Quiet", "uses": "preflight/windows-quiet-mode"}
RESTART = {"on_change": "Quiet", "reboot": {"condition": "always"}}  # would count as a change


def run(folder, *command):
    """Return the statuses of the tasks, the changes that they show, and the warnings."""
    result = preflight(folder, *command, "--output", "json")
    events = [json.loads(line) for line in result.out.splitlines()]
    assert result.code == 0, (result.err, [event for event in events if event.get("error")])
    statuses = {event["status"] for event in events if event["type"] == "task_finished"}
    changes = json.dumps([event.get("changes") for event in events])
    warnings = [event["summary"] for event in events if event.get("code") == "setting_denied"]
    return statuses - {"skipped"}, changes, warnings


def test_denied_news_feed_is_a_warning_and_no_change(server, tmp_path):
    server.machine["faults"] = {"denied": ["EnableFeeds"]}
    server.machine["services"] = {"WerSvc": {"status": "Stopped", "startup": "Manual"}}
    write_project(tmp_path, server, QUIET, RESTART)

    statuses, changes, (warning,) = run(tmp_path, "apply", "site.yml")
    assert "changed" in statuses
    assert "[EnableFeeds]" in warning
    assert "ToastEnabled" in changes
    assert "EnableFeeds" not in changes

    for command in (
        ["apply", "site.yml"],
        ["check", "site.yml", "--exit-code", "--save", "seen.json"],
        ["apply", "--reviewed", "seen.json"],
    ):
        statuses, changes, warnings = run(tmp_path, *command)
        assert (statuses, warnings) == ({"ok"}, [warning]), command
        assert "HKLM" not in changes


def test_reviewed_apply_passes_a_denial_that_the_review_could_not_know(server, tmp_path):
    server.machine["faults"] = {"denied": ["B"]}
    task = {"path": r"HKLM:\SOFTWARE\Show", "values": {"A": 1, "B": 1}, "if_denied": "warn"}
    write_project(tmp_path, server, {"registry": task})
    run(tmp_path, "check", "site.yml", "--save", "seen.json")
    statuses, changes, warnings = run(tmp_path, "apply", "--reviewed", "seen.json")
    assert (statuses, "[A]" in changes, "[B]" in changes) == ({"changed"}, True, False)
    assert len(warnings) == 1
    statuses, changes, warnings = run(tmp_path, "apply", "site.yml")
    assert (statuses, "[B]" in changes, len(warnings)) == ({"ok"}, False, 1)
