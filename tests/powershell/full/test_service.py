"""The expensive tests of ``../test_service.py``."""

from tests.powershell.test_service import PLAYER_KEY, RUNNING
from tests.powershell.test_service import pytestmark as pytestmark


async def test_creates_changes_and_removes_a_service(bench, machine):
    machine["services"] = {"Other": RUNNING}
    args = {"name": "Player", "execute": r"C:\My App\a.exe", "state": "running"}
    await bench.converge("service", **args, arguments='-c "a b"', run_as="LOCAL SERVICE")
    await bench.converge("service", **{**args, "execute": r"C:\b.exe"}, display_name="Show")
    assert machine["registry"][PLAYER_KEY] == {
        "ImagePath": ["ExpandString", r'"C:\b.exe" -c "a b"'],
        "ObjectName": ["String", r"NT AUTHORITY\LocalService"],
    }
    await bench.converge("service", name="Player", ensure="absent")
    assert machine["services"] == {"Other": RUNNING}


async def test_shows_dependent_services_that_stop_too(bench, machine):
    machine["services"] = {"Player": {**RUNNING, "dependents": ["Other"]}, "Other": RUNNING}
    changes = await bench.converge("service", name="Player", state="stopped")
    assert changes == ["Player (state): Running -> Stopped", "Other (state): Running -> Stopped"]
