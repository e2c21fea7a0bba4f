"""``plugin verify`` on a machine of the inventory."""

import json
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.support.command import preflight
from tests.support.fleet import inventory, write_project
from tests.support.probe_plugin import write
from tests.support.sshd import PASSWORD, sudo_skip_reason


@pytest.fixture
def shared():
    """A folder in which the server's account may write."""
    with TemporaryDirectory() as name:
        Path(name).chmod(0o777)
        yield Path(name)


@pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason())
def test_plugin_that_needs_sudo_passes_with_become(servers, tmp_path, shared):
    config = inventory(servers.isolated(), ["a", "plain"])
    for host, account in zip(config["inventory"]["hosts"], ["asks", "plain"], strict=True):
        host.update(username=account, vars={"become_password": PASSWORD})
    write_project(tmp_path, config)
    write(tmp_path, declarations="supports_become = True")
    (shared / "private").mkdir(mode=0o700)
    file = shared / "private/setting"
    params = {
        "check": f"CheckResult(handle.run_command('test -e {file}').exit_code != 0)",
        "apply": f"handle.run_command('touch {file}', check=True) and ApplyResult(ctx.become)",
    }
    verify = "plugin", "verify", "probe", "--params", json.dumps(params), "--strict"
    verify += "--reset", f"rm -f {file}", "--look", f"ls {file.parent}"
    outcome = preflight(tmp_path, *verify, "-t", "a", "--become")
    assert outcome.code == 0, outcome.out + outcome.err
    assert preflight(tmp_path, *verify, "-t", "a").code == 1
    refused = preflight(tmp_path, *verify, "-t", "plain", "--become")
    assert (refused.code, "sudo" in refused.err) == (2, True), refused


def test_become_is_refused_for_a_plugin_that_does_not_declare_it(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    write(tmp_path)
    outcome = preflight(tmp_path, "plugin", "verify", "probe", "--become")
    assert (outcome.code, "supports_become = True" in outcome.err) == (2, True), outcome
