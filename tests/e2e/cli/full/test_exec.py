"""The expensive tests of ``../test_exec.py``."""

import json
import os
import re
from pathlib import Path

import pytest

from preflight.records.run_folders import list_runs
from tests.e2e.cli.test_exec import project as project
from tests.support.command import preflight
from tests.support.secret_project import make_project


def test_arguments_stay_literal(project):
    words = ["{{{ x }}}", "{% if %} {#", "$HOME; it's", "--no-ui", "--", "", "secret:x"]
    outcome = preflight(project, "exec", "-t", "a", "--", "printf", r"<%s>\n", *words)
    assert outcome.code == 0, outcome.err
    assert [word for word in words if f"<{word}>" not in outcome.out] == []
    assert [run.is_script for run in list_runs(project)] == [True]
    assert not list(project.glob(".preflight/state/a/*"))


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["--", "true"], "required: -t"),
        (["-t", "a", "ls", "-q"], "put the command after --"),
        (["-t", "a", "--list"], "--list"),
        (["-t", "a", "--", " "], "the command is empty"),
        (["-t", "a", "--become-user", "", "--", "true"], "--become-user is empty"),
        (["-t", "", "--", "true"], "-t is empty"),
    ],
)
def test_usage_errors_run_nothing(project, words, message):
    outcome = preflight(project, "exec", *words)
    assert (outcome.code, message in outcome.err) == (2, True), outcome.err
    assert not (project / ".preflight").exists()


@pytest.mark.parametrize("script", ["pgrep -f {}", "false; pgrep -f {} | cat; exit 1"])
def test_the_command_is_in_no_process_list(project, script):
    command = script.format(f"absent-player-{os.getpid()} -a")
    outcome = preflight(project, "exec", "-t", "a", "--", command)
    assert outcome.code == 1
    assert not re.search(r"\d+ \S*sh .*absent-player", outcome.out), outcome.out


def test_a_script_is_not_listed_as_its_first_program(project):
    assert preflight(project, "exec", "-t", "a", "--", f"echo {'a' * 70}\ntrue").code == 0
    for flags in ([], ["--refresh"]):
        (row,) = json.loads(preflight(project, "changes", *flags, "--output", "json").out)
        assert row["summary"] == "ran a script"


@pytest.mark.parametrize("secret", ["Sommer2027x", "Sommer{{2027x", "Sommer'2027x"])
def test_secret_in_the_command_is_neither_shown_nor_stored(project, secret):
    make_project(
        project, {"pw": secret}, inventory={"hosts": [{"name": "a", "transport": "local"}]}
    )
    flags = "-t", "a", "--output", "json"
    outcome = preflight(project, "exec", *flags, "--", "echo", secret)
    assert outcome.code == 0, outcome.err
    (run,) = list_runs(project)
    files = filter(Path.is_file, (project / ".preflight").rglob("*"))
    stored = [path.read_text("utf-8", "replace") for path in files]
    for text in (outcome.out, outcome.err, str(run.folder), *stored):
        assert [line for line in text.lower().splitlines() if "2027x" in line] == []


def test_answers_are_grouped_in_a_log_with_quiet_and_in_a_replay(project):
    hosts = [{"name": name, "transport": "local"} for name in "abc"]
    make_project(project, {"pw": "Sommer2027x"}, inventory={"hosts": hosts})
    (project / "token").write_text("Sommer2027x")
    block = "a, b, c: key ******\n    not fully compared: secrets are masked\n"
    script = "printf 'key '; sleep 0.5; cat token"  # the pause splits the line in the record

    log = preflight(project, "exec", "-t", "all", "--run-id", "first", "--", script).out
    streamed, _, report = log.partition("\n\n")
    assert (streamed.count("******"), report.startswith(block)) == (3, True)
    assert block in preflight(project, "replay", "first").out
    assert preflight(project, "exec", "-q", "-t", "all", "--", "cat", "token").out.startswith(
        block.replace("key ", "")
    )
    markdown = preflight(project, "replay", "first", "--output", "markdown").out
    assert "**3 machines** (not fully compared: secrets are masked): a, b, c" in markdown
