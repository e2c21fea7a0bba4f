"""The lines below the table of ``status``."""

import pytest

from preflight.events import RolloutChanged, RolloutPlan, RunStarted, encode
from preflight.records.run_folders import RECORD_NAME, create_run_folder
from preflight_tui.command import status
from preflight_tui.command.parser import Parser


@pytest.mark.parametrize("state", ["asking", "paused", "running"])
def test_a_waiting_rollout_says_where_to_answer(tmp_path, monkeypatch, capsys, state):
    hosts = "[{name: a, transport: local}, {name: b, transport: local}]"
    (tmp_path / "preflight.yml").write_text(f"inventory: {{hosts: {hosts}}}")
    started = RunStarted(
        mode="apply",
        playbook="",
        path="site.yml",
        targets=["a", "b"],
        version="",
        rollout=RolloutPlan(waves=[]),
    )
    record = create_run_folder(tmp_path, "r1") / RECORD_NAME
    record.write_bytes(encode(started) + encode(RolloutChanged(state=state, wave=1)))
    monkeypatch.setattr("preflight.status.targets.is_listening", lambda _: True)
    monkeypatch.chdir(tmp_path)
    parser = Parser("status", "")
    status.add_arguments(parser)
    assert status.run(parser.parse_args([])) == 0
    assert capsys.readouterr().err.count(": preflight-tui attach r1\n") == (state != "running")
