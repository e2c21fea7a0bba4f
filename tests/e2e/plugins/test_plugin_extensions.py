"""A plugin's results, file errors, copies and become, from the command line."""

import json
import os
import sys

import pytest

from preflight.plugins.extensions import BECOME, HOST_CAPABILITIES
from preflight.plugins.verify.conversation import ConformanceError
from preflight.plugins.verify.kit import Kit, NotApplicableError, Subject
from preflight.plugins.verify.scenarios import SCENARIOS
from preflight_sdk import ApplyResult, TargetInfo
from preflight_sdk.testing import Harness
from tests.support.probe_plugin import events, probe, run, write


def save(folder, template):
    return {"file": {"dest": f"{folder}/out", "content": f"{{{{ {template} | tojson }}}} "}}


def saved(folder):
    return json.loads((folder / "out").read_text())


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
