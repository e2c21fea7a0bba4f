"""``plugin verify`` as an author runs it."""

from __future__ import annotations

import json
import os
import subprocess
from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree

import pytest

from preflight.plugins.verify.report import incomplete_reason
from preflight.plugins.verify.requirements import REQUIREMENTS
from preflight.plugins.verify.runner import Verdict
from preflight.plugins.verify.scenarios import SCENARIOS
from tests.support.command import HEADLESS, PLUGINS, environment, preflight
from tests.support.faulty_plugin import SHEBANG, write_faulty_plugin
from tests.support.locking_plugin import write_locking_plugin
from tests.support.preloaded import PreloadedProcess
from tests.support.waiting import TIMEOUT_S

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


def test_failed_reset_script_is_no_success(tmp_path: Path) -> None:
    plugin = PLUGINS / "preflight-plugin-marker_file"
    outcome = preflight(tmp_path, "plugin", "verify", str(plugin), "--local", "--reset", "exit 3")
    assert outcome.code == 1, outcome
    assert "not verified: the --reset script exited with 3" in outcome.err


def test_run_that_tests_nothing_is_incomplete() -> None:
    skipped = [Verdict(requirement=requirement, status="n/a") for requirement in REQUIREMENTS]
    assert incomplete_reason(skipped) == "no requirement could be tested"
    assert not incomplete_reason([Verdict(requirement=REQUIREMENTS[0], status="passed"), *skipped])
