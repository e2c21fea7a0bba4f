"""``plugin verify`` as an author runs it."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree

import pytest

from preflight.control import Stopped
from preflight.plugins.verify.report import incomplete_reason
from preflight.plugins.verify.requirements import REQUIREMENTS
from preflight.plugins.verify.runner import Verdict
from preflight.plugins.verify.scenarios import SCENARIOS
from tests.support.command import HEADLESS, PLUGINS, environment, gone, preflight
from tests.support.faulty_plugin import PARAMS, SHEBANG, Schema, write_faulty_plugin
from tests.support.locking_plugin import write_locking_plugin
from tests.support.plugin_harness import PluginHarness, plugin_at
from tests.support.preloaded import PreloadedProcess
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


@pytest.mark.tier("full")
def test_marker_file_is_fully_tested_with_generated_params(tmp_path: Path) -> None:
    completed = verify(tmp_path, PLUGINS / "preflight-plugin-marker_file", "--strict")
    assert completed.returncode == 0, completed.stdout


@pytest.mark.tier("full", "marker_file", "signage_sync", "slow_probe")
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
    # A probe always needs a change and leaves no state to compare.
    assert skipped == ({"V2-IM-02", "V2-IM-03"} if plugin == "slow_probe" else set())


@pytest.mark.tier("full")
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


FORKS = f"""
import sys
from types import SimpleNamespace
sys.path.insert(0, {str(PLUGINS.parent)!r})
from tests.support.forked import fork_scripts
fork_scripts(SimpleNamespace(setattr=setattr), {{first!r}}, {{module!r}})
del sys.path[0]
from preflight.plugins.verify.scenarios import cancellation, framing, limits
cancellation._MARGIN_S = limits._MARGIN_S = framing._REJECTION_TIMEOUT_S = {TIMEOUT_S}
"""
"""Setup code that forks the plugin, to speed up about fifty starts, and tolerates stalls."""


def verify(folder: Path, path: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = ["plugin", "verify", str(path), *arguments]
    first = path.read_text("utf-8").split("\n")[0]
    module = "raw_plugin" if first == SHEBANG else "preload_sdk"
    forks = FORKS.format(first=first, module=module) if "python3" in first else ""
    with PreloadedProcess(command, folder, environment(folder), first=forks) as process:
        out, err = process.communicate(timeout=150)
        code = process.wait(TIMEOUT_S)
    return subprocess.CompletedProcess(command, code, out.decode(), err.decode())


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


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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


@pytest.mark.tier("full", "None-specify --params")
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


def test_quotes_stderr_and_groups_skipped_requirements(tmp_path: Path) -> None:
    path = tmp_path / "preflight-plugin-demo"
    path.write_text("#!/bin/sh\nprintf 'one\\n  two\\n' >&2\nexit 3\n")
    path.chmod(0o755)
    completed = verify(tmp_path, path)
    seen = "       seen: it exited with status 3; stderr:\n       one\n         two\n"
    assert seen in completed.stdout
    _, _, skipped = completed.stdout.partition("not applicable:\n")
    assert skipped.splitlines()[0] == "  not tested because V2-HS-01 failed"
    assert len(skipped.splitlines()[1].split()) == len(REQUIREMENTS) - 1
    assert completed.stdout.count("not tested") == 1


def test_reports_a_missing_interpreter(tmp_path: Path) -> None:
    path = tmp_path / "preflight-plugin-demo"
    path.write_text("#!/usr/bin/python9\n")
    path.chmod(0o755)
    arguments = (
        f"{path} needs the interpreter /usr/bin/python9, which is not installed: "
        "install it, or correct the #! line"
    )
    assert f"seen: {arguments}\n" in verify(tmp_path, path).stdout
    entry = {"t_ms": 0, "dir": "in", "plugin": "demo", "pid": 1, "text": "x"}
    (tmp_path / "wire.ndjson").write_text('{"trace": 1}\n' + json.dumps(entry) + "\n")
    replayed = preflight(tmp_path, "plugin", "replay", "wire.ndjson", "--plugin", str(path))
    assert (replayed.code, replayed.err) == (2, f"{arguments}\n")


@pytest.mark.tier("full")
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


def test_junit_has_one_case_per_requirement(tmp_path: Path) -> None:
    completed = verify(
        tmp_path,
        write_faulty_plugin(tmp_path, "echoes ids as text"),
        "--local",
        "--output",
        "junit",
    )
    suite = ElementTree.fromstring(completed.stdout)
    assert (suite.get("tests"), suite.get("failures")) == (str(len(REQUIREMENTS)), "1")
    assert len(suite.findall("testcase/skipped")) == int(suite.get("skipped") or 0) > 0
    (failure,) = suite.findall("testcase/failure")
    assert failure.get("message") == 'the id 1 was echoed as "1"'
    assert '< {"id":"1"' in (failure.text or "")


@pytest.mark.parametrize(
    ("arguments", "reported"),
    [
        (["nowhere"], "unknown plugin 'nowhere'"),
        (["./nowhere"], "file not found"),
        (["."], "is a directory; expected a plugin such as plugins/preflight-plugin-NAME"),
        (["plain"], "not executable: chmod +x plain"),
        (["demo", "--params", "{"], "--params"),
        (["site.yml"], "not a program: it has no #! line; expected a plugin such as plugins/"),
        (["demo", "--params", "[1]"], "expected an object"),
        (["demo", "--params", "@gone.json"], "gone.json"),
        (["demo", "--answers", '[{"no": 1}]'], "--answers"),
        (["demo", "--reset", "true"], "--local"),
        (["demo", "--local", "--answers", "[]"], "--local"),
        (["demo", "--look", "true"], "--local"),
    ],
)
def test_invalid_arguments_exit_with_2(arguments: list[str], reported: str, tmp_path: Path) -> None:
    (tmp_path / "demo").write_text("")
    (tmp_path / "demo").chmod(0o755)
    (tmp_path / "plain").write_text("#!/bin/sh\n")
    (tmp_path / "site.yml").write_text("tasks: []\n")
    outcome = preflight(tmp_path, "plugin", "verify", *arguments)
    assert (outcome.code, outcome.out) == (2, "")
    assert reported in outcome.err


def test_terminal_shows_progress_and_failures_immediately(tmp_path: Path) -> None:
    path = tmp_path / "preflight-plugin-demo"
    path.write_text("#!/bin/sh\nexit 3\n")
    path.chmod(0o755)
    ours, theirs = os.openpty()
    completed = subprocess.run(
        [HEADLESS, "plugin", "verify", str(path)],
        env=environment(tmp_path),
        stdout=subprocess.PIPE,
        stderr=theirs,
        check=False,
    )
    os.close(theirs)
    reported = ""
    with suppress(OSError):  # EIO at the end
        while chunk := os.read(ours, 1 << 16):
            reported += chunk.decode()
    os.close(ours)
    assert reported.startswith("V2-HS-01 failed: initialize is answered with a result")
    last = f"{len(SCENARIOS)} of {len(SCENARIOS)} tested"
    assert reported.endswith(f"\r{last}\r{' ' * len(last)}\r")
    assert completed.stdout.startswith(b"FAILED handshake")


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


@pytest.mark.tier("full")
def test_cleanup_that_marks_the_work_as_done_fails(tmp_path: Path) -> None:
    files = json.dumps([{"path": "/new", "content": "film"}])
    params = {"work": "rm /new", "done": "/done", "note": "/note", "unlock": "mv /note /done"}
    arguments = "--params", json.dumps(params), "--answers", files, "--output", "json"
    completed = verify(tmp_path, write_locking_plugin(tmp_path), *arguments)
    verdicts = {verdict["id"]: verdict for verdict in json.loads(completed.stdout)["requirements"]}
    assert verdicts["V2-CO-02"]["status"] == "passed"
    assert verdicts["V2-CO-03"]["status"] == "failed"
    assert "/new" in verdicts["V2-CO-03"]["seen"]


@pytest.mark.tier("full", "frobnicate-n/a", "sleep 0-failed")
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


def test_real_target_gets_secrets_and_the_report_hides_them(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}\n")
    (tmp_path / "plain").write_text(f"touch {tmp_path}/hunter2 # {'padding ' * 60}.")
    for command in ("identity generate --out key", "encrypt pdu --identity key --from-file plain"):
        outcome = preflight(tmp_path, "secret", *command.split())
        assert outcome.code == 0, outcome.err
    params = {"work": "secret:pdu", "done": f"{tmp_path}/done"}  # it fails for lack of the others
    plugin = write_locking_plugin(tmp_path)
    arguments = "-t", "a", "--params", json.dumps(params), "--output", "json"
    completed = verify(tmp_path, plugin, *arguments, "--reset", f"rm -f {tmp_path}/done")
    assert (tmp_path / "hunter2").exists()
    assert "******" in completed.stdout
    assert "hunter2" not in completed.stdout + completed.stderr


@pytest.mark.tier("quick")
def test_failed_reset_script_is_no_success(tmp_path: Path) -> None:
    plugin = PLUGINS / "preflight-plugin-marker_file"
    outcome = preflight(tmp_path, "plugin", "verify", str(plugin), "--local", "--reset", "exit 3")
    assert outcome.code == 1, outcome
    assert "not verified: the --reset script exited with 3" in outcome.err


def test_run_that_tests_nothing_is_incomplete() -> None:
    skipped = [Verdict(requirement=requirement, status="n/a") for requirement in REQUIREMENTS]
    assert incomplete_reason(skipped) == "no requirement could be tested"
    assert not incomplete_reason([Verdict(requirement=REQUIREMENTS[0], status="passed"), *skipped])
