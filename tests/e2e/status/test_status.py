"""``init`` and ``status``, with real runs."""

import json

from tests.support.command import preflight


def run(folder, *args):
    outcome = preflight(folder, *args)
    assert outcome.code == 0, outcome
    return outcome.out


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


def test_init_does_not_hide_a_misnamed_configuration(tmp_path):
    (tmp_path / "preflight.yaml").write_text("project: mine")
    outcome = preflight(tmp_path, "init")
    assert (outcome.code, (tmp_path / "preflight.yml").exists()) == (2, False)
    assert "rename it to preflight.yml" in outcome.err
