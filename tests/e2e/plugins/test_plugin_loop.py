"""An author's loop: ``plugin run``, the debugger, and what ``verify`` and ``replay`` explain."""

from __future__ import annotations

import json
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest
import yaml

from preflight.plugins.launch import plugin_environment
from preflight.plugins.verify.conversation import ConformanceError
from preflight.plugins.verify.kit import Kit, Subject
from preflight.plugins.verify.scenarios import SCENARIOS
from tests.support.command import environment, preflight
from tests.support.preloaded import HEADLESS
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


def test_run_changes_something_only_with_apply(note: Path, tmp_path: Path) -> None:
    params = json.dumps({"apply": f"handle.put_file('{tmp_path}/made', b'')"})
    checked = preflight(tmp_path, *RUN, "--params", params, "-e", "token=abc")
    assert (checked.code, "token abc" in checked.out) == (0, True), checked
    assert not (tmp_path / "made").exists()
    by_path = [str(note) if argument == "note" else argument for argument in RUN]
    assert preflight(tmp_path, *by_path, "--params", params, "-e", "token=t", "--apply").code == 0
    assert (tmp_path / "made").exists()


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


def test_scaffold_test_runs_on_a_python_without_the_sdk(tmp_path: Path) -> None:
    assert preflight(tmp_path, "plugin", "new", "one").code == 0
    # Without `site`, this Python has pytest but not the editable installation of preflight.
    program = (
        f"import sys, importlib.util; sys.path.append({sysconfig.get_path('purelib')!r})\n"
        "assert not importlib.util.find_spec('preflight_sdk')\n"
        "import pytest; sys.exit(pytest.main(['-q', 'plugins']))"
    )
    env = environment(tmp_path, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", PATH=str(Path(HEADLESS).parent))
    argv = [sys.executable, "-S", "-c", program]
    tested = subprocess.run(argv, cwd=tmp_path, env=env, capture_output=True, text=True)
    assert tested.returncode == 0, tested.stdout + tested.stderr


def test_barrier_stops_only_the_plugins_that_are_done(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("{}\n")
    for name in ("done", "again"):
        write_plugin(tmp_path / "plugins", name, "''")
    tasks = [{"module": "done"}, {"module": "again"}, {"module": "again", "barrier": True}]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    outcome = preflight(tmp_path, "apply", "site.yml", "--output", "json")
    steps = [
        f"{event['type']} {event.get('plugin', '')}".strip()
        for event in map(json.loads, outcome.out.splitlines())
        if event["type"] in ("plugin_spawned", "plugin_stopped", "task_finished")
    ]
    assert steps == [
        *("plugin_spawned done", "task_finished", "plugin_spawned again", "task_finished"),
        *("plugin_stopped done", "task_finished", "plugin_stopped again"),
    ]


def test_errors_of_run_do_not_name_its_generated_playbook(note: Path, tmp_path: Path) -> None:
    done = preflight(tmp_path, *RUN, "-e", "token=t", "--params", '{"check": "{{ facts.nope }}"}')
    assert done.code == 2
    assert done.err.startswith("at /params/check: "), done.err
