"""The expensive tests of ``../test_plugin_mask.py``."""

import json

from tests.e2e.plugins.test_plugin_mask import HIDDEN, MASK, OBTAIN, TOKEN, assert_nowhere, project
from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run


def test_the_report_of_verify_masks_it(tmp_path):
    folder = project(tmp_path)
    params = json.dumps({"check": f"self.obtain(handle) and {{}}[{HIDDEN}]"})
    outcome = preflight(folder, "plugin", "verify", "probe", "--params", params, "--output", "json")
    assert MASK in outcome.out
    assert_nowhere(folder, outcome)


def uses(tmp_path):
    """Tasks that print the token, and write it outside the project."""
    token = "{{ login.data.token }}"
    return [
        {"name": "print", "shell": {"script": f"echo {token}"}, "register": "printed"},
        {"debug": {"msg": "{{ item }}"}, "for_each": [token]},
        {"file": {"dest": f"{tmp_path}/{{{{ target.name }}}}.out", "content": token}},
    ]


def test_it_is_in_no_file_of_a_review_or_its_apply_and_the_trace_replays(tmp_path):
    folder = project(tmp_path, OBTAIN, *uses(tmp_path))
    saving = "check", "site.yml", "--save", "review.json", "--debug"
    checked = preflight(folder, *saving, "--output", "markdown")
    assert (folder / "review.json").exists(), checked.err
    assert_nowhere(folder, checked)
    flags = "--reviewed", "review.json", "--trace-wire", "trace", "--debug", "--output", "json"
    applied = preflight(folder, "apply", *flags)
    assert applied.code == 0, applied.out
    assert (tmp_path / "a.out").read_text() == TOKEN
    assert f"got {MASK}" in applied.out
    assert f"logged {MASK}" in applied.out
    frames = [event for event in events(applied, "wire_frame") if event["kind"] == "mask"]
    assert json.loads(frames[0]["preview"])["params"]["text"] == MASK
    assert any("preflight-tui/mask" in event["used"] for event in events(applied, "plugin_usage"))

    replay = "plugin", "replay", "trace", "--plugin", "probe"
    same = preflight(folder, *replay)
    assert same.code == 0, same.out
    plugin = folder / "plugins/preflight-plugin-probe"
    plugin.write_text(plugin.read_text().replace('"got "', '"now "'))
    differs = preflight(folder, *replay)
    assert f"now {MASK}" in differs.out
    assert_nowhere(folder, applied, same, differs)


def test_a_failed_call_keeps_its_frames_without_it(tmp_path):
    folder = project(tmp_path, probe(f"self.obtain(handle) and {{}}[{HIDDEN}]"))
    outcome = run(folder)
    assert MASK in events(outcome, "task_finished")[0]["error"]
    assert_nowhere(folder, preflight(folder, "apply", "site.yml", "--output", "junit"))
    assert "mask" in {event["kind"] for event in events(outcome, "wire_frame")}
    assert_nowhere(folder, outcome)


def test_plugin_run_shows_its_data_without_it(tmp_path):
    folder = project(tmp_path)
    params = json.dumps(OBTAIN["params"])
    outcome = preflight(folder, "plugin", "run", "probe", "--params", params)
    assert f'"token": "{MASK}"' in outcome.out
    assert_nowhere(folder, outcome)


def test_other_workers_mask_it(tmp_path):
    """Only a masks the token. The others read it from a file."""
    first = {**OBTAIN, "when": "target.name == 'a'"}
    save = {**uses(tmp_path)[2], "when": "target.name == 'a'"}
    read = {"shell": {"script": f"echo read $(cat {tmp_path}/a.out)"}, "barrier": True}
    folder = project(tmp_path, first, save, read, targets="abc")
    outcome = run(folder, "apply", "--debug", "--processes", "3")
    assert outcome.code == 0, outcome.out + outcome.err
    shown = [event for event in events(outcome, "task_output") if f"read {MASK}" in str(event)]
    assert {event["target"] for event in shown} == set("abc")
    assert_nowhere(folder, outcome)
    assert "workers.worker: starting target" in outcome.err


def test_a_due_restart_is_stored_without_it(tmp_path, monkeypatch):
    token = "{{ login.data.token }}"
    change = {**uses(tmp_path)[2], "id": "config"}
    restart = {"shell": {"script": f"echo {token}; exit 1"}, "on_change": ["config"]}
    folder = project(tmp_path, OBTAIN, change, restart)
    for name in ("XDG_STATE_HOME", "XDG_CACHE_HOME"):
        monkeypatch.setenv(name, str(folder / name))
    outcome = run(folder)
    assert outcome.code == 1, outcome.out + outcome.err
    assert list(folder.glob(".preflight/state/*"))
    assert_nowhere(folder, outcome, preflight(folder, "status"))
