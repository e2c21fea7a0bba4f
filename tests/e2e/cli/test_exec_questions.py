"""``exec`` as a question: ``--read-only``, ``--allow-offline`` and ``--output csv``."""

import csv
import io
import json
import shutil
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
import yaml

from preflight.project.inventory.loader import find_project
from preflight.project.playbook.ad_hoc import ad_hoc_playbook
from preflight.records.run_folders import list_runs
from preflight.status.targets import fleet_status
from preflight.watch.applies import Applies
from tests.support.command import environment, preflight
from tests.support.waiting import wait_until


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


def listed_changes(project):
    return rows_of(preflight(project, "changes", "--output", "csv"))


def journaled_changes(project):
    """Ask from another checkout, which has no records."""
    other = project / "other"
    other.mkdir(exist_ok=True)
    shutil.copy(project / "preflight.yml", other)
    outcome = preflight(
        other, "changes", "--refresh", "-t", "a", "--output", "csv", env=environment(project)
    )
    assert outcome.code == 0, outcome.err
    return rows_of(outcome)


def test_only_a_command_without_the_flag_is_journaled_and_listed(project):
    outcome = preflight(project, "exec", "-t", "a", "--read-only", "--", "echo", "hello")
    assert (outcome.code, "hello" in outcome.out, "changed" in outcome.out) == (0, True, False)
    assert (journaled_changes(project), listed_changes(project)) == ([], [])
    assert preflight(project, "exec", "-t", "a", "--", "echo", "hello").code == 0
    assert len(journaled_changes(project)) == len(listed_changes(project)) == 1


@contextmanager
def running(project, *flags):
    script = f"touch {project}/began; until [ -e {project}/end ]; do sleep 0.05; done"
    with ThreadPoolExecutor() as pool:
        command = pool.submit(preflight, project, "exec", "-t", "a", *flags, "--", script)
        try:
            wait_until((project / "began").exists)
            yield
        finally:
            (project / "end").touch()
    assert command.result().code == 0


@pytest.mark.full_for("command")
@pytest.mark.parametrize("flags", [["--read-only"], []], ids=["question", "command"])
def test_a_question_is_in_nobodys_way(project, flags):
    (project / "site.yml").write_text("tasks: [{shell: {script: 'true'}}]")
    with running(project, *flags):
        [status] = fleet_status(project, find_project(project).hosts[:1], list_runs(project))
        seen_by = {
            "status": bool(status.active_run),
            "watch": bool(Applies(project).busy),
            "claims": bool(list(project.glob(".preflight/runs/*/claim.json"))),
            "apply": bool(preflight(project, "apply", "site.yml", "-ta", "--if-busy=leave").code),
        }
    assert seen_by == dict.fromkeys(seen_by, not flags)


def test_runs_does_not_call_a_question_an_apply(project):
    assert preflight(project, "exec", "-t", "a", "--read-only", "--", "true").code == 0
    [run] = json.loads(preflight(project, "runs", "--output", "json").out)
    assert run["mode"] == "exec"
    assert "apply" not in preflight(project, "runs").out


def test_a_question_is_read_only_on_windows_too():
    tasks = yaml.safe_load(ad_hoc_playbook(["hostname"], {None}, read_only=True))["tasks"]
    assert [task["read_only"] for task in tasks] == [True, True]


def test_csv_has_a_row_for_each_machine_and_offline_ones_can_be_allowed(project):
    script = r"""[ {{ target.name }} = a ] && printf '1,"é"\n=1+1\n\033[31m@x;-y\n' || echo 1.10"""
    ask = ["exec", "-t", "all", "--read-only", "--template", "--output", "csv"]
    outcome = preflight(project, *ask, "--allow-offline", "--", script)
    a, b, off = rows_of(outcome)
    assert outcome.code == 0
    assert list(a.values()) == ["a", "ok", "0", "1,\"é\"\n'=1+1\n'@x;'-y", "", ""]
    assert b["stdout"] == '="1.10"'
    assert (off["status"], off["exit_code"], "refused" in off["note"]) == ("unreachable", "", True)
    assert preflight(project, *ask, "--", script).code == 1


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
