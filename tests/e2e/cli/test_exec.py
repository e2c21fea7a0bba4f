import os
from pathlib import Path

import pytest
import yaml

from preflight.project.playbook.ad_hoc import ad_hoc_playbook
from preflight.records.run_folders import commands_folder, list_runs
from tests.support.command import preflight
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


@pytest.mark.parametrize("data", ["", "new\n"])
def test_warns_about_data_on_stdin(project, data):
    outcome = preflight(project, "exec", "-t", "a", "--", "cat", stdin=data)
    assert (outcome.code, outcome.out.count("standard input is not passed")) == (0, len(data) > 0)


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
