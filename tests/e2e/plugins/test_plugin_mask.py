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


def assert_nowhere(folder, *outcomes):
    texts = {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}
    texts |= {n: (outcome.out + outcome.err).encode() for n, outcome in enumerate(outcomes)}
    forms = TOKEN.encode(), b64encode(TOKEN.encode())[:16]
    assert [name for name, text in texts.items() if any(form in text for form in forms)] == []


def test_what_a_filter_extracts_from_it_is_masked(tmp_path):
    login = f"__import__('json').dumps({{'key': {HIDDEN}}})"
    show = {"debug": {"msg": "key {{ (login.data.token | from_json).key }}"}}
    obtain = probe(f"self.obtain(handle, {login})", UNSEEN, register="login")
    folder = project(tmp_path, obtain, show)
    outcome = run(folder)
    assert f"key {MASK}" in outcome.out
    assert_nowhere(folder, outcome)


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
