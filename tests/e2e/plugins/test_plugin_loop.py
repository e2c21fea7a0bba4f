"""An author's loop: ``plugin run``, the debugger, and what ``verify`` and ``replay`` explain."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest
import yaml

from preflight.plugins.launch import plugin_environment
from preflight.plugins.verify.conversation import ConformanceError
from preflight.plugins.verify.kit import Kit, Subject
from preflight.plugins.verify.scenarios import SCENARIOS
from tests.support.command import preflight
from tests.support.wheels import write_plugin

NOTE = """\
#!/usr/bin/env python3
from dataclasses import dataclass
from threading import Event
from preflight_sdk import ApplyResult, CheckResult, serve
from preflight_sdk.params import load
@dataclass
class Config:
    token: str
class Note:
    name, version, config = "note", "1", Config
    def configure(self, ctx, config):
        if load(Config, config).token.startswith("*"): raise ValueError("401")
    def check(self, ctx, args, handle):
        answer = 6 * 7
        exec(args.get("check", ""))
        return CheckResult(True, "token " + ctx.config["token"])
    def apply(self, ctx, args, handle):
        exec(args.get("apply", ""))
        return ApplyResult()
serve(Note)
"""
RUN = "plugin", "run", "note", "--config", '{"token": "{{ token }}"}'


@pytest.fixture
def note(tmp_path: Path) -> Path:
    (tmp_path / "preflight.yml").write_text("{}\n")
    path = write_plugin(tmp_path / "plugins", "note", "")
    path.write_text(NOTE)
    return path


def kit_after(path: Path, *ids: str, **given: dict[str, object]) -> Kit:
    env = plugin_environment({})
    kit = Kit(Subject(command=[sys.executable, str(path)], name="note", environment=env, **given))
    for id in ("V2-HS-01", *ids):
        SCENARIOS[id](kit)
    return kit


def test_run_gives_sudo_the_password_of_the_secret_variable(note: Path, tmp_path: Path) -> None:
    note.write_text(NOTE.replace("class Note:", "class Note:\n    supports_become = True"))
    options = "-e", "token=t", "--become", "--secret-var", "become_password=hunter2"
    assert preflight(tmp_path, *RUN, *options).code == 0
    (playbook,) = (tmp_path / ".preflight").rglob("*.yml")
    become = yaml.safe_load(playbook.read_text())["tasks"][0]["become"]
    assert become["password"] == "{{ vars.become_password | default('') }}"


def test_unfetched_plugin_is_not_blamed_for_become(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("plugins: {cms: 127.0.0.1/museum/plugins/cms@v1}\n")
    (tmp_path / "site.yml").write_text("tasks: [{module: cms, become: true}]\n")
    outcome = preflight(tmp_path, "validate", "site.yml")
    assert "plugin cms" in outcome.out + outcome.err
    assert "cannot use become" not in outcome.out + outcome.err


def test_run_takes_one_target(note: Path, tmp_path: Path) -> None:
    hosts = "inventory: {hosts: [{name: a, transport: local}, {name: b, transport: local}]}"
    (tmp_path / "preflight.yml").write_text(hosts)
    refused = preflight(tmp_path, *RUN, "-t", "all")
    assert (refused.code, "selects 2 targets" in refused.err) == (2, True)


def test_verify_sends_a_given_or_generated_config(note: Path) -> None:
    assert "config generated" in kit_after(note, "V2-IM-01", params={}).generated_note
    with pytest.raises(ConformanceError, match=r"it rejected its config: .*401"):
        kit_after(note, "V2-IM-01", params={}, config={"token": "*"})


def test_replay_names_the_masked_secret(note: Path, tmp_path: Path) -> None:
    traced = preflight(tmp_path, *RUN, "--secret-var", "token=tok-12345", "--trace-wire", "wire")
    assert traced.code == 0
    replayed = preflight(tmp_path, "plugin", "replay", "wire", "--plugin", "note")
    assert (replayed.code, "line 4 holds a masked secret" in replayed.out) == (1, True), replayed


def test_errors_of_run_do_not_name_its_generated_playbook(note: Path, tmp_path: Path) -> None:
    done = preflight(tmp_path, *RUN, "-e", "token=t", "--params", '{"check": "{{ facts.nope }}"}')
    assert done.code == 2
    assert done.err.startswith("at /params/check: "), done.err
