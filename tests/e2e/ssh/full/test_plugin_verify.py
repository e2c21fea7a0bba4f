"""The expensive tests of ``../test_plugin_verify.py``."""

import json
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.support.command import preflight
from tests.support.fleet import inventory, write_project
from tests.support.pages import files
from tests.support.probe_plugin import write
from tests.support.sshd import PASSWORD, sudo_skip_reason


@pytest.fixture
def shared():
    """A folder in which the server's account may write."""
    with TemporaryDirectory() as name:
        Path(name).chmod(0o777)
        yield Path(name)


def test_first_plugin_of_the_manual_passes_over_ssh(servers, tmp_path, shared):
    write_project(tmp_path, inventory(servers.get(), ["a", "b"]))
    plugin, ini = tmp_path / "preflight-plugin-ini", shared / "player.ini"
    plugin.write_text(dict(files("docs/plugins/write-a-plugin.md"))[plugin.name])
    plugin.chmod(0o755)
    params = json.dumps({"path": str(ini), "section": "sound", "key": "volume", "value": 70})
    verify = "plugin", "verify", str(plugin), "--params", params, "--strict"
    reset = f'test -n "$SSH_CONNECTION" && rm -f {ini}'
    look = f"cat {ini} | tee -a {shared}/seen"
    outcome = preflight(tmp_path, *verify, "-t", "a", "--reset", reset, "--look", look)
    assert outcome.code == 0, outcome.out + outcome.err
    assert "[sound]\nvolume=70\n" in (shared / "seen").read_text()
    several = preflight(tmp_path, *verify, "-t", "all")
    assert (several.code, "selects 2 targets" in several.err) == (2, True)


@pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason())
def test_become_user_is_told_to_the_plugin_and_runs_its_commands(servers, tmp_path):
    config = inventory(servers.isolated(), ["a"])
    config["inventory"]["hosts"][0].update(username="asks", vars={"become_password": PASSWORD})
    write_project(tmp_path, config)
    write(tmp_path, declarations="supports_become = True")
    script = "'test $(id -un) = plain -a plain = ' + ctx.become"
    params = {
        "check": "CheckResult(True)",
        "apply": f"handle.run_command({script}, check=True) and ApplyResult()",
    }
    verify = "plugin", "verify", "probe", "--params", json.dumps(params), "--output", "json"
    outcome = preflight(tmp_path, *verify, "-t", "a", "--become-user", "plain")
    statuses = {each["id"]: each["status"] for each in json.loads(outcome.out)["requirements"]}
    assert (statuses["V2-IM-01"], statuses["V2-EX-01"]) == ("passed", "passed"), outcome.out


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
