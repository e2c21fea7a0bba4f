"""An Ansible variable for the login refuses a run only if nothing else gives that login."""

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from preflight.targets.ssh import config


@pytest.mark.parametrize(
    ("ssh_config", "host_keys", "refusals"),
    [
        ("", "", ["ansible_setting_lost"]),
        ("User signs", "", []),
        ("User signs", ", ssh_config: false", ["ansible_setting_lost"]),
    ],
)
def test_ssh_config_may_give_the_lost_user(tmp_path, monkeypatch, ssh_config, host_keys, refusals):
    (tmp_path / "config").write_text(f"Host *\n{ssh_config}\n")
    monkeypatch.setattr(config, "FILES", [str(tmp_path / "config")])
    host = f"name: lobby, address: 127.0.0.1{host_keys}"
    (tmp_path / "preflight.yml").write_text(f"inventory: {{vars_dir: ., hosts: [{{{host}}}]}}\n")
    (tmp_path / "host_vars").mkdir()
    (tmp_path / "host_vars/lobby.yml").write_text("ansible_user: signs\n")
    (tmp_path / "site.yml").write_text("tasks: [{debug: {msg: hello}}]\n")
    prepared = prepare(Request(playbook=tmp_path / "site.yml"))
    problems = prepared.warning_policy.refusal([], prepared.warnings()).problems
    assert [problem.name for problem in problems] == refusals
