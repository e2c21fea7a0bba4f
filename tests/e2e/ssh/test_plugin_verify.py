"""``plugin verify`` on a machine of the inventory."""

import json
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.support.command import preflight
from tests.support.fleet import inventory, write_project
from tests.support.pages import files


@pytest.fixture
def shared():
    """A folder in which the server's account may write."""
    with TemporaryDirectory() as name:
        Path(name).chmod(0o777)
        yield Path(name)


@pytest.mark.tier("full")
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
