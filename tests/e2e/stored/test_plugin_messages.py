"""A plugin's task costs the same messages as in 0.17.0, except for one check after a change."""

import json
from collections import Counter

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import events, write
from tests.support.releases import Release

pytestmark = pytest.mark.xdist_group("plugin-messages")  # compile the release once

# A setting differs until this process has applied it.
SETTINGS = """
    done = {"unchanged"}
    def differs(self, n):
        is_due = n not in self.done
        return CheckResult(is_due, changes=[Change(f"n{n}", "off", "on")] * is_due)
"""
PARAMS = {"check": "self.differs(args['n'])", "apply": "self.done.add(args['n']) or ApplyResult()"}
LOOP = {"for_each": list(range(1000))}
TASKS = {
    "unchanged": ("unchanged", {}, "ok", {}),
    "unchanged loop": ("unchanged", LOOP, "ok", {}),
    "changed": ("one", {}, "changed", {"check": 1, "response": 1}),
    "changed loop": ("{{ item }}", LOOP, "changed", {"check_batch": 1, "response": 1}),
}


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return Release("0.17.0", tmp_path_factory.mktemp("release"))


def count_messages(command, folder, task, status):
    """Apply a task, and count the messages in both directions by their method.

    A batch of checks sends ``progress`` by the clock, so only that of an apply is counted.
    """
    folder.mkdir()
    (folder / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    write(folder, task, declarations=SETTINGS)
    outcome = command(folder, "apply", "site.yml", "--output", "json", "--trace-wire", "trace")
    assert [it["status"] for it in events(outcome, "task_finished")] == [status], outcome.err
    entries = map(json.loads, (folder / "trace").read_text().splitlines())
    counts, call = Counter(), ""
    for entry in entries:
        if "frame" not in entry:
            continue
        method = entry["frame"].get("method", "response")
        if entry["dir"] == "out":
            call = method
        if (call, method) != ("check_batch", "progress"):
            counts[method] += 1
    return counts


@pytest.mark.full_for("unchanged loop", "changed")
@pytest.mark.parametrize("name", TASKS)
def test_messages_of_a_task(release, tmp_path, name):
    setting, loop, status, additional = TASKS[name]
    task = {"module": "probe", "params": {"n": setting, **PARAMS}, **loop}
    old = count_messages(release.preflight, tmp_path / "old", task, status)
    new = count_messages(preflight, tmp_path / "new", task, status)
    assert old["check"] + old["check_batch"] == 1
    assert new - old == additional
