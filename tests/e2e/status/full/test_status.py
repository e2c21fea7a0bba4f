"""The expensive tests of ``../test_status.py``."""

import json

from tests.support.command import preflight


def run(folder, *args):
    outcome = preflight(folder, *args)
    assert outcome.code == 0, outcome
    return outcome.out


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


def test_a_new_project_never_changes_the_controller_by_accident(tmp_path):
    run(tmp_path, "init")
    (tmp_path / "kiosk.yml").write_text("tasks: [{file: {dest: page, content: x}}]")
    refused = preflight(tmp_path, "apply", "kiosk.yml")
    assert (refused.code, "no machine yet" in refused.err) == (2, True)
    run(tmp_path, "check", "kiosk.yml", "-t", "this-machine")

    config = tmp_path / "preflight.yml"
    lobby = "  hosts:\n    - {name: lobby, transport: none}\n"
    config.write_text(config.read_text().replace("  hosts:\n", lobby))
    assert "this-machine" not in run(tmp_path, "inventory", "list")
    for playbook in ("kiosk.yml", "site.yml"):
        assert "lobby" in preflight(tmp_path, "apply", playbook).out
    assert not (tmp_path / "page").exists()
    assert not (tmp_path / "example-kiosk").exists()


def test_init_overwrites_nothing_and_follows_no_dangling_link(tmp_path):
    (tmp_path / "site.yml").write_text("mine")
    (tmp_path / "schemas").mkdir()
    (tmp_path / "schemas/action.json").symlink_to(tmp_path / "elsewhere")
    assert "kept    site.yml" in run(tmp_path, "init")
    assert (tmp_path / "site.yml").read_text() == "mine"
    assert not (tmp_path / "elsewhere").exists()
    schema = (tmp_path / "preflight.yml").read_text().splitlines()[0].partition("$schema=")[2]
    assert "inventory" in json.loads((tmp_path / schema).read_text())["properties"]
