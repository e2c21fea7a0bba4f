"""Events, review fingerprints and state files are still those of release 8d9817a.

``expected.json`` was written by that release, with
``python -m tests.e2e.stored.test_golden_digests PATH/TO/preflight``. Later releases may add fields.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from tests.support.command import environment, preflight

GOLDEN = Path(__file__).with_name("golden_8d9817a")
KEY = "a fixed key for this test only.."
EVENTS = ("task_started", "item_finished", "task_finished", "target_finished")
VOLATILE = ("ts", "at", "seq", "run_id", "elapsed_ms")


def stable(value):
    if isinstance(value, dict):
        return {key: stable(member) for key, member in value.items() if key not in VOLATILE}
    return [stable(member) for member in value] if isinstance(value, list) else value


def observe(folder, output_of, edit_review=lambda path: None):
    """Review, apply until a loop fails, and finish after an edit. Return what each step left."""
    shutil.copytree(GOLDEN / "project", folder, dirs_exist_ok=True)
    state = folder / ".preflight/state/here/site.yml.json"
    state.parent.mkdir(parents=True)
    (folder / ".preflight/state/key").write_text(KEY)

    def step(*args):
        output = output_of(*args, "--secret-var", "pin=@pin.txt", "--output", "json")
        events = [json.loads(line) for line in output.splitlines()]
        found = [event for event in events if event["type"] in EVENTS]
        if state.exists():
            found.append(json.loads(state.read_text()))
        return stable(found)

    steps = step("check", "site.yml", "--save", "review.json")
    edit_review(folder / "review.json")
    steps += step("apply", "--reviewed", "review.json")
    (folder / "plain.j2").write_text("not as reviewed\n")
    (folder / "mended").touch()
    return steps + step("apply", "site.yml")


NEW_FIELDS_OF_CHANGES = ("lines", "attribute", "before_kind", "after_kind", "sizes", "omitted")
NEW_ADVICE = "; check ignores changed_when: if this only reads, write 'read_only: true' instead"


def comparable(event, expected):
    """Leave out what is new: fields, advice, a fingerprint's second half, a diff on top of another.

    The second halves of the release are compared by applying them.
    """
    found = {key: value for key, value in event.items() if key in expected}
    if "type" not in found:  # a state, whose tasks have gained one field
        found["tasks"] = {
            key: {field: value for field, value in task.items() if field != "read_only"}
            for key, task in found["tasks"].items()
        }
        if "due" in expected and "due" not in found:  # today, only the triggers say so
            found["due"] = sorted({trigger["handler"] for trigger in found["triggers"]})
        for task in found["tasks"].values():
            if "partial" in task:  # its incomplete_paths make the positions unnecessary
                task["partial"] = task["partial"] | {"finished_items": []}
    if "changes" in found:
        found["changes"] = [
            {key: value for key, value in change.items() if key not in NEW_FIELDS_OF_CHANGES}
            for change in found["changes"]
        ]
    if "message" in found:
        found["message"] = found["message"].removesuffix(NEW_ADVICE)
    if "difference" in found:
        found["difference"] = found["difference"].split(".")[:2]
    if (found.get("type"), found.get("task"), found.get("index")) == ("item_finished", "lines", 1):
        found = {**found, "changes": None, "message": None}
    return found


def save_as_the_release_did(path, events):
    request = json.loads(path.read_text())
    shown = [event for event in events if event.get("difference")]
    approved = {e["task"]: e["difference"] for e in shown if e["status"] in ("changed", "ignored")}
    request["review"] |= {"approved": {"here": approved}, "health": None, "version": 3}
    path.write_text(json.dumps(request))


@pytest.mark.skipif(os.getuid() != 0, reason="a fingerprint binds the login, which was root")
def test_events_and_digests_are_those_of_the_release(tmp_path):
    expected = json.loads((GOLDEN / "expected.json").read_text())
    actual = observe(
        tmp_path,
        lambda *args: preflight(tmp_path, *args).out,
        lambda path: save_as_the_release_did(path, expected),
    )
    for found, wanted in zip(actual, expected, strict=True):
        assert comparable(found, wanted) == comparable(wanted, wanted)


def record(program):
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        options = {"cwd": folder, "env": environment(folder), "stdout": subprocess.PIPE}
        steps = observe(folder, lambda *args: subprocess.run([program, *args], **options).stdout)
    lines = ",\n".join(map(json.dumps, steps))
    (GOLDEN / "expected.json").write_text(f"[\n{lines}\n]\n")


if __name__ == "__main__":
    record(sys.argv[1])
