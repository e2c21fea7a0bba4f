"""The expensive tests of ``../test_plugin_extensions.py``."""

import json
import os
import shutil
import signal
import tempfile

import pytest

from tests.e2e.plugins.test_plugin_extensions import save, saved
from tests.support.become_fixtures import BecomeSandbox, become_skip_reason, owner_of
from tests.support.command import RunningCommand, preflight
from tests.support.probe_plugin import copying, events, probe, run, write
from tests.support.processes import sleepers, unique_duration
from tests.support.sshd import PASSWORD
from tests.support.waiting import wait_until

needs_sudo = pytest.mark.skipif(bool(become_skip_reason()), reason=become_skip_reason() or "-")


@pytest.fixture
def executable_folder():
    """A folder for plugins outside /tmp, which the sandbox mounts with noexec."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        os.chmod(folder, 0o755)
        yield folder


def applying(plugins):
    flags = ["--output", "json", "--plugin-dir", plugins, "--plugin-dir-only"]
    return ["apply", "site.yml", "-t", "localhost", *flags]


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


@pytest.mark.parametrize("loop", [{}, {"for_each": [1, 2]}], ids=["single", "batch"])
def test_results_reach_register_and_the_operator(tmp_path, loop):
    check = "CheckResult(True, 'old', data={'version': 41, 'films': ['a', None]})"
    apply = (
        "[handle.progress(n, 5000, 'bytes') for n in range(5001)] and "
        "ApplyResult('new', data={'version': 42}, warnings=['nearly full'], needs_restart=True)"
    )
    result = "cms.results[1]" if loop else "cms"
    task = probe(check, apply, register="cms", **loop)
    write(tmp_path, task, save(tmp_path, f"[{result}.message, {result}.data]"))
    outcome = run(tmp_path)
    assert saved(tmp_path) == ["new", {"version": 42, "films": ["a", None]}]
    assert {event["summary"] for event in events(outcome, "diagnostic")} == {"nearly full"}
    assert events(outcome, "task_finished")[0]["needs_restart"] is True
    progress = [event for event in events(outcome, "task_progress") if "plugin" in event]
    assert [progress[-1][name] for name in ("done", "total", "unit")] == [5000, 5000, "bytes"]
    assert len(progress) < 100


def test_dry_run_knows_only_the_data_of_the_check(tmp_path):
    task = probe("CheckResult(True, data={'version': 42})", register="cms")
    reads = ("cms.data.version", "cms.data.later", "cms.message")
    write(tmp_path, task, *({"assert": {"that": [f"{name} == 42"]}} for name in reads))
    reasons = [event.get("reason") for event in events(run(tmp_path, "check"), "task_finished")]
    assert reasons == [None, None, "unknown_value", "unknown_value"]


def test_put_folder_keeps_empty_folders(tmp_path):
    for name in ("full/cache/deep", "full/logs", "full/sub", "empty"):
        (tmp_path / "from" / name).mkdir(parents=True)
    (tmp_path / "from/full/sub/file").touch()
    put = f"[handle.put_folder('{tmp_path}/to/' + n, 'from/' + n) for n in ('full', 'empty')]"
    write(tmp_path, probe(apply=f"{put} and ApplyResult()"))
    assert run(tmp_path).code == 0
    source, dest = (tmp_path / "from", tmp_path / "to")
    assert {path.relative_to(dest) for path in dest.rglob("*")} == {
        path.relative_to(source) for path in source.rglob("*")
    }


def test_check_may_upload_a_helper_into_the_temporary_folder(tmp_path):
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        write(tmp_path, probe(f"handle.put_file('{folder}/one', b'') or CheckResult(False)"))
        outcome = run(tmp_path, "check")
        assert (outcome.code, os.listdir(folder)) == (0, ["one"]), outcome.out


def test_bundle_carries_the_sources_in_params_and_config(tmp_path):
    project, elsewhere = tmp_path / "project", tmp_path / "elsewhere"
    for folder in (project / "films", elsewhere):
        folder.mkdir(parents=True)
    (project / "films/one").write_text("film")
    (project / "logo").write_text("logo")
    films = copying(tmp_path / "films", "args['source']")
    films["params"]["source"] = "films"
    logo = copying(tmp_path / "logo", "ctx.config['logo_src']")
    write(project, films, logo, plugins={"probe": {"config": {"logo_src": "logo"}}})
    staged = preflight(project, "stage", "site.yml")
    assert staged.code == 0, staged.err
    (bundle,) = project.rglob("*.zip")
    bundle = bundle.rename(elsewhere / bundle.name)
    shutil.rmtree(project)
    applied = preflight(elsewhere, "apply", "--bundle", str(bundle))
    assert applied.code == 0, applied
    assert [(tmp_path / name).read_text() for name in ("films/one", "logo")] == ["film", "logo"]


def test_cancelled_copy_keeps_the_old_file_and_resumes(tmp_path):
    (tmp_path / "film").write_bytes(film := os.urandom(6 << 20))
    (dest := tmp_path / "shown").write_text("old")
    write(tmp_path, copying(dest, "'film'"))

    def staged_bytes():
        return sum(path.stat().st_size for path in tmp_path.glob(".preflight-partial-*/*"))

    with RunningCommand(tmp_path, ["apply", "site.yml", "--bandwidth-limit", "200k"]) as command:
        wait_until(staged_bytes)
        command.send(signal.SIGINT)
        assert command.end().code == 130
    assert (dest.read_text(), staged_bytes() > 0) == ("old", True)
    assert run(tmp_path).code == 0
    assert (dest.read_bytes(), staged_bytes()) == (film, 0)


def test_plugin_gets_no_variables_other_tasks_or_schema_defaults(tmp_path):
    hosts = [{"name": "a", "transport": "local", "vars": {"room": "unsent-room"}}]
    project = {"inventory": {"hosts": hosts}, "facts": {"panel": "echo unsent-fact"}}
    (tmp_path / "preflight.yml").write_text(json.dumps(project))
    other = {"debug": {"msg": "unsent-task {{ room }} {{ facts.own.panel }}"}}
    schema = {"type": "object", "properties": {"check": {}, "volume": {"default": 5}}}
    task = probe("CheckResult(False, ' '.join(args))")
    write(tmp_path, other, task, declarations=f"params_schema = {schema}")
    finished = events(run(tmp_path, "apply", "--trace-wire", "wire"), "task_finished")
    assert [event["message"] for event in finished] == [
        "unsent-task unsent-room unsent-fact",
        "check",
    ]
    assert "unsent" not in (tmp_path / "wire").read_text()


def test_runs_with_the_same_id_have_different_tokens(tmp_path):
    write(tmp_path, probe("CheckResult(False, ctx.run.token)"))
    tokens = set()
    for _ in range(2):
        (finished,) = events(run(tmp_path, "check", "--run-id", "job"), "task_finished")
        tokens.add(finished["message"])
        shutil.rmtree(tmp_path / ".preflight")
    assert len(tokens) == 2


def test_work_is_done_once_across_worker_processes(tmp_path):
    hosts = [{"name": name, "transport": "local"} for name in "abcd"]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    work = "lambda: open('calls', 'a').write('x') and __import__('os').getpid()"
    write(tmp_path, probe(f"CheckResult(False, str(ctx.once('list', {work})))"))
    for calls in ("x", "xx"):
        finished = events(run(tmp_path, "apply", "--processes", "2"), "task_finished")
        assert (len(finished), len({event["message"] for event in finished})) == (4, 1)
        assert (tmp_path / "calls").read_text() == calls


@needs_sudo
def test_become_elevates_every_operation_and_keeps_the_password(tmp_path, executable_folder):
    sandbox = BecomeSandbox(tmp_path, "asks")
    folder = sandbox.folder
    (folder / "plugins").symlink_to(executable_folder)
    who = "CheckResult(False, ctx.become + ':' + handle.run_command('id -un').stdout.strip())"
    apply = (
        f"[handle.put_file('{folder}/put', b''), handle.copy('{folder}/copied', 'site.yml'), "
        f"handle.put_folder('{folder}/made', 'plugins'), ApplyResult()][-1]"
    )
    become = {"password": PASSWORD}
    tasks = [probe(who, become=become), probe(who), probe(who, become=become, for_each=[1, 2])]
    tasks.append(probe(apply=apply, become=become))
    sandbox.write(write(folder, *tasks, declarations="supports_become = True"))
    outcome = sandbox.run(*applying(executable_folder), "--trace-wire", "wire")
    assert outcome.code == 0, outcome.out
    finished = [*events(outcome, "task_finished")[:2], *events(outcome, "item_finished")]
    assert [event["message"] for event in finished] == ["root:root", ":asks", *["root:root"] * 2]
    names = ("put", "copied", "made", "made/preflight-plugin-probe")
    assert {owner_of(folder / name) for name in names} == {"root"}
    frames = [json.loads(line)["frame"] for line in (folder / "wire").read_text().splitlines()[1:]]
    plugin = f"{executable_folder}/preflight-plugin-probe"
    accounts = [frame["params"].get("become") for frame in frames if "params" in frame]
    assert list(filter(None, accounts)) == [{"user": "root"}] * 4
    assert PASSWORD not in str(frames)
    assert "******" not in str(frames), "the trace would show the password masked"
    assert sandbox.run("plugin", "replay", "wire", "--plugin", plugin).code == 0
