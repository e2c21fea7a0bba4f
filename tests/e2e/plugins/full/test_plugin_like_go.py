"""The expensive tests of ``../test_plugin_like_go.py``."""

from __future__ import annotations

import json
import signal
import sys
from pathlib import Path

from tests.e2e.plugins.test_plugin_like_go import like_go as like_go
from tests.support.command import PLUGINS, Fields, RunningCommand, gone, preflight
from tests.support.waiting import wait_until

SDK_PLUGIN = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(PLUGINS)!r})
from preflight_sdk import ApplyResult, CheckResult, serve

class Probe:
    name = "probe"
    version = "0.1.0"

    def check(self, ctx, args, handle):
        handle.output("looking at " + args["path"])
        return CheckResult(handle.run_command("cat " + args["path"]).stdout != args["text"])

    def apply(self, ctx, args, handle):
        if args["text"] == "bad":
            return ApplyResult(error="no room")
        handle.put_file(args["path"], args["text"].encode())
        return ApplyResult("written")

serve(Probe)
"""
VOLATILE_FIELDS = {"seq", "ts", "run_id", "elapsed_ms", "last_change"}


def playbook(folder: Path, *tasks: Fields) -> None:
    named = [{"name": f"T{number}", "module": "probe", **task} for number, task in enumerate(tasks)]
    (folder / "site.yml").write_text(json.dumps({"tasks": named}))
    (folder / "preflight.yml").write_text("settings: {cancel_grace: 50s}\n")


def arguments(plugins: Path) -> list[str]:
    return ["apply", "site.yml", "--plugin-dir", str(plugins), "--plugin-dir-only"]


def test_single_and_batched_outcomes_match(like_go: Path, tmp_path: Path) -> None:
    ours = tmp_path / "ours"
    ours.mkdir()
    (ours / "preflight-plugin-probe").write_text(SDK_PLUGIN)
    (ours / "preflight-plugin-probe").chmod(0o755)
    params = {"path": f"{tmp_path}/of-{{{{ index }}}}", "text": "{{ item }}"}
    each: Fields = {"for_each": ["a", "bad", "c", "d"], "params": params, "when": "item != 'd'"}
    playbook(tmp_path, {**each, "ignore_errors": True}, each)
    outcomes: list[tuple[object, ...]] = []
    for plugins in (like_go, ours):
        with RunningCommand(tmp_path, arguments(plugins), events=True) as command:
            assert command.finish() == 1
        assert len(command.lines()) == 6 + 3  # three items follow an apply, so are checked again
        ended = [
            {name: value for name, value in event.items() if name not in VOLATILE_FIELDS}
            for event in command.events
            if event["type"] in ("item_finished", "task_finished", "target_finished")
        ]
        outcomes.append((command.lines(), ended))
        for path in tmp_path.glob("of-*"):
            path.unlink()
    assert outcomes[0] == outcomes[1]


def test_passes_verify(like_go: Path, tmp_path: Path) -> None:
    params = json.dumps({"path": "/srv/a", "text": "x"})
    path = str(like_go / "preflight-plugin-probe")
    completed = preflight(
        tmp_path, "plugin", "verify", path, "--params", params, "--output", "json"
    )
    reported = json.loads(completed.out)
    assert [verdict for verdict in reported["requirements"] if verdict["status"] == "failed"] == []
    assert reported["passed"] == 35


def test_interrupt_stops_the_plugin(like_go: Path, tmp_path: Path) -> None:
    mark = tmp_path / "pid"
    script = f"echo $$ >{mark}; sleep 300 & wait"
    playbook(tmp_path, {"params": {"path": "x", "text": "x", "script": script}})
    with RunningCommand(tmp_path, arguments(like_go), events=True) as command:
        wait_until(lambda: mark.is_file() and mark.read_text().endswith("\n"))
        command.send(signal.SIGINT)
        assert command.finish() == 130
    assert gone([int(mark.read_text())])
    assert command.wait_for("cancel_finished")["outcome"] == "answered"
