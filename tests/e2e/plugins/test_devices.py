"""Targets with ``transport: none``."""

import json
import signal

import pytest

from tests.support.command import PLUGINS, RunningCommand, preflight
from tests.support.fleet import ends, shell, write_project
from tests.support.projector import projector

ON = {"name": "On", "module": "pjlink", "params": {"power": "on", "input": "digital1"}}


def project(folder, port, *tasks):
    host = {"name": "dome", "address": "127.0.0.1", "port": port, "transport": "none"}
    return write_project(folder, {"inventory": {"hosts": [host]}}, *tasks)


@pytest.mark.tier("full")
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


def test_cancel_ends_the_wait_for_a_projector(tmp_path):
    with (
        projector(delay=10**9) as server,
        RunningCommand(tmp_path, project(tmp_path, server.port, ON), events=True) as command,
    ):
        command.wait_for("task_output")
        command.send(signal.SIGINT)
        assert command.finish() == 130
    assert command.wait_for("cancel_finished")["outcome"] == "answered"


def test_nothing_meant_for_a_device_runs_on_the_controller(tmp_path):
    mark = tmp_path / "mark"
    refused = preflight(tmp_path, *project(tmp_path, None, shell("S", f"touch {mark}")))
    assert refused.code == 3
    assert "shell needs a shell, which a device" in refused.out
    args = project(tmp_path, None, {"module": "marker_file", "params": {"path": str(mark)}})
    failed = preflight(tmp_path, *args)
    assert failed.code == 1
    assert "get_file: the target is a device without a shell" in failed.out
    staged = preflight(tmp_path, "stage", *args[1:])
    assert staged.code == 2
    assert "a device cannot run a bundle: leave out dome" in staged.err
    assert not mark.exists()


@pytest.mark.tier("full")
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


def test_replay_contacts_a_device_only_with_its_flag(tmp_path):
    off = {"module": "pjlink", "params": {"power": "off"}}
    replay = ["plugin", "replay", "wire", "--plugin", str(PLUGINS / "preflight-plugin-pjlink")]
    with projector(power="1", delay=0) as server:
        args = project(tmp_path, server.port, off)
        assert preflight(tmp_path, *args, "--trace-wire", "wire").code == 0
        server.power, server.connections = "1", 0
        refused = preflight(tmp_path, *replay)
        assert (refused.code, server.connections) == (2, 0)
        assert "add --contact-device" in refused.err
        assert preflight(tmp_path, *replay, "--contact-device").code == 0
        assert server.power == "0"


@pytest.mark.tier("full")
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
