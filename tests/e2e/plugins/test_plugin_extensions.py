"""A plugin's results, file errors, copies and become, from the command line."""

import json
import os
import shutil
import signal
import sys
import tempfile

import pytest

from preflight.plugins.extensions import BECOME, HOST_CAPABILITIES
from preflight.plugins.verify.conversation import ConformanceError
from preflight.plugins.verify.kit import Kit, NotApplicableError, Subject
from preflight.plugins.verify.scenarios import SCENARIOS
from preflight_sdk import ApplyResult, TargetInfo
from preflight_sdk.testing import Harness
from tests.support.become_fixtures import BecomeSandbox, become_skip_reason, owner_of
from tests.support.command import RunningCommand, preflight
from tests.support.probe_plugin import copying, events, probe, run, write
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


def save(folder, template):
    return {"file": {"dest": f"{folder}/out", "content": f"{{{{ {template} | tojson }}}} "}}


def saved(folder):
    return json.loads((folder / "out").read_text())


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


def test_registered_results_are_bounded_and_masked_only_for_display(tmp_path):
    echo = "(lambda pin: CheckResult(False, pin, data={pin: ['a ' + pin, 7]}))('{{ vars.pin }}')"
    tasks = [
        probe(echo, register="cms"),
        save(tmp_path, "[cms.message, cms.data]"),
        probe("CheckResult(False, data={'x': 'x' * 2**20})", ignore_errors=True),
        probe("CheckResult(False, data={'x': {1}})", ignore_errors=True),
        {"debug": {"msg": "{{ cms | tojson }}"}},
    ]
    write(tmp_path, *tasks)
    (tmp_path / "pin").write_text("hunter2-pin")
    outcome = run(tmp_path, "apply", "--secret-var", "pin=@pin")
    assert outcome.code == 0, outcome.out
    assert saved(tmp_path) == ["hunter2-pin", {"hunter2-pin": ["a hunter2-pin", 7]}]
    assert "a ******" in events(outcome, "task_finished")[4]["message"]
    stored = [path for path in (tmp_path / ".preflight").rglob("*") if path.is_file()]
    assert "hunter2" not in outcome.out + str([path.read_bytes() for path in stored])
    large, invalid = (event["error"] for event in events(outcome, "task_finished")[2:4])
    assert "more than the limit of 1048576" in large
    assert "data of check is not JSON" in invalid


def test_paths_that_look_expanded_are_refused_like_in_the_harness(tmp_path):
    refused, literal = ["~/x", "~kiosk/x", "$HOME/x", "${HOME}/x", "%APPDATA%/x"], ["./$x", "a/%b%"]
    kinds = f"dict((n, kind(handle.put_file, n, b'')) for n in {refused + literal})"
    check = f"CheckResult(False, data={kinds})"
    write(tmp_path, probe(check, register="kinds"), save(tmp_path, "kinds.data"))
    assert run(tmp_path).code == 0
    assert saved(tmp_path) == dict.fromkeys(refused, "HandleError") | dict.fromkeys(literal)
    assert [name for name in refused + literal if (tmp_path / name).exists()] == literal

    class Writer:
        name = version = "writer"

        def apply(self, ctx, args, handle):
            handle.put_file(args["path"], b"")
            return ApplyResult()

        check = apply

    assert [n for n in refused + literal if Harness(Writer).apply({"path": n}).error] == refused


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


def test_a_device_refuses_become(tmp_path):
    hosts = [{"name": "dome", "address": "127.0.0.1", "transport": "none"}]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    tasks = probe(become=True, ignore_errors=True), probe(become=False)
    write(tmp_path, *tasks, declarations="supports_become = True")
    finished = events(run(tmp_path), "task_finished")
    assert [event.get("reason") for event in finished] == ["plugin_become", None]
    with pytest.raises(ValueError, match="a device"):
        Harness(object(), info=TargetInfo(runtime_kind="none"), capabilities=[BECOME], become="x")


def test_dry_run_never_copies(tmp_path):
    write(tmp_path, probe(f"handle.copy('{tmp_path}/one', 'site.yml')"))
    assert "a dry run changes nothing" in run(tmp_path, "check").out
    assert not (tmp_path / "one").exists()


@pytest.mark.parametrize("call", ["put_file({}, b'')", "put_folder({}, '.', ['site.yml'])"])
def test_dry_run_rejects_a_write(tmp_path, call):
    write(tmp_path, probe("handle." + call.format(f"'{tmp_path}/one'") + " or CheckResult(False)"))
    outcome = run(tmp_path, "check")
    assert outcome.code == 1, outcome.out
    assert "plugin_wrote_in_check" in outcome.out
    assert not (tmp_path / "one").exists()
    assert run(tmp_path, "check", "--ignore-warning", "plugin_wrote_in_check").code == 0
    assert (tmp_path / "one").exists()

    assert "it should write only in apply" in outcome.out
    write(tmp_path, probe(apply="handle." + call.format(f"'{tmp_path}/two'") + " or ApplyResult()"))
    for command in "check", "apply":
        assert run(tmp_path, command).code == 0
        assert (tmp_path / "two").exists() == (command == "apply")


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


def test_every_refusal_of_become_has_its_code(tmp_path):
    first = {"file": {"dest": f"{tmp_path}/first", "content": ""}}
    write(tmp_path, first, probe(become=True))
    for command in ("validate", "apply"):
        outcome = run(tmp_path, command, "-t", "localhost")
        assert (outcome.code, "plugin_become" in outcome.out) == (2, True)
    assert not (tmp_path / "first").exists()
    keys = {"become": True, "ignore_errors": True}
    write(tmp_path, probe(**keys), probe(for_each=[1, 2], **keys))
    finished = events(run(tmp_path, "apply", "-t", "localhost"), "task_finished")
    assert [event["reason"] for event in finished] == ["plugin_become"] * 2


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


READ = "CheckResult(kind(handle.get_file, '/x') in {})"
SHARED_BY_SIDE_EFFECT = "[ctx.once('k', lambda: setattr(self, 'n', 1)), CheckResult(self.n > 0)][1]"


@pytest.mark.parametrize(
    ("id", "check", "error", "seen"),
    [
        ("V2-EX-01", "CheckResult(True, error=ctx.become)", ConformanceError, "with become failed"),
        ("V2-EX-02", "CheckResult(True, data={'x': 'x' * 2**20})", ConformanceError, "the limit"),
        ("V2-EX-03", READ.format("['Denied']"), ConformanceError, "it overwrote /x"),
        ("V2-EX-03", READ.format("['Denied', 'HandleError']"), NotApplicableError, "catch only"),
        ("V2-EX-04", "CheckResult(handle.copy('/x', __file__))", ConformanceError, "use compare"),
        ("V2-EX-05", SHARED_BY_SIDE_EFFECT, ConformanceError, "a second process"),
    ],
)
def test_verify_finds_misuse(tmp_path, id, check, error, seen):
    write(tmp_path, declarations="supports_become = True")
    command = [sys.executable, str(tmp_path / "plugins/preflight-plugin-probe")]
    params = {"check": check, "apply": "ApplyResult(str(handle.put_file('/x', b'')))"}
    kit = Kit(Subject(command=command, name="probe", environment=os.environ, params=params))
    kit.handshake = {"capabilities": list(HOST_CAPABILITIES)}
    with pytest.raises(error, match=seen):
        SCENARIOS[id](kit)
