import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from preflight.project.playbook.ad_hoc import ad_hoc_playbook
from preflight.records.run_folders import commands_folder, list_runs
from tests.support.command import environment, preflight
from tests.support.secret_project import make_project


@pytest.fixture
def project(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    return tmp_path


def test_arguments_stay_literal(project):
    words = ["{{{ x }}}", "{% if %} {#", "$HOME; it's", "--no-ui", "--", "", "secret:x"]
    outcome = preflight(project, "exec", "-t", "a", "--", "printf", r"<%s>\n", *words)
    assert outcome.code == 0, outcome.err
    assert [word for word in words if f"<{word}>" not in outcome.out] == []
    assert [run.is_script for run in list_runs(project)] == [True]
    assert not list(project.glob(".preflight/state/a/*"))


def test_failed_script_can_be_retried_while_its_run_is_kept(project):
    script = f"test -e {project}/fixed && touch {project}/done"
    assert preflight(project, "exec", "-t", "all", "--run-id", "first", "--", script).code == 1
    unused = commands_folder(project) / "unused.yml"
    unused.touch()
    for path in unused.parent.iterdir():
        os.utime(path, (0, 0))
    assert preflight(project, "exec", "-t", "a", "--", "touch", f"{project}/fixed").code == 0
    assert preflight(project, "retry", "first").code == 0
    assert ((project / "done").exists(), unused.exists()) == (True, False)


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


def test_powershell_keeps_parameter_names_bare_and_quotes_values():
    (task,) = yaml.safe_load(ad_hoc_playbook(["Get-Item", "-Path", "-a.b", "$a’s; b'"], {True}))[
        "tasks"
    ]
    assert task["powershell"]["script"] == "& Get-Item -Path '-a.b' '$a’’s; b'''"


@pytest.mark.parametrize(
    ("line", "is_refused"),
    [
        ("true | preflight 'cat >file'", True),
        ("true | preflight 'sort >file'", True),
        ("cat preflight.yml | preflight 'xargs -r >file'", True),
        ("true | preflight 'xargs -r >file'", False),
        ("true | preflight 'cat >file' </dev/null", False),
    ],
)
def test_input_that_would_be_lost_is_refused(project, line, is_refused):
    (project / "file").write_text("old")
    script = line.replace("preflight '", f"{Path(sys.executable).parent}/preflight exec -t a -- '")
    done = subprocess.run(
        ["sh", "-c", script], cwd=project, env=environment(project), capture_output=True, text=True
    )
    result = done.returncode, (project / "file").read_text()
    assert result == ((2, "old") if is_refused else (0, ""))
    for text in ("[stdin_not_read]", "--stdin", "</dev/null"):
        assert (text in done.stderr) == is_refused


def test_input_reaches_the_command_and_is_not_kept(project):
    flags = "-t", "a", "--stdin", "--run-id", "first"
    script = f"cat >{project}/file; false"
    outcome = preflight(project, "exec", *flags, "--", script, stdin="Sommer2027x")
    assert (outcome.code, (project / "file").read_text()) == (1, "Sommer2027x")
    assert "preflight retry" not in outcome.out + outcome.err
    for path in filter(Path.is_file, (project / ".preflight").rglob("*")):
        assert not re.search(rb"Sommer2027x|U29tbWVyMjAyN3g", path.read_bytes())
    retry = preflight(project, "retry", "first")
    assert (retry.code, "again with that input" in retry.err) == (2, True)
    assert (project / "file").read_text() == "Sommer2027x"


def test_endless_input_is_refused(project):
    command = f"ulimit -v 500000; {Path(sys.executable).parent}/preflight exec -t a --stdin -- true"
    done = subprocess.run(
        ["sh", "-c", f"{command} </dev/zero"],
        cwd=project,
        env=environment(project),
        capture_output=True,
        text=True,
    )
    assert (done.returncode, "at most 1 GiB, and fit in memory" in done.stderr) == (2, True)


@pytest.mark.parametrize(("size", "code"), [(10, 0), (11, 1)])
def test_input_has_a_limit(size, code):
    script = "from preflight_tui.command.shared import piped_input as it\n"
    script += "it._MAX_BYTES, it._CHUNK_BYTES = 10, 4; assert it.read_input() == bytes(10)"
    done = subprocess.run([sys.executable, "-c", script], input=bytes(size), capture_output=True)
    assert (done.returncode, b"at most 1 GiB" in done.stderr) == (code, bool(code))


@pytest.mark.parametrize("depth", [201, 50_000])
def test_params_have_a_limit(project, depth):
    params = '{"msg": ' + "[" * depth + "]" * depth + "}"
    outcome = preflight(project, "exec", "-t", "a", "--module", "debug", "--params", params)
    assert outcome.code == 2
    assert "--params: nested too deeply; the limit is 200 levels" in outcome.err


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


def test_input_is_refused_for_windows(project):
    host = "{name: w, transport: winrm, address: 127.0.0.1, username: a, password: b}"
    (project / "preflight.yml").write_text(f"inventory: {{hosts: [{host}]}}")
    outcome = preflight(project, "exec", "-t", "w", "--stdin", "--", "more", stdin="new")
    assert (outcome.code, "--stdin is not for Windows" in outcome.err) == (2, True)
    _, over_ssh = yaml.safe_load(ad_hoc_playbook(["more"], {None}, has_input=True))["tasks"]
    assert "powershell" not in over_ssh
    assert "--stdin is not for Windows" in over_ssh["assert"]["fail_msg"]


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


def test_a_secret_at_the_end_of_a_shortened_script_is_masked(project):
    hosts = [{"name": "a", "transport": "local"}]
    make_project(project, {"pw": "Sommer2027x-and-more"}, inventory={"hosts": hosts})
    script = f": {'a' * 45} Sommer2027x-and-more; true"
    shown = preflight(project, "exec", "-t", "a", "--", script).out
    assert ("(script)" in shown, "Sommer" in shown) == (True, False)


def test_the_text_is_deleted_with_the_last_record_that_needs_it(project):
    with (project / "preflight.yml").open("a") as config:
        config.write("\nsettings: {keep_runs: 1}")

    def texts():
        return [path.read_text() for path in commands_folder(project).glob("*.yml")]

    assert (
        preflight(project, "exec", "-t", "a", "--run-id", "first", "--", "false hunter2").code == 1
    )
    assert preflight(project, "retry", "first").code == 1
    assert "first" not in [run.run_id for run in list_runs(project)]
    assert ["hunter2" in text for text in texts()] == [True]
    assert preflight(project, "exec", "-t", "a", "--", "true").code == 0
    assert ["hunter2" in text for text in texts()] == [False]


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
