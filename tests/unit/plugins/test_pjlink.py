"""The PJLink example against a projector written from the specification."""

import pytest

from preflight_sdk import HandleError, TargetInfo
from preflight_sdk.testing import Harness, load
from tests.support.command import PLUGINS
from tests.support.projector import projector

pjlink = load(PLUGINS / "preflight-plugin-pjlink")
pjlink.PAUSE_S = 0.001


def harness(server, module=pjlink.PJLink):
    pjlink.Projector.needs_sha256 = False  # as in a new process
    info = TargetInfo(runtime_kind="none", address="127.0.0.1", port=server.port)
    return Harness(module, info=info)


@pytest.mark.parametrize("power", "0123")
@pytest.mark.parametrize(
    ("params", "state"),
    [
        ({"power": "on", "input": "Digital 2"}, ("1", "32")),
        ({"power": True, "input": 31}, ("1", "31")),  # YAML reads a bare "on" as true
        ({"power": False}, ("0", "11")),
    ],
)
def test_converges_from_every_state(power, params, state):
    with projector(power=power, delay=6) as server:
        plugin = harness(server)
        needs_change = plugin.check(params).result.needs_change
        assert needs_change == ((power, "11") != state)
        assert server.settings == []
        assert plugin.apply(params).error == ""
        assert (server.power, server.input) == state
        assert not plugin.check(params).result.needs_change


@pytest.mark.parametrize(
    ("state", "connections"),
    [({}, 1), ({"quirk": "busy in standby"}, 1), ({"sha256": True}, 2), ({"quirk": "hangs up"}, 0)],
)
def test_switches_on_with_few_connections(state, connections):
    with projector(password="a", delay=6, **state) as server:
        params = {"power": "on", "input": 31, "password": "a"}
        assert harness(server).apply(params).error == ""
    assert server.settings == ["POWR 1", "INPT 31"]
    assert server.connections == (connections or len(server.lines))


def test_digest_is_that_of_the_specification():
    with projector(password="JBMIAProjectorLink") as server:
        assert harness(server).check({"power": "on", "password": server.password}).error == ""
    assert server.lines == ["5d8409bc1c3fa39749434aa3a5c38682%1POWR ?"]


@pytest.mark.parametrize(
    ("state", "params", "message"),
    [
        ({"password": "a"}, {"power": "on"}, "needs a password"),
        ({"password": "a"}, {"power": "on", "password": "b"}, "refused the password"),
        ({"password": "a", "sha256": True}, {"power": "on", "password": "b"}, "refused the pass"),
        ({"power": "1"}, {"input": "video1"}, "has no such setting (INPT 21: ERR2)"),
        ({}, {"input": "rgb1"}, "is off: add 'power: on'"),
        ({"delay": 10**9}, {"power": "on", "wait": 0}, "waited 0 s for the projector to report"),
        ({}, {"input": "hdmi"}, "must be one of rgb, video"),
        ({}, {"power": "off", "input": 11}, "remove input"),
        ({}, {}, "set power, input or both"),
    ],
)
def test_failure_names_its_cause(state, params, message):
    with projector(**state) as server:
        assert message in harness(server).apply(params).error


def test_harness_refuses_operations_on_a_device():
    class Shell(pjlink.PJLink):
        def check(self, ctx, args, handle):
            handle.run_command("true")

    with projector() as server:
        error = harness(server, Shell).check().exception
    assert isinstance(error, HandleError)
    assert error.code == -32001
