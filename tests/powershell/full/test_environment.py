"""The expensive tests of ``../test_environment.py``."""

from preflight.secrets.vault import IDENTITY_VARIABLE
from tests.powershell.test_environment import pytestmark as pytestmark
from tests.powershell.test_environment import store
from tests.support.windows.scripts import script
from tests.support.windows.targets import connect
from tests.support.wsman.server import wsman


async def test_login_gains_the_stored_variables_that_it_lacks(tmp_path, monkeypatch):
    monkeypatch.setenv("Path", "venv;OLD;last;")
    monkeypatch.setenv("MODE", "own")
    of_machine = {"Path": "%TOOL%/bin;old", "TOOL": "tool", "MODE": "stored", "BOTH": "machine"}
    of_user = {"Path": "user", "BOTH": "user", IDENTITY_VARIABLE: "key"}
    read = script(
        "get-variables", "Send-PreflightResult ([Environment]::GetEnvironmentVariables())"
    )
    with wsman(tmp_path / "pc") as server:
        store(server.machine, of_machine, of_user)
        async with connect(server) as target:
            found = await target.call(read, {})
    assert found["Path"] == "venv;OLD;last;tool/bin;user"
    assert (found["TOOL"], found["MODE"], found["BOTH"]) == ("tool", "own", "user")
    assert IDENTITY_VARIABLE not in found
