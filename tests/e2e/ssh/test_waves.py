"""Rollouts over SSH: to real X servers, and to a machine that comes online late."""

import json

import pytest

from tests.e2e.ssh.test_screenshot import server
from tests.e2e.ssh.test_wait_for_targets import closed_port, write_project
from tests.support.command import RunningCommand
from tests.support.sshd import sshd

__all__ = ["closed_port", "server"]
pytestmark = pytest.mark.xdist_group("screenshot")


@pytest.mark.full_for("True")
@pytest.mark.parametrize("is_healthy", [True, False])
def test_an_offline_target_joins_later_or_stays_untouched(servers, folder, closed_port, is_healthy):
    keys = servers.isolated()
    write_project(folder, port=closed_port, private_key=str(keys.key_file))
    playbook = json.loads((folder / "site.yml").read_text())
    script = "true" if is_healthy else f"test ! -e {folder}/early"
    playbook["health"] = [{"shell": {"script": script}}]
    (folder / "site.yml").write_text(json.dumps(playbook))
    flags = "--waves", "1,rest", "--soak", "0", "--wait-for-targets", "8h", "--processes", "2"
    with RunningCommand(folder, ["apply", "site.yml", *flags], events=True) as command:
        if is_healthy:
            command.wait_for("wave_changed", state="passed", targets=["early"])
            with sshd(f"Port {closed_port}", f"AuthorizedKeysFile {keys.folder}/authorized_keys"):
                assert command.finish() == 0
        else:
            assert command.finish() == 1
            command.wait_for("target_finished", target="late", reason="halted")
    assert (folder / "late").exists() == is_healthy
