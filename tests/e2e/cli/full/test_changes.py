"""The expensive tests of ``../test_changes.py``."""

import csv
import io
import json
import shutil
import subprocess

import pytest

from preflight.events.masking import MASK
from preflight.history.changes.rows import database_path
from tests.e2e.cli.test_changes import PLAYBOOK, rows, runs, write_inventory
from tests.e2e.cli.test_changes import project as project
from tests.support.command import HEADLESS, environment, preflight
from tests.support.pty_command import PtyCommand


def apply(project, run_id, *flags):
    done = preflight(project, "apply", "site.yml", f"-etext={run_id}", "--run-id", run_id, *flags)
    assert done.code == 0, done
    return done.out + done.err


def records(project):
    return {folder.name for folder in (project / ".preflight/runs").iterdir()}


def test_the_list_outlives_the_records_and_the_inventory(project):
    apply(project, "one")
    apply(project, "two", "-t", "cafe")
    apply(project, "three", "-t", "lobby")
    assert records(project) == {"three"}
    assert database_path(project).stat().st_mode & 0o077 == 0
    write_inventory(project, "lobby")

    assert runs(project) == ["three", "two", "one"]
    assert runs(project, "-t", "cafe") == runs(project, "-t", "c*,!lobby") == ["two", "one"]
    assert runs(project, "-t", "hall", "--since", "1h") == ["three", "one"]
    assert runs(project, "--since", "one", "--until", "two") == ["two"]
    assert runs(project, "added", "PAGE") == ["one"]
    assert runs(project, "--until", "1h") == []
    misspelt = preflight(project, "changes", "-t", "caff")
    assert (misspelt.code, "cafe" in misspelt.err) == (2, True)

    text = preflight(project, "changes", "--until", "one").out
    heading, task, summary = text.splitlines()
    assert " Site by " in heading
    assert heading.endswith("run one")
    assert task.endswith("=Write the page  on cafe, lobby")
    assert summary.strip().startswith("added ")
    table = preflight(project, "changes", "--output", "csv").out.removeprefix("\ufeff")
    assert [row["task"] for row in csv.DictReader(io.StringIO(table))] == ["'=Write the page"] * 4


def test_no_value_message_secret_or_argument_reaches_the_file(project):
    (project / "site.yml").write_text("""\
targets: lobby
tasks:
  - name: "Name {{ vars.token }}"
    file: {dest: "path-{{ vars.token }}", content: leak-content, mode: "0600"}
  - name: Loop
    for_each: [leak-label, "{{ vars.token }}"]
    shell: {cmd: echo, args: ["{{ item }}"]}
  - shell: {cmd: sh, args: [-c, "echo leak-output; exit 1"]}
""")
    env = environment(project, TOKEN="leak-secret")
    done = preflight(project, "apply", "site.yml", "--secret-var", "token=env:TOKEN", env=env)
    assert done.code == 1, done
    assert preflight(project, "exec", "-t", "cafe", "--", "echo", "leak-argument").code == 0
    assert [(row["task"], row["outcome"]) for row in rows(project)] == [
        ("command", "changed"),
        ("shell", "failed"),
        ("Loop", "changed"),
        (f"Name {MASK}", "changed"),
    ]
    assert rows(project)[0]["summary"] == "ran echo"
    assert preflight(project, "changes").out.count("(failed, so this may not have happened)") == 1
    for file in database_path(project).parent.iterdir():
        assert b"leak-" not in file.read_bytes()


@pytest.mark.parametrize("fault", ["damaged", "cannot use"])
def test_a_broken_list_fails_no_run_and_loses_no_record(project, fault):
    write_inventory(project, "lobby", warnings={"state_not_kept": "error"})
    apply(project, "one")
    path = database_path(project)
    if fault == "damaged":
        path.write_bytes(b"not a database" * 100)
    else:
        path.unlink()
        path.mkdir()
    assert "state_not_kept" in apply(project, "two")
    assert records(project) == {"one", "two"}
    refused = preflight(project, "changes")
    assert (refused.code, fault in refused.err, str(path) in refused.err) == (2, True, True)

    shutil.move(path, project / "broken")
    assert "state_not_kept" not in apply(project, "three")
    assert (records(project), runs(project)) == ({"three"}, ["three", "two", "one"])


def test_a_colleagues_applies_stay_in_the_list(project, tmp_path_factory):
    (project / "site.yml").write_text(PLAYBOOK.replace('"page-', f'"{project}/page-'))
    clone = tmp_path_factory.mktemp("clone")
    for name in ("site.yml", "preflight.yml"):
        shutil.copy(project / name, clone)

    def apply_as_ben(run_id):
        env = environment(project, USER="ben", LOGNAME="ben")
        flags = (f"-etext={run_id}", "--run-id", run_id, "-t", "lobby")
        assert preflight(clone, "apply", "site.yml", *flags, env=env).code == 0

    apply(project, "mine")
    apply_as_ben("checked")
    assert preflight(project, "check", "site.yml", "-etext=mine").code == 0
    apply_as_ben("replaced")
    apply(project, "last")

    assert runs(project) == runs(project, "page") == ["last", "replaced", "checked", "mine"]
    assert [(row["target"], row["user"], row["outcome"]) for row in rows(project, "absent")] == [
        ("lobby", "ben", "unknown")
    ] * 2
    assert runs(project, "-t", "cafe") == ["last", "mine"]
    assert runs(project, "--since", "checked") == ["last", "replaced"]
    for output in ("text", "csv"):
        shown = preflight(project, "changes", "--output", output).out
        assert shown.count("its tasks are not known here") == 2
    found = (project / ".preflight/targets/found-applies.ndjson").read_text()
    assert len(found.split()) == 2  # our own applies are not in it


def test_a_search_says_if_it_may_have_missed_a_path(project):
    (project / "app").mkdir()
    for number in range(60):
        (project / "app" / f"f{number:02}.txt").touch()
    task = {"name": "Web app", "sync": {"src": "app", "dest": f"{project}/copy"}}
    (project / "site.yml").write_text(json.dumps({"tasks": [task]}))
    apply(project, "one", "-t", "lobby")
    missed = preflight(project, "changes", "f59.txt").err
    assert "more paths than the list keeps" in missed
    assert missed.endswith("Web app\n")
    assert "no change matches" not in missed
    assert runs(project, "f01.txt") == runs(project) == ["one"]
    assert rows(project, "f59.txt", "-t", "cafe") == []


def test_a_bundles_apply_is_listed_where_it_ran(project, tmp_path_factory):
    assert preflight(project, "stage", "site.yml", "-t", "lobby", "-etext=hello").code == 0
    (bundle,) = project.rglob("*.zip")
    machine = tmp_path_factory.mktemp("machine")
    assert preflight(machine, "apply", "--bundle", str(bundle), "-t", "lobby").code == 0
    assert [row["task"] for row in rows(machine, "-t", "lobby")] == ["=Write the page"]
    assert rows(project) == []


def test_a_terminal_shows_the_newest_runs_unless_a_period_is_given(project):
    for number in range(11):
        apply(project, f"job-{number}", "-t", "lobby")
    shown = []
    for flags in ([], ["--since", "1d"]):
        command = PtyCommand(project, [HEADLESS, "changes", *flags], environment(project))
        assert command.end() == 0
        shown.append((command.shown.count("run job-"), "--since" in command.shown))
    assert shown == [(10, True), (11, False)]


def test_sqlite_is_imported_only_to_write_or_read(project):
    def imports_sqlite(*args):
        env = environment(project, PYTHONPROFILEIMPORTTIME="1")
        done = subprocess.run([HEADLESS, *args], cwd=project, env=env, capture_output=True)
        return b"_sqlite3" in done.stderr

    same = ("apply", "site.yml", "-etext=same")
    assert [imports_sqlite(*args) for args in (same, same, ["status"])] == [True, False, False]
