"""The plugin message limit, set by project or flag, applies in both directions."""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path

from tests.support.command import Outcome, environment, preflight

ROOT = Path(__file__).resolve().parents[3]
ECHO = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(ROOT / "plugins")!r})
from preflight_sdk import ApplyResult, CheckResult, serve

class Echo:
    name = "echo"
    version = "1"

    def check(self, ctx, args, handle):
        return CheckResult(False, "y" * int(args["answer"]))

    def apply(self, ctx, args, handle):
        return ApplyResult()

serve(Echo)
"""


def write_project(folder: Path, sizes: list[tuple[int, int]], setting: int | None) -> None:
    """Write a playbook with one task per (request, response) size."""
    plugin = folder / "plugins" / "preflight-plugin-echo"
    plugin.parent.mkdir()
    plugin.write_text(ECHO)
    plugin.chmod(0o755)
    tasks = [
        {
            "name": f"Echo {number}",
            "module": "echo",
            "params": {"text": "x" * sent, "answer": back},
            "ignore_errors": True,
        }
        for number, (sent, back) in enumerate(sizes)
    ]
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))
    if setting is not None:
        config = {"settings": {"max_message_bytes": setting}}
        (folder / "preflight.yml").write_text(json.dumps(config))


def run(folder: Path, *flags: str) -> tuple[Outcome, list[dict[str, object]]]:
    """Apply the playbook and return its outcome and events."""
    env = environment(folder, TMPDIR=os.environ.get("TMPDIR", "/tmp"))
    done = preflight(folder, "apply", "site.yml", "--output", "json", *flags, env=env)
    return done, [json.loads(line) for line in done.out.splitlines()]


def test_size_warning_shows_the_trend(tmp_path: Path) -> None:
    write_project(tmp_path, [(1000, 1), (30_000, 1), (90_000, 1)], 100_000)
    _, events = run(tmp_path)
    (warning_text,) = [
        str(event["detail"]) for event in events if event.get("kind") == "large_message"
    ]
    assert warning_text.startswith("check to the plugin: 90.1 kB, 90 % of the limit of 100.0 kB")
    assert "message 3 of its kind, earlier peaks: 1.1 kB at message 1, 30.1 kB at" in warning_text
    assert "max_message_bytes, now 100000" in warning_text
