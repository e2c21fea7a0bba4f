"""The expensive tests of ``../test_devices.py``."""

import json
import signal

import pytest

from tests.e2e.plugins.test_devices import project
from tests.support.command import PLUGINS, RunningCommand, preflight
from tests.support.fleet import ends, shell
from tests.support.projector import projector

ON = {"name": "On", "module": "pjlink", "params": {"power": "on", "input": "digital1"}}


def test_projector_is_a_target_like_any_other(tmp_path):
    for_linux = shell("Skipped", "exit 1", when="facts.os.family == 'linux'")
    with projector() as server:
        args = project(tmp_path, server.port, for_linux, {"debug": {"msg": "hello"}}, ON)
        with RunningCommand(tmp_path, args, events=True) as command:
            assert command.finish() == 0, command.stderr()
        assert (server.power, server.input) == ("1", "31")
        assert preflight(tmp_path, "doctor", "-t", "dome").code == 0
    with RunningCommand(tmp_path, args, events=True) as command:
        assert command.finish() != 0
    assert ends(command) == {"dome": "unreachable"}
    assert " offline " in preflight(tmp_path, "status").out


@pytest.mark.parametrize("is_deaf", [False, True])
def test_verify_tries_a_silent_device(tmp_path, is_deaf):
    plugin = tmp_path / "preflight-plugin-pjlink"
    text = (PLUGINS / plugin.name).read_text()
    if is_deaf:
        text = text.replace("            self._ctx.raise_if_cancelled()\n", "")
    plugin.write_text(text)
    plugin.chmod(0o755)
    params = json.dumps(ON["params"])
    result = preflight(tmp_path, "plugin", "verify", str(plugin), "--params", params)
    assert result.code == is_deaf, result.out + result.err
    assert ("no response within 2 s after a cancel" in result.out) == is_deaf


@pytest.mark.parametrize("obeys", [True, False])
def test_verify_tests_the_effect_on_a_mock(tmp_path, obeys):
    plugin = tmp_path / "preflight-plugin-pjlink"
    sabotage = "" if obeys else "    PJLink.apply = lambda *_: ApplyResult()\n"
    plugin.write_text(
        (PLUGINS / plugin.name).read_text().replace("    serve(", f"{sabotage}    serve(")
    )
    plugin.chmod(0o755)
    verify = ["plugin", "verify", str(plugin), "-t", "dome", "--params", '{"input": "digital1"}']
    with projector(power="1", delay=0) as server:
        project(tmp_path, server.port)
        connect = f"exec 3<>/dev/tcp/127.0.0.1/{server.port}"
        reset = f"""bash -c '{connect}; printf "%%1INPT 11\\r" >&3; read -d = <&3'"""
        result = preflight(tmp_path, *verify, "--reset", reset, "--strict")
    assert result.code == (not obeys), result.out + result.err
    assert ("INPT 31" in server.settings) == obeys
    assert ("still reports needs_change" in result.out) != obeys
    offline = preflight(tmp_path, *verify)
    assert (offline.code, "dome: " in offline.err) == (2, True)


def test_cancel_ends_the_wait_for_a_projector(tmp_path):
    with (
        projector(delay=10**9) as server,
        RunningCommand(tmp_path, project(tmp_path, server.port, ON), events=True) as command,
    ):
        command.wait_for("task_output")
        command.send(signal.SIGINT)
        assert command.finish() == 130
    assert command.wait_for("cancel_finished")["outcome"] == "answered"
