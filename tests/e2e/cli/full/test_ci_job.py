"""The expensive tests of ``../test_ci_job.py``."""

import json
import signal
import xml.etree.ElementTree as ET
from pathlib import Path

from jsonschema import Draft202012Validator

from preflight.events.schema import schema
from tests.e2e.cli.test_ci_job import preflight as preflight
from tests.support.command import ROOT, RunningCommand


def test_quiet_prints_only_failures_and_the_summary(preflight):
    result = preflight("apply", "site.yml", "--quiet")
    first, last = result.out.splitlines()
    assert first.startswith("failed  localhost: Bad")
    assert last.endswith("exit 1")
    assert result.code == 1


def test_junit_has_a_case_for_each_task(preflight):
    root = ET.fromstring(preflight("apply", "site.yml", "--output", "junit").out)
    assert (root.get("tests"), root.get("failures")) == ("2", "1")
    good, bad = root.iter("testcase")
    assert (good.get("name"), good.get("classname")) == ("Good", "localhost")
    assert bad.get("name") == "Bad <&> \\x01"
    assert "words" in bad.find("failure").text


def test_junit_has_unique_names_and_reports_unstarted_targets(preflight, tmp_path):
    (tmp_path / "preflight.yml").write_text(
        "inventory: {hosts: [{name: a, transport: local}, {name: b, transport: local}]}\n"
    )
    (tmp_path / "actions/say").mkdir(parents=True)
    say = "name: say\ninputs: {word: {}}\ntasks: [{name: Say, shell: {cmd: '{{ word }}'}}]\n"
    (tmp_path / "actions/say/action.yml").write_text(say)
    (tmp_path / "site.yml").write_text(
        "tasks:\n"
        "  - {name: First, uses: say, with: {word: 'true'}}\n"
        "  - shell: {cmd: 'true'}\n"
        "  - shell: {cmd: 'true'}\n"
        "  - {name: Second, uses: say, with: {word: 'false'}}\n"
    )
    argv = "apply", "site.yml", "--fail-fast", "--concurrency", "1"
    root = ET.fromstring(preflight(*argv, "--output", "junit").out)
    names = [(entry.get("classname"), entry.get("name")) for entry in root.iter("testcase")]
    assert names == [
        ("a", "First: Say"),
        ("a", "shell"),
        ("a", "shell (2)"),
        ("a", "Second: Say"),
        ("b", "connect"),
    ]
    assert [entry.get("type") for entry in root.iter("error")] == ["not started"]
    assert "skipped" not in root.attrib, "the schema of Jenkins' xUnit plugin refuses it there"


def test_github_and_json_errors_have_locations(preflight, tmp_path):
    (tmp_path / "site.yml").write_text("tasks:\n  - name: x\n    fil: {dest: /a}\n")
    result = preflight("validate", "site.yml", "--output", "github")
    assert result.code == 2
    assert result.out.startswith("::error file=site.yml,line=3,col=5::")
    (error,) = json.loads(preflight("validate", "site.yml", "--output", "json").out)["errors"]
    assert (error["file"], error["line"], error["column"]) == ("site.yml", 3, 5)
    assert "fil" in error["message"]


def test_all_playbooks_are_validated_at_once(preflight, tmp_path):
    for name, module in (("a", "fil"), ("b", "shell"), ("c", "shel")):
        (tmp_path / f"{name}.yml").write_text(f"tasks: [{{name: x, {module}: {{cmd: ls}}}}]\n")
    (tmp_path / "site.yml").unlink()
    files = "a.yml", "b.yml", "c.yml", "preflight.yml"
    result = preflight("validate", *files)
    assert (result.code, result.out) == (2, "b.yml: ok; targets 1, tasks 1\n")
    assert [line.split(":")[0] for line in result.err.splitlines()] == ["a.yml", "c.yml"]
    errors = json.loads(preflight("validate", *files, "--output", "json").out)["errors"]
    assert [entry["file"] for entry in errors] == ["a.yml", "c.yml"]
    twice = json.loads(preflight("validate", "b.yml", "b.yml", "--output", "json").out)
    assert [entry["playbook"] for entry in twice] == ["b", "b"]


def test_replay_writes_junit(preflight):
    assert preflight("apply", "site.yml").code == 1
    replayed = preflight("replay", "--output", "junit")
    assert replayed.code == 1
    assert len([*ET.fromstring(replayed.out).iter("testcase")]) == 2


def test_replay_does_not_report_a_job_with_a_similar_number(preflight, tmp_path):
    (tmp_path / "site.yml").write_text("tasks: []\n")
    assert preflight("apply", "site.yml", "--run-id", "job-1001").code == 0
    codes = {name: preflight("replay", name).code for name in ("job-100", "01", "1001", "job")}
    assert codes == {"job-100": 2, "01": 2, "1001": 0, "job": 0}


def test_real_events_match_the_published_schema(preflight):
    assert (ROOT / "docs/events.schema.json").read_bytes() == schema(), (
        "regenerate it with: python -m preflight.events.schema > docs/events.schema.json"
    )
    lines = preflight("apply", "site.yml", "--output", "json").out.splitlines()
    check = Draft202012Validator(json.loads(schema()))
    assert len(lines) > 6
    for line in lines:
        check.validate(json.loads(line))


def test_attach_follows_a_run_to_its_end(preflight, tmp_path):
    (tmp_path / "site.yml").write_text(
        "tasks:\n  - name: Wait\n"
        f"    wait: {{condition: file_exists, target: {tmp_path}/go, interval: 100ms}}\n"
    )
    with RunningCommand(tmp_path, ["apply", "site.yml"], events=True) as run:
        run.wait_for("task_started", name="Wait")
        (tmp_path / "look.yml").write_text("tasks: []\n")
        assert preflight("check", "look.yml").code == 0  # a newer run that has finished
        with RunningCommand(tmp_path, ["attach"], events=True) as follower:
            follower.wait_for("task_started", name="Wait")
            (tmp_path / "go").touch()
            assert follower.finish() == run.finish()
            assert follower.types()[-1] == "run_finished"


def test_retry_selects_tasks_by_name_or_id(preflight, tmp_path):
    assert preflight("apply", "site.yml").code == 1
    site = tmp_path / "site.yml"
    site.write_text(site.read_text().replace("exit 3", "exit 0"))
    wrong = preflight("retry", "--only", "Nonsense")
    assert wrong.code == 2
    assert "Good, Bad" in wrong.err
    result = preflight("retry", "--only", "bad", "-e", "more=1", "-t", "localhost")
    assert result.code == 0, result.out + result.err
    assert Path(tmp_path / "out").exists()


def test_markdown_reports_an_interrupted_check(preflight, tmp_path):
    (tmp_path / "site.yml").write_text(
        "tasks: [{shell: {cmd: sleep, args: ['300']}, read_only: true}]"
    )
    with RunningCommand(tmp_path, ["check", "site.yml"], events=True) as check:
        check.wait_for("task_started")
        check.send(signal.SIGINT)
        assert check.finish() == 130
    assert "**not checked** on localhost" in preflight("replay", "--output", "markdown").out
    timed_out = preflight("check", "site.yml", "--timeout", "100ms", "--output", "markdown")
    assert "**not checked** on localhost" in timed_out.out
