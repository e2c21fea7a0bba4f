"""Targets with ``transport: none``."""

from tests.support.command import PLUGINS, preflight
from tests.support.fleet import shell, write_project
from tests.support.projector import projector


def project(folder, port, *tasks):
    host = {"name": "dome", "address": "127.0.0.1", "port": port, "transport": "none"}
    return write_project(folder, {"inventory": {"hosts": [host]}}, *tasks)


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
