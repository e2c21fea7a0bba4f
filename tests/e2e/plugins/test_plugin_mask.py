"""A secret that a plugin names with ``mask`` is in nothing that preflight prints or writes."""

import json
import os
import sys
from base64 import b64encode

import pytest

from preflight.plugins.extensions import HOST_CAPABILITIES
from preflight.plugins.verify.conversation import ConformanceError
from preflight.plugins.verify.kit import Kit, Subject
from preflight.plugins.verify.scenarios import SCENARIOS
from preflight_sdk import CheckResult
from preflight_sdk.testing import Harness
from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write

TOKEN = "tok-9f3Kq7ZpW2xv"
MASK = "******"
# The project's files hold the token only reversed, so that all of them can be searched.
HIDDEN = f"{TOKEN[::-1]!r}[::-1]"
DECLARATIONS = f"""
    def obtain(self, handle, token={HIDDEN}):
        handle.mask(token)
        handle.output("got " + token)
        print("logged " + token, file=__import__("sys").stderr, flush=True)
        handle.run_command("echo " + token, stream=True)
        change = Change("token", None, token)
        return CheckResult(
            True, "is " + token, changes=[change], data={{"token": token}}, warnings=[token]
        )
"""
UNSEEN = "ApplyResult(settles_later=True)"  # the check lists the token every time
OBTAIN = probe("self.obtain(handle)", UNSEEN, register="login")


def project(tmp_path, *tasks, targets=("a",), **keys):
    folder = tmp_path / "project"
    folder.mkdir()
    hosts = [{"name": name, "transport": "local"} for name in targets]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    write(folder, *tasks, declarations=DECLARATIONS, **keys)
    return folder


def uses(tmp_path):
    """Tasks that print the token, and write it outside the project."""
    token = "{{ login.data.token }}"
    return [
        {"name": "print", "shell": {"script": f"echo {token}"}, "register": "printed"},
        {"debug": {"msg": "{{ item }}"}, "for_each": [token]},
        {"file": {"dest": f"{tmp_path}/{{{{ target.name }}}}.out", "content": token}},
    ]


def assert_nowhere(folder, *outcomes):
    texts = {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}
    texts |= {n: (outcome.out + outcome.err).encode() for n, outcome in enumerate(outcomes)}
    forms = TOKEN.encode(), b64encode(TOKEN.encode())[:16]
    assert [name for name, text in texts.items() if any(form in text for form in forms)] == []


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


def test_what_a_filter_extracts_from_it_is_masked(tmp_path):
    login = f"__import__('json').dumps({{'key': {HIDDEN}}})"
    show = {"debug": {"msg": "key {{ (login.data.token | from_json).key }}"}}
    obtain = probe(f"self.obtain(handle, {login})", UNSEEN, register="login")
    folder = project(tmp_path, obtain, show)
    outcome = run(folder)
    assert f"key {MASK}" in outcome.out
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


def test_a_device_can_mask(tmp_path):
    folder = project(tmp_path, probe(f"handle.mask({HIDDEN}) or CheckResult(False, {HIDDEN})"))
    hosts = [{"name": "a", "transport": "none", "address": "127.0.0.1"}]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    outcome = run(folder)
    assert events(outcome, "task_finished")[0]["message"] == MASK
    assert_nowhere(folder, outcome)


def test_it_can_be_masked_after_a_cancel(tmp_path):
    late = f"ctx.wait(30) and (handle.mask({HIDDEN}) or handle.run_cleanup('echo ' + {HIDDEN}))"
    folder = project(tmp_path, probe(late, timeout="1s"))
    outcome = run(folder)
    assert events(outcome, "plugin_cleanup")[0]["subject"] == f"echo {MASK}"
    assert_nowhere(folder, outcome)


def test_the_harness_lists_it_and_counts_no_operation():
    class Login:
        def check(self, ctx, args, handle):
            handle.mask(args["token"])
            return CheckResult(False)

    outcome = Harness(Login).check({"token": TOKEN}, kill_at=1)
    assert (outcome.masked, outcome.ops, outcome.needs_change) == ([TOKEN], [], False)
    assert Harness(Login).check({"token": None}).error == "mask takes text, not NoneType"


def test_an_older_host_gives_a_clear_error(tmp_path):
    old = "from preflight_sdk import protocol as p; p.EXTENSIONS = (p.RESULTS,)"
    write(tmp_path, OBTAIN, declarations=old + DECLARATIONS)
    outcome = run(tmp_path)
    error = events(outcome, "task_finished")[0]["error"]
    assert "mask needs a host with preflight-tui/mask: upgrade preflight-tui" in error


def test_verify_finds_a_secret_that_is_masked_too_late(tmp_path):
    write(tmp_path, declarations=DECLARATIONS)
    command = [sys.executable, str(tmp_path / "plugins/preflight-plugin-probe")]

    def verify(check):
        params = {"check": check}
        kit = Kit(Subject(command=command, name="probe", environment=os.environ, params=params))
        kit.handshake = {"capabilities": list(HOST_CAPABILITIES)}
        SCENARIOS["V2-EX-06"](kit)

    verify("self.obtain(handle) and self.obtain(handle)")
    with pytest.raises(ConformanceError, match="mask it first"):
        verify(f"handle.output({HIDDEN}) or self.obtain(handle)")
