"""The expensive tests of ``../test_plugin_verify.py``."""

from __future__ import annotations

import asyncio
import json
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from preflight.control import Stopped
from preflight.plugins.verify.requirements import REQUIREMENTS
from tests.e2e.plugins.test_plugin_verify import verify
from tests.support.command import HEADLESS, PLUGINS, environment, gone
from tests.support.faulty_plugin import PARAMS, Schema, write_faulty_plugin
from tests.support.locking_plugin import write_locking_plugin
from tests.support.plugin_harness import PluginHarness, plugin_at
from tests.support.processes import sleepers, unique_duration
from tests.support.waiting import TIMEOUT_S, eventually, wait_until


def params_of(plugin: str, folder: Path) -> list[str]:
    """Return arguments that fully exercise an example plugin on temporary files."""
    source, dest = folder / "source", folder / "dest"
    match plugin:
        case "marker_file":
            return ["--params", json.dumps({"path": "/srv/marker", "content": 101})]
        case "signage_sync":
            source.mkdir()
            (source / "one").write_text("1")
            (source / "two").write_text("2")
            params = {"source": str(source), "dest": str(dest)}
            snapshot = f"mkdir -p {dest}; find {dest} -type f -exec sha256sum {{}} +"
            arguments = ["--local", "--reset", f"rm -rf {dest}", "--look", snapshot]
            return [*arguments, "--params", json.dumps(params)]
        case _:
            return ["--local", "--params", json.dumps({"seconds": 0.01})]


def test_marker_file_is_fully_tested_with_generated_params(tmp_path: Path) -> None:
    completed = verify(tmp_path, PLUGINS / "preflight-plugin-marker_file", "--strict")
    assert completed.returncode == 0, completed.stdout


@pytest.mark.parametrize("plugin", ["marker_file", "signage_sync", "slow_probe"])
def test_example_plugins_pass(plugin: str, tmp_path: Path) -> None:
    arguments = ["--output", "json", *params_of(plugin, tmp_path)]
    completed = verify(tmp_path, PLUGINS / f"preflight-plugin-{plugin}", *arguments)
    reported = json.loads(completed.stdout)
    failed = [verdict for verdict in reported["requirements"] if verdict["status"] == "failed"]
    assert (completed.returncode, failed) == (0, [])
    passed = {
        verdict["id"] for verdict in reported["requirements"] if verdict["status"] == "passed"
    }
    assert passed >= {"V2-IM-01", "V2-GR-01", "V2-CA-02", "V2-CO-02", "V2-KO-01", "V2-EO-03"}
    assert passed >= {"V2-SC-01", "V2-SC-02", "V2-BA-01"}
    skipped = {verdict["id"] for verdict in reported["requirements"]} - passed
    skipped.remove("V2-DV-01")  # none of them is for a device
    skipped.remove("V2-EX-01")  # or declares become
    skipped.remove("V2-EX-09")  # or has validate
    # A probe always needs a change, and leaves no state to compare with its reported outcomes.
    need_state = {"V2-IM-02", "V2-IM-03", "V2-EX-08"}
    assert skipped == (need_state if plugin == "slow_probe" else set())


@pytest.mark.skipif(shutil.which("node") is None, reason="node is not installed")
def test_node_example_from_the_manual_passes(tmp_path: Path) -> None:
    page = (PLUGINS.parent / "docs/plugins/protocol.md").read_text("utf-8")
    path = tmp_path / "preflight-plugin-browser_policy"
    path.write_text(page.partition("```js\n")[2].partition("```")[0], "utf-8")
    path.chmod(0o755)
    params = json.dumps({"home": "https://example.invalid/"})
    completed = verify(tmp_path, path, "--strict", "--params", params)
    assert completed.returncode == 0, completed.stdout
    assert "V2-IM" not in completed.stdout  # no idempotence requirement was skipped


LOCK = """\
        handle.run_command(args["work"])
        if handle.get_optional_file("/lock") is not None:
            return ApplyResult(error="locked")
        handle.put_file("/lock", b"")
"""
SLOPPY = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(PLUGINS)!r})
from preflight_sdk import ApplyResult, CheckResult, serve

class Sloppy:
    name = "sloppy"
    version = "1"

    def check(self, ctx, args, handle):
        handle.run_command("true; touch " + args["folder"] + "/checked")
        return CheckResult(not handle.run_command("test -e " + args["folder"] + "/made").ok)

    def apply(self, ctx, args, handle):
        handle.run_command("echo more >>" + args["folder"] + "/made")
        return ApplyResult()

serve(Sloppy)
"""


def test_look_script_compares_local_state(tmp_path: Path) -> None:
    path = tmp_path / "preflight-plugin-sloppy"
    path.write_text(SLOPPY)
    path.chmod(0o755)
    folder = tmp_path / "folder"
    reset = f"rm -rf {folder}; mkdir {folder}"
    arguments = ["--local", "--reset", reset, "--params", json.dumps({"folder": str(folder)})]
    for snapshot, failed in (
        (f"find {folder} -type f -exec cksum {{}} +", ["V2-IM-02", "V2-IM-04"]),
        ("exit 3", []),
    ):
        completed = verify(tmp_path, path, *arguments, "--look", snapshot, "--output", "json")
        verdicts = {
            verdict["id"]: verdict for verdict in json.loads(completed.stdout)["requirements"]
        }
        assert [id for id, verdict in verdicts.items() if verdict["status"] == "failed"] == failed
    assert "the --look script exited with 3" in verdicts["V2-IM-01"]["seen"]
    assert completed.returncode == 1


def test_unsimulated_script_skips_dependent_requirements(
    tmp_path: Path,
) -> None:
    path = tmp_path / "preflight-plugin-sloppy"
    path.write_text(SLOPPY)
    path.chmod(0o755)
    completed = verify(tmp_path, path, "--params", json.dumps({"folder": "/x"}))
    assert completed.returncode == 0
    assert "FAILED" not in completed.stdout
    reason = completed.stdout.splitlines()[-1]
    assert (
        "; its effect on the target was not tested: check still reports needs_change after apply"
        in reason
    )
    assert "can't run 'true; touch /x/checked'" in reason
    assert reason.endswith("define its result with --answers, or use --local")


@pytest.mark.parametrize(
    ("schema", "arguments"),
    [
        ({"required": ["folder"], "properties": {"folder": {"pattern": "^/"}}}, []),
        (None, ["--params", "params.yml"]),
        (None, ["--params", "@params.yml"]),
    ],
)
def test_params_come_from_a_file_or_from_the_schema(
    schema: Schema, arguments: list[str], tmp_path: Path
) -> None:
    path = write_faulty_plugin(tmp_path, schema=schema)
    (tmp_path / "params.yml").write_bytes(b"\xef\xbb\xbffolder: /srv/example\r\n")
    completed = verify(tmp_path, path, "--strict", *arguments)
    assert completed.returncode == 0, completed.stdout
    note = 'params generated from its schema, {"folder": "/srv/example"}\n'
    assert (note in completed.stdout) == (not arguments)
    assert "not tested" not in completed.stdout


def test_failure_shows_requirement_and_frames(tmp_path: Path) -> None:
    path = write_faulty_plugin(tmp_path, "wrong name")
    completed = verify(tmp_path, path, "--params", json.dumps(PARAMS))
    assert completed.returncode == 1
    assert "FAILED handshake" in completed.stdout
    assert "FAILED V2-HS-03  the reported name matches the file name [3]" in completed.stdout
    assert 'expected the name "demo", got "other"' in completed.stdout
    count = len(REQUIREMENTS) - 1  # the plugin is not for a device
    totals = f"{count - 1} of {count} applicable requirements passed, 1 do not apply\n"
    assert completed.stdout.endswith(totals)


def test_cleanup_that_marks_the_work_as_done_fails(tmp_path: Path) -> None:
    files = json.dumps([{"path": "/new", "content": "film"}])
    params = {"work": "rm /new", "done": "/done", "note": "/note", "unlock": "mv /note /done"}
    arguments = "--params", json.dumps(params), "--answers", files, "--output", "json"
    completed = verify(tmp_path, write_locking_plugin(tmp_path), *arguments)
    verdicts = {verdict["id"]: verdict for verdict in json.loads(completed.stdout)["requirements"]}
    assert verdicts["V2-CO-02"]["status"] == "passed"
    assert verdicts["V2-CO-03"]["status"] == "failed"
    assert "/new" in verdicts["V2-CO-03"]["seen"]


@pytest.mark.parametrize(("work", "status"), [("sleep 0", "failed"), ("frobnicate", "n/a")])
def test_cleanup_that_leaves_a_lock_never_passes_quietly(tmp_path: Path, work, status) -> None:
    plugin = write_locking_plugin(tmp_path)
    source = plugin.read_text().replace("        try:", LOCK + "        try:")
    plugin.write_text(source)
    params = {"work": work, "done": "/done", "note": "/note", "unlock": "true", "t": "secret:cms"}
    completed = verify(tmp_path, plugin, "--params", json.dumps(params), "--output", "json")
    report = json.loads(completed.stdout)
    assert {it["id"]: it["status"] for it in report["requirements"]}["V2-CO-03"] == status
    assert bool(report["work_not_judged"]) == (status == "n/a")
    assert "gets secret:cms as plain text" in completed.stderr


@pytest.mark.skipif(shutil.which("node") is None, reason="node is not installed")
async def test_node_example_can_clean_up_after_a_cancel(tmp_path: Path) -> None:
    page = (PLUGINS.parent / "docs/plugins/protocol.md").read_text("utf-8")
    apply = """async function apply({work, note}, call) {
      try { await call.request('run_command', {script: `sleep ${work}`}); }
      finally { await call.request('put_file', {path: note, data: ''}); }
    }"""
    path = tmp_path / "preflight-plugin-browser_policy"
    path.write_text(page.partition("```js\n")[2].partition("```")[0] + apply, "utf-8")
    path.chmod(0o755)
    work, note = unique_duration(), tmp_path / "note"
    async with (harness := PluginHarness(cancel_grace=60)).open():
        call = asyncio.ensure_future(harness.apply(plugin_at(path), "t", work=work, note=str(note)))
        await eventually(lambda: sleepers(work))
        harness.control.cancel("box/t", "operator")
        with pytest.raises(Stopped):
            await call
    assert note.exists()


@pytest.mark.parametrize(
    ("schema", "reason"),
    [
        (None, "specify --params"),
        ({"required": ["a"], "properties": {"a": {"pattern": "^%%$"}}}, "specify --params"),
        (
            {"type": "object"},
            "check failed: folder is needed, with params generated from its schema, {}: specify",
        ),
    ],
)
def test_untested_effect_is_reported_and_fails_with_strict(
    schema: Schema, reason: str, tmp_path: Path
) -> None:
    path = write_faulty_plugin(tmp_path, schema=schema)
    strict = verify(tmp_path, path, "--strict")
    assert strict.returncode == 1
    assert f"; its effect on the target was not tested: {reason}" in strict.stdout.splitlines()[-1]
    if schema is None:  # only once, since each run takes seconds
        completed = verify(tmp_path, path)
        assert (completed.returncode, completed.stdout) == (0, strict.stdout)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_stops_verify_and_the_plugin(number: signal.Signals, tmp_path: Path) -> None:
    path = tmp_path / "preflight-plugin-demo"
    path.write_text("#!/bin/sh\necho $$ >pid.new && mv pid.new pid\nexec sleep 300\n")
    path.chmod(0o755)
    pid_file = tmp_path / "pid"
    with subprocess.Popen(
        [HEADLESS, "plugin", "verify", str(path)],
        cwd=tmp_path,
        env=environment(tmp_path),
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    ) as command:
        try:
            wait_until(pid_file.is_file)
            command.send_signal(number)
            assert command.wait(TIMEOUT_S) == 130
            wait_until(lambda: gone([int(pid_file.read_text())]))
        finally:
            command.kill()
