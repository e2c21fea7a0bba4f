"""The ``stat`` module on Windows."""

from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_path_on_a_drive_that_is_not_connected_is_missing(bench):
    assert not (await bench.check("stat", path=r"Q:\film.mp4")).state["exists"]
