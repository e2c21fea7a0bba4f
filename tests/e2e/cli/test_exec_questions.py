"""``exec`` as a question: ``--read-only``, ``--allow-offline`` and ``--output csv``."""

import csv
import io
import json
import socket

import pytest
import yaml

from preflight.project.playbook.ad_hoc import ad_hoc_playbook
from preflight.records.run_folders import list_runs
from tests.support.command import preflight


@pytest.fixture
def project(tmp_path):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        off = {"name": "off", "address": "127.0.0.1", "port": closed.getsockname()[1]}
        hosts = [{"name": "a", "transport": "local"}, {"name": "b", "transport": "local"}, off]
        (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
        yield tmp_path


def rows_of(outcome):
    return list(csv.DictReader(io.StringIO(outcome.out.removeprefix("\ufeff"))))


def test_runs_does_not_call_a_question_an_apply(project):
    assert preflight(project, "exec", "-t", "a", "--read-only", "--", "true").code == 0
    [run] = json.loads(preflight(project, "runs", "--output", "json").out)
    assert run["mode"] == "exec"
    assert "apply" not in preflight(project, "runs").out


def test_a_question_is_read_only_on_windows_too():
    tasks = yaml.safe_load(ad_hoc_playbook(["hostname"], {None}, read_only=True))["tasks"]
    assert [task["read_only"] for task in tasks] == [True, True]


def test_csv_tells_of_a_failure_a_cut_and_a_secret(project):
    (project / "token").write_text("s3cr3t-value")
    script = "seq 9999; cat token >&2; exit 3"
    flags = ["--output", "csv", "--allow-offline", "--secret-var", "token=@token"]
    outcome = preflight(project, "exec", "-t", "a,off", *flags, "--", f"cd {project}; {script}")
    row = rows_of(outcome)[0]
    assert (outcome.code, row["status"], row["exit_code"]) == (1, "failed", "3")
    assert row["stdout"].startswith("1\n2\n")
    assert row["note"].endswith(f"preflight replay {list_runs(project)[0].run_id}")
    assert (bool(row["stderr"]), "s3cr3t" in outcome.out) == (True, False)


def test_warnings_stay_out_of_the_csv(project):
    hosts = "[{name: a, transport: local}, {name: b, transport: local, out_of_service: broken}]"
    (project / "preflight.yml").write_text(f"inventory: {{hosts: {hosts}}}")
    outcome = preflight(project, "exec", "-t", "all", "--output", "csv", "--", "true")
    assert [row["target"] for row in rows_of(outcome)] == ["a"]
    assert "out of service" in outcome.err


@pytest.mark.parametrize("flag", ["--read-only", "--output=csv"])
def test_a_module_is_refused(project, flag):
    outcome = preflight(project, "exec", "-t", "a", "--module", "file", "--apply", flag)
    assert (outcome.code, flag.replace("=", " ") in outcome.err) == (2, True)
