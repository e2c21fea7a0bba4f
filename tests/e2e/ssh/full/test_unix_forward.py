"""The expensive tests of ``../test_unix_forward.py``."""

from pathlib import Path

from tests.e2e.ssh.test_forward import LOCAL, write
from tests.e2e.ssh.test_unix_forward import ASK
from tests.e2e.ssh.test_unix_forward import service as service
from tests.support.command import preflight


def test_bundle_and_replay(tmp_path, service):
    write(tmp_path, LOCAL, ASK.replace('"local"', f"'{tmp_path}/local'"), service.server_address)
    assert preflight(tmp_path, "stage", "site.yml").code == 0
    (bundle,) = tmp_path.rglob("*.zip")
    applied = preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "a", "--trace-wire", "t")
    assert applied.code == 0, applied
    assert Path((tmp_path / "local").read_text()).name == "shout.sock"
    replayed = preflight(tmp_path, "plugin", "replay", "t", "--plugin", "client")
    assert "after a forward, which a replay refuses" in replayed.out + replayed.err
