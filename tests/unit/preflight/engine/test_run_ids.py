"""Two runs never share an id."""

import pytest

from preflight.engine.lifecycle import Engine
from preflight.errors import ConfigError
from preflight.records.run_folders import create_run_folder
from preflight_tui.command.parser import parse
from preflight_tui.command.shared.running.one_off import saved_playbook
from preflight_tui.command.shared.running.preparation import playbook_request, prepare_request


@pytest.mark.parametrize("prefix", ["", "watch-"])
def test_commands_that_draw_the_same_id_both_start(tmp_path, monkeypatch, prefix):
    (tmp_path / "preflight.yml").write_text("{}")
    (tmp_path / "p.yml").write_text("tasks: []")
    args = parse(["check", str(tmp_path / "p.yml")], "preflight")
    ids = iter(["same", "same", "other"])
    monkeypatch.setattr("preflight.records.run_folders.new_run_id", lambda: next(ids))
    both = [prepare_request(playbook_request(args, dry_run=True), args) for _ in range(2)]
    engines = [Engine(prepared, id_prefix=prefix) for prepared in both]
    assert [engine.run_id for engine in engines] == [f"{prefix}same", f"{prefix}other"]
    assert all(engine.bus.run_id == engine.folder.name for engine in engines)


def test_commands_of_one_second_keep_their_own_playbooks(tmp_path, monkeypatch):
    monkeypatch.setattr("secrets.token_hex", lambda _: "0000")  # as once in 65,536 run ids
    with saved_playbook(tmp_path, "first") as first, saved_playbook(tmp_path, "second") as second:
        assert (first.read_text(), second.read_text()) == ("first", "second")


def test_file_in_place_of_the_runs_folder_is_not_a_taken_id(tmp_path):
    (tmp_path / ".preflight").mkdir()
    (tmp_path / ".preflight/runs").touch()
    with pytest.raises(ConfigError, match="cannot create"):
        create_run_folder(tmp_path)
