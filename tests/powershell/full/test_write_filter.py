"""The expensive tests of ``../test_write_filter.py``."""

from preflight.warnings import NamedWarning
from tests.powershell.test_write_filter import pytestmark as pytestmark
from tests.support.windows.targets import open_target


async def test_warns_on_connecting(machine):
    machine.write("C:/Windows/System32/uwfmgr.exe")
    machine["write_filter"] = {"enabled": True, "protected": True}
    async with open_target(machine, "local") as target:
        (warning,) = target.notices
    assert isinstance(warning, NamedWarning)
    assert "changes to C: on kiosk" in warning.text
