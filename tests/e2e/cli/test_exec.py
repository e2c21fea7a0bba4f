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


def test_powershell_keeps_parameter_names_bare_and_quotes_values():
    (task,) = yaml.safe_load(ad_hoc_playbook(["Get-Item", "-Path", "-a.b", "$a’s; b'"], {True}))[
        "tasks"
    ]
    assert task["powershell"]["script"] == "& Get-Item -Path '-a.b' '$a’’s; b'''"


@pytest.mark.full_except("true | preflight 'sort >file'-True")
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


def test_input_is_refused_for_windows(project):
    host = "{name: w, transport: winrm, address: 127.0.0.1, username: a, password: b}"
    (project / "preflight.yml").write_text(f"inventory: {{hosts: [{host}]}}")
    outcome = preflight(project, "exec", "-t", "w", "--stdin", "--", "more", stdin="new")
    assert (outcome.code, "--stdin is not for Windows" in outcome.err) == (2, True)
    _, over_ssh = yaml.safe_load(ad_hoc_playbook(["more"], {None}, has_input=True))["tasks"]
    assert "powershell" not in over_ssh
    assert "--stdin is not for Windows" in over_ssh["assert"]["fail_msg"]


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
