"""The expensive tests of ``../test_status.py``."""

import json

from tests.e2e.status.test_status import run


def status(folder):
    (target,) = json.loads(run(folder, "status", "--output", "json"))
    return target


def test_status_follows_a_new_project_through_partial_and_pruned_runs(tmp_path):
    folder = tmp_path / 'it\'s: "{{ new }}" #ü'
    run(tmp_path, "init", folder.name)
    with (folder / "preflight.yml").open("a") as config:
        config.write("settings: {keep_runs: 1}\n")
    assert {status(folder)[name] for name in ("reachable", "pending")} == {None}

    run(tmp_path, "check", f"{folder.name}/site.yml")
    run(folder, "apply", "site.yml", "--skip-tags", "content", "--soak=0")
    run(folder, "exec", "-t", "all", "--", "true")
    target = status(folder)
    assert (target["reachable"], target["pending"]) == (True, 1)
    assert [*target["playbooks"]["site.yml"]["pending"].values()] == ["Write the welcome text"]
    assert target["last_result"]["playbook"] == "site.yml"

    run(folder, "apply", "site.yml", "--soak=0")
    assert (folder / "example-kiosk/welcome.txt").read_text() == "Welcome to this-machine\n"
    heading, row, *_ = run(folder, "status").splitlines()
    assert heading.split() == ["TARGET", "HEALTH", "PLAYBOOKS", "APPLIED", "REASON"]
    assert row.split()[:6] == ["this-machine", "healthy", "up", "to", "date", "now"]


def test_init_adds_no_example_to_an_existing_project(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: mine")
    run(tmp_path, "init")
    assert (tmp_path / "preflight.yml").read_text() == "project: mine"
    assert not (tmp_path / "site.yml").exists()
