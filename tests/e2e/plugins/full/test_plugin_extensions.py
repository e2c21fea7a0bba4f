"""The expensive tests of ``../test_plugin_extensions.py``."""

import json
import os
import signal

import pytest

from tests.e2e.plugins.test_plugin_extensions import applying, needs_sudo, save, saved
from tests.e2e.plugins.test_plugin_extensions import executable_folder as executable_folder
from tests.support.become_fixtures import BecomeSandbox
from tests.support.command import RunningCommand, preflight
from tests.support.probe_plugin import copying, events, probe, run, write
from tests.support.processes import sleepers, unique_duration
from tests.support.waiting import wait_until


@pytest.mark.skipif(os.getuid() != 0, reason="needs root")
def test_errors_tell_not_found_from_denied(tmp_path):
    (tmp_path / "closed").mkdir(0o700)
    (tmp_path / "private").touch(0o600)
    (tmp_path / "link").symlink_to("closed/x")
    (tmp_path / "dangling").symlink_to("nowhere/x")
    (tmp_path / "loop").symlink_to("loop")
    (tmp_path / "dead").symlink_to("x" * 300)  # it is listed but fails, like a share that is gone
    for name in ("closed", "private"):
        os.chown(tmp_path / name, 4242, 4242)
    reads = {
        **dict.fromkeys(["it's missing", "no/folder", "dangling"], "NotFound"),
        **dict.fromkeys(["private", "closed/x", "closed/x/y", "link"], "Denied"),
        **dict.fromkeys(["plugins", "loop", "dead/x"], "HandleError"),
    }
    writes = {"private": "Denied", "closed/x": "Denied", "plugins": "HandleError"}
    check = (
        f"CheckResult(False, data=dict("
        f"reads=dict((n, kind(handle.get_file, '{tmp_path}/' + n)) for n in {[*reads]}), "
        f"writes=dict((n, kind(handle.put_file, '{tmp_path}/' + n, b'')) for n in {[*writes]})))"
    )
    write(tmp_path, probe(check, register="kinds"), save(tmp_path, "kinds.data"))
    unprivileged = ["setpriv", "--bounding-set=-dac_override,-dac_read_search,-chown,-fowner"]
    with RunningCommand(tmp_path, ["apply", "site.yml"], before=unprivileged) as command:
        outcome = command.end()
    assert outcome.code == 0, outcome.out
    assert saved(tmp_path) == {"reads": reads, "writes": writes}


def test_plugin_run_shows_data_and_a_due_restart(tmp_path):
    write(tmp_path)
    params = {
        "check": "CheckResult(True, data={'version': 41})",
        "apply": "ApplyResult(data={'version': 42}, needs_restart=True)",
    }
    command = "plugin", "run", "probe", "--params"
    for flags, version in (((), 41), (("--apply",), 42)):
        outcome = preflight(tmp_path, *command, json.dumps(params), *flags)
        assert (outcome.code, outcome.out.count(f'{{"version": {version}}}')) == (0, 1), outcome
        assert ("needs a restart" in outcome.out) == bool(flags)
    assert "data" not in preflight(tmp_path, *command, "{}").out.replace(str(tmp_path), "")
    listed = preflight(tmp_path, *command, json.dumps({"check": "CheckResult(True, data=['ab'])"}))
    assert (listed.code, "data must be a dict, not list" in listed.out) == (1, True)
    assert "dependency-failed" not in listed.out


def test_copy_converges_for_a_file_and_a_folder(tmp_path):
    (tmp_path / "media/sub").mkdir(parents=True)
    (tmp_path / "media/sub/film").write_bytes(film := os.urandom(5 << 20))
    (tmp_path / "shown").mkdir()
    (tmp_path / "shown/stale").touch()
    file = copying(tmp_path / "one", "'media/sub/film'", ", mode=0o640")
    write(tmp_path, file, copying(tmp_path / "shown", "'media'", ", delete=True"))
    for command, status in (("check", "changed"), ("apply", "changed"), ("apply", "ok")):
        finished = events(run(tmp_path, command), "task_finished")
        assert [event["status"] for event in finished] == [status] * 2, finished
        assert (tmp_path / "one").exists() == (command == "apply")
    assert (tmp_path / "one").read_bytes() == (tmp_path / "shown/sub/film").read_bytes() == film
    assert (tmp_path / "one").stat().st_mode & 0o777 == 0o640
    assert os.listdir(tmp_path / "shown") == ["sub"]


def test_review_binds_a_source_that_no_param_names(tmp_path):
    def reviewed():
        return preflight(tmp_path, "apply", "--reviewed", "review.json", "--output", "json")

    source, dest = tmp_path / "source", tmp_path / "dest"
    source.write_text("reviewed")
    task = copying(dest, "'source'")
    task["params"]["apply"] = (
        "[__import__('os').system('test ! -e late || echo late >source'), "
        f"{task['params']['apply']}][1]"
    )
    write(tmp_path, task)
    assert run(tmp_path, "check", "--save", "review.json").code == 0
    source.write_text("replaced")
    assert "not-as-reviewed" in reviewed().out
    source.write_text("reviewed")
    (tmp_path / "late").touch()
    assert "changed since the review" in reviewed().out
    assert not dest.exists()
    (tmp_path / "late").unlink()
    source.write_text("reviewed")
    assert reviewed().code == 0
    assert dest.read_text() == "reviewed"


@needs_sudo
def test_cancel_reaches_root_and_a_sudo_refusal_keeps_its_reason(tmp_path, executable_folder):
    sandbox, seconds = BecomeSandbox(tmp_path, "free"), unique_duration()
    (sandbox.folder / "plugins").symlink_to(executable_folder)
    task = probe(f"handle.run_command('sleep {seconds}')", become=True)
    sandbox.write(write(sandbox.folder, task, declarations="supports_become = True"))
    with sandbox.start(*applying(executable_folder)) as command:
        wait_until(lambda: sleepers(seconds))
        command.send(signal.SIGINT)
        assert command.end().code == 130
    assert not sleepers(seconds)
    sandbox.rule("free ALL=(ALL) PASSWD: ALL")
    (finished,) = events(sandbox.run(*applying(executable_folder)), "task_finished")
    assert finished["reason"] == "sudo-password-required"


def test_verify_accepts_a_relative_source(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    write(tmp_path)
    params = json.dumps(copying("/x", "'site.yml'")["params"])
    verified = preflight(tmp_path, "plugin", "verify", "probe", "--params", params)
    assert verified.code == 0, verified.out


def test_failed_clean_up_is_a_warning(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    failing = probe("CheckResult(handle.run_cleanup('exit 3'))")
    write(tmp_path, failing, probe("handle.run_cleanup('sleep 300', timeout=300)", timeout="2s"))
    outcome = run(tmp_path, "apply", "--cancel-grace", "100ms")
    failed, stopped = (event["summary"] for event in events(outcome, "diagnostic"))
    assert failed == "the clean-up of plugin probe failed: exit 3 (exit code 3)"
    assert stopped.endswith("raise --cancel-grace")
